# SPDX-License-Identifier: Apache-2.0
noinst_LIBRARIES += src/plan/libplan.a
src_plan_libplan_a_CPPFLAGS = $(AM_CPPFLAGS) $(PCRE2_CFLAGS)
src_plan_libplan_a_SOURCES = \
	%D%/foresee.c \
	%D%/journal.c \
	%D%/journal.h \
	%D%/journal_rest.c \
	%D%/make.c \
	%D%/make.h \
	%D%/make_list.c \
	%D%/make_request.c \
	%D%/plan.c \
	%D%/plan.h \
	%D%/plans.def \
	%D%/run.c \
	%D%/run.h \
	%D%/run_channel.c \
	%D%/run_clients.c \
	%D%/run_compare.c \
	%D%/run_compare_log.c \
	%D%/run_drain.c \
	%D%/run_impl.h \
	%D%/run_lane.c \
	%D%/run_logs.c \
	%D%/run_release.c \
	%D%/run_semi.c \
	%D%/run_server.c \
	%D%/run_show.c \
	%D%/run_step.c \
	%D%/run_threads.c \
	%D%/run_wait.c \
	%D%/sql.c \
	%D%/sql.h \
	%D%/sql_step.c \
	%D%/steps.def \
	%D%/stopped.c \
	%D%/stopped.h \
	%D%/undo.c \
	%D%/watch.c \
	%D%/watch.h \
	%D%/words.c \
	%D%/words.h \
	%D%/world.c

# Before libmysql_orc.a, whose dialect and rows it uses.
LIBS_PLAN = src/plan/libplan.a $(LIBS_PROBE) $(PCRE2_LIBS)
