# SPDX-License-Identifier: Apache-2.0
src_actors_libactors_a_SOURCES += \
	%D%/inputs.c \
	%D%/inputs.h \
	%D%/report.c \
	%D%/report.h \
	%D%/reporter.c
