# SPDX-License-Identifier: Apache-2.0
src_actors_libactors_a_SOURCES += \
	%D%/proxysql.c \
	%D%/proxysql.h \
	%D%/proxysql_admin.c \
	%D%/proxysql_admin.h \
	%D%/proxysql_plan.c \
	%D%/proxysql_plan.h \
	%D%/proxysql_routing.c \
	%D%/proxysql_routing.h
