# SPDX-License-Identifier: Apache-2.0
src_actors_libactors_a_SOURCES += \
	%D%/control_batch.c \
	%D%/control_batch.h \
	%D%/control.c \
	%D%/control.h \
	%D%/control_pass.c \
	%D%/control_raft.c \
	%D%/control_state.h \
	%D%/control_upgrade.c \
	%D%/import.c \
	%D%/import.h \
	%D%/reader.c \
	%D%/reader.h \
	%D%/store.c \
	%D%/store_barrier.c \
	%D%/store_epoch.c \
	%D%/store_flush.c \
	%D%/store_load.c \
	%D%/store_shared.c \
	%D%/store_shared.h \
	%D%/store_state.h \
	%D%/upload.c
