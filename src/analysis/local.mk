# SPDX-License-Identifier: Apache-2.0
src_topology_libtopology_a_SOURCES += \
	%D%/alone.c \
	%D%/alone.h \
	%D%/analysis.c \
	%D%/analysis.def \
	%D%/analysis.h \
	%D%/analysis_count.c \
	%D%/analysis_list.c \
	%D%/analysis_list.h \
	%D%/outage.c %D%/outage.h \
	%D%/partition.c %D%/partition.h \
	%D%/stall.c %D%/stall.h \
	%D%/note.c \
	%D%/note.h \
	%D%/primary_alert.c \
	%D%/primary_alert.h \
	%D%/rewind.c \
	%D%/rewind.h \
	%D%/routing.c \
	%D%/routing.h \
	%D%/tree.c \
	%D%/tree.h \
	%D%/witness.c \
	%D%/witness.h
