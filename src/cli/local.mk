# SPDX-License-Identifier: Apache-2.0
bin_PROGRAMS += orchestrator
orchestrator_CPPFLAGS = $(AM_CPPFLAGS) $(CK_CFLAGS) $(JANSSON_CFLAGS) \
	$(PCRE2_CFLAGS) $(CURL_CFLAGS) $(OPENSSL_CFLAGS)
orchestrator_SOURCES = \
	%D%/cli.def \
	%D%/bar.c %D%/bar.h \
	%D%/certificates.c %D%/certificates.h \
	%D%/check_config.c \
	%D%/command.c %D%/command.h %D%/command_call.c %D%/command_flags.c \
	%D%/command_impl.h %D%/command_table.c \
	%D%/server_list.c %D%/server_list.h \
	%D%/daemon.c %D%/daemon.h \
	%D%/dns.c %D%/dns.h \
	%D%/drill/clients.c %D%/drill/drill.c %D%/drill/drill.h \
	%D%/drill/observations.c %D%/drill/observations.h %D%/drill/options.c \
	%D%/drill/report.c %D%/drill/session.c %D%/drill/switchover.c %D%/drill/table.c \
	%D%/flags.c %D%/flags.def %D%/flags.h \
	%D%/main.c \
	%D%/print.c %D%/print.h \
	%D%/raft_recover.c \
	%D%/remote.c %D%/remote.h \
	%D%/serve.c %D%/serve.h \
	%D%/setup.c %D%/setup.h %D%/setup_advice.c %D%/setup_config.c %D%/setup_data_centers.c \
	%D%/setup_accounts.c %D%/setup_effects.c %D%/setup_semi_sync.c \
	%D%/setup_files.c %D%/setup_group.c %D%/setup_inspect.c %D%/setup_policy.c \
	%D%/setup_tls.c %D%/setup_tls.h \
	%D%/snapshot.c %D%/snapshot.h %D%/snapshot_read.c \
	%D%/syslog.c %D%/time_of_day.c %D%/syslog.h
orchestrator_LDADD = $(LIBS_HTTP) $(LIBS_OPS) $(MARIADB_LIBS) $(CURL_LIBS) \
	$(ZOOKEEPER_LIBS) \
	$(OPENSSL_LIBS) -ldl
