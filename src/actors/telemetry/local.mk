# SPDX-License-Identifier: Apache-2.0
src_actors_libactors_a_SOURCES += \
	%D%/audit.c \
	%D%/audit.h \
	%D%/audit_requests.c \
	%D%/audit_requests.h \
	%D%/audit_text.c \
	%D%/exporter.c \
	%D%/exporter.h \
	%D%/exporter_clusters.c \
	%D%/graphite.c \
	%D%/metrics.c \
	%D%/exporter_status.c \
	%D%/news.c \
	%D%/news.h \
	%D%/sample.c \
	%D%/sample.h
