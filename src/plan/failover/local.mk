# SPDX-License-Identifier: Apache-2.0
src_plan_libplan_a_SOURCES += \
	%D%/make_block_writes.c \
	%D%/make_chosen.c \
	%D%/make_complete.c \
	%D%/make_durability.c \
	%D%/make_events.c \
	%D%/make_failover.c \
	%D%/make_failover.h \
	%D%/make_failover_co.c \
	%D%/make_failover_group.c \
	%D%/make_failover_intermediate.c \
	%D%/make_finish_takeover.c \
	%D%/make_follow.c \
	%D%/make_galera.c \
	%D%/make_history.c \
	%D%/make_import.c %D%/make_import.h \
	%D%/make_level.c \
	%D%/make_loss.c \
	%D%/make_mend_read_only.c \
	%D%/make_mend_semi.c \
	%D%/make_opened.c \
	%D%/make_orphans.c \
	%D%/make_promise.c \
	%D%/make_promise_relay.c \
	%D%/make_promote.c \
	%D%/make_rejoin.c \
	%D%/make_relax.c \
	%D%/make_relay.c \
	%D%/make_relay_log.c \
	%D%/make_take_back.c \
	%D%/make_takeover.c \
	%D%/make_takeover_filters.c \
	%D%/make_takeover_settings.c \
	%D%/promotion.c \
	%D%/promotion.h \
	%D%/survey.c \
	%D%/survey.h
