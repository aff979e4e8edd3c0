# SPDX-License-Identifier: Apache-2.0
src_plan_libplan_a_SOURCES += \
	%D%/make_bulk.c \
	%D%/make_classic.c \
	%D%/make_gtid.c \
	%D%/make_lot.c \
	%D%/make_match.c \
	%D%/make_regroup.c \
	%D%/make_replication.c \
	%D%/make_risk.c \
	%D%/make_server.c \
	%D%/make_smart.c \
	%D%/make_swap.c \
	%D%/make_way.c
