# SPDX-License-Identifier: Apache-2.0
src_recovery_librecovery_a_SOURCES += \
	%D%/concerns.def \
	%D%/condition_log.c \
	%D%/condition_log.h \
	%D%/estimate.c \
	%D%/estimate.h \
	%D%/forecast.c \
	%D%/forecast.h \
	%D%/forecast_concern.c \
	%D%/forecast_fence.c \
	%D%/forecast_logins.c \
	%D%/forecast_preflight.c \
	%D%/forecast_preflight.h \
	%D%/forecast_review.h \
	%D%/forecast_show.c \
	%D%/incident.c \
	%D%/incident.h \
	%D%/node_report.c \
	%D%/node_report.h \
	%D%/status.c \
	%D%/status.h \
	%D%/status_commits.c \
	%D%/status_durability.c \
	%D%/status_failover.c \
	%D%/status_hold.c \
	%D%/status_job.c \
	%D%/status_primary.c \
	%D%/status_promotion.c \
	%D%/status_show.c \
	%D%/status_writers.c \
	%D%/summary.c \
	%D%/summary.h \
	%D%/timeline.c \
	%D%/timeline.h
