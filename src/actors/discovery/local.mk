# SPDX-License-Identifier: Apache-2.0
src_actors_libactors_a_SOURCES += \
	%D%/announce.c \
	%D%/announce.h \
	%D%/census.c \
	%D%/cluster.c \
	%D%/cluster.h \
	%D%/cluster_rec.c \
	%D%/cluster_rec.h \
	%D%/cluster_watch.c \
	%D%/cluster_watch.h \
	%D%/directory.c \
	%D%/directory.h \
	%D%/directory_ask.c \
	%D%/directory_forget.c \
	%D%/directory_same.c \
	%D%/directory_start.c \
	%D%/directory_state.h \
	%D%/instance.c \
	%D%/instance_address.c \
	%D%/instance_applier.c \
	%D%/instance_commits.c \
	%D%/instance_heartbeat.c \
	%D%/instance_pace.c \
	%D%/instance_place.c \
	%D%/instance_report.c \
	%D%/instance_share.c \
	%D%/instance_state.h \
	%D%/names.c \
	%D%/names.h \
	%D%/pacer.c \
	%D%/pacer.h \
	%D%/progress.c \
	%D%/progress.h \
	%D%/resolver.c \
	%D%/roster.c \
	%D%/roster.h \
	%D%/sharing.c
