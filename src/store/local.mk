# SPDX-License-Identifier: Apache-2.0
noinst_LIBRARIES += src/store/libstore.a
src_store_libstore_a_CPPFLAGS = $(AM_CPPFLAGS) $(SQLITE_CFLAGS) \
	$(MARIADB_CFLAGS) $(JANSSON_CFLAGS)
src_store_libstore_a_SOURCES = \
	%D%/analysis.c \
	%D%/backup.c %D%/backup.h \
	%D%/columns.c \
	%D%/control_rows.c \
	%D%/db.c %D%/db.h \
	%D%/db_mysql.c %D%/db_sqlite.c \
	%D%/fill.c %D%/fill.h \
	%D%/history.c \
	%D%/instance.c \
	%D%/lease.c %D%/lease.h \
	%D%/legacy.h %D%/legacy_alias.c %D%/legacy_audit.c %D%/legacy_import.c \
	%D%/legacy_servers.c %D%/legacy_source.c %D%/legacy_source.h \
	%D%/legacy_state.c \
	%D%/migrate.c \
	%D%/my.c %D%/my.h %D%/my_bulk.c %D%/my_bulk.h \
	%D%/raftlog.c %D%/raftlog.h %D%/raftlog_recover.c \
	%D%/reserve.c \
	%D%/statements.def \
	%D%/store.h \
	%D%/words_end.h %D%/words_mysql.h %D%/words_sqlite.h \
	%D%/migrations/all.def \
	%D%/migrations/0001_first.def %D%/migrations/0002_analysis.def \
	%D%/migrations/0003_pulse.def \
	%D%/migrations/0004_move.def \
	%D%/migrations/0005_detection.def \
	%D%/migrations/0006_detection.def \
	%D%/migrations/0007_source_change.def \
	%D%/migrations/0008_lease.def
LIBS_STORE = src/store/libstore.a src/raft/libraft.a $(LIBS_MYSQL) \
	$(SQLITE_LIBS)
