# SPDX-License-Identifier: Apache-2.0
src_actors_libactors_a_SOURCES += \
	%D%/mover.c \
	%D%/mover_ask.c \
	%D%/mover_drain.c \
	%D%/mover_end.c \
	%D%/mover_epoch.c \
	%D%/mover_hook.c \
	%D%/mover_lock.c \
	%D%/mover_news.c \
	%D%/mover_preempt.c \
	%D%/mover_probe.c \
	%D%/mover_relax.c \
	%D%/mover_show.c \
	%D%/mover_state.h \
	%D%/mover_watch.c \
	%D%/moves.c \
	%D%/moves.h
