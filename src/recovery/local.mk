# SPDX-License-Identifier: Apache-2.0
noinst_LIBRARIES += src/recovery/librecovery.a
src_recovery_librecovery_a_CPPFLAGS = $(AM_CPPFLAGS) $(PCRE2_CFLAGS)
src_recovery_librecovery_a_SOURCES = \
	%D%/brake.c %D%/brake.h \
	%D%/concerns.def %D%/forecast.c %D%/forecast.h \
	%D%/forecast_concern.c %D%/forecast_show.c \
	%D%/gates.def %D%/vacancy.c %D%/vacancy.h %D%/judge.c %D%/judge.h \
	%D%/hook.def %D%/hook.h %D%/hook_impl.h %D%/hook_text.c \
	%D%/hook_values.c
