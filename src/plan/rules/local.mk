# SPDX-License-Identifier: Apache-2.0
src_plan_libplan_a_SOURCES += \
	%D%/applier_lock.h \
	%D%/binlog_start.c \
	%D%/binlog_start.h \
	%D%/candidate.c \
	%D%/candidate.h \
	%D%/durability.c \
	%D%/durability.h \
	%D%/may.c \
	%D%/need.c \
	%D%/needs.def \
	%D%/outside_successor.c \
	%D%/outside_successor.h \
	%D%/own_transactions.c \
	%D%/own_transactions.h \
	%D%/preflight.c \
	%D%/preflight.h \
	%D%/reach.c \
	%D%/reach.h \
	%D%/relay_log.c \
	%D%/relay_log.h \
	%D%/replication_error.c \
	%D%/replication_error.def \
	%D%/replication_error.h \
	%D%/semi.c \
	%D%/semi.h \
	%D%/cut_off.c %D%/cut_off.h \
	%D%/successor.c \
	%D%/successor.h \
	%D%/surplus.c \
	%D%/surplus.h \
	%D%/writers.c \
	%D%/writers.h
