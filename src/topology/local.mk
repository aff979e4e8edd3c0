# SPDX-License-Identifier: Apache-2.0
noinst_LIBRARIES += src/topology/libtopology.a
src_topology_libtopology_a_CPPFLAGS = $(AM_CPPFLAGS) $(PCRE2_CFLAGS)
src_topology_libtopology_a_SOURCES = \
	%D%/analysis.c %D%/analysis.def %D%/analysis.h \
	%D%/analysis_count.c %D%/analysis_list.c %D%/analysis_list.h \
	%D%/cluster.c %D%/cluster.h \
	%D%/errant.c \
	%D%/errant_doubt.c \
	%D%/note.c %D%/note.h \
	%D%/place.c %D%/place.h \
	%D%/search.c %D%/search.h \
	%D%/tree.c %D%/tree.h \
	%D%/coord.c %D%/coord.h \
	%D%/gtid.c %D%/gtid.h %D%/gtid_build.h %D%/gtid_parse.c \
	%D%/gtid_mariadb.c %D%/gtid_mariadb.h \
	%D%/health.c %D%/health.h \
	%D%/instance.c %D%/instance.h %D%/instance.def \
	%D%/instance_json.c %D%/instance_pack.c \
	%D%/key.c %D%/key.h \
	%D%/moving.c %D%/moving.def %D%/moving.h \
	%D%/promotion.c %D%/promotion.h \
	%D%/replaced.c %D%/replaced.h \
	%D%/succession.c %D%/succession.h \
	%D%/version.c %D%/version.h \
	%D%/witness.c %D%/witness.h

# what operators say
src_topology_libtopology_a_SOURCES += \
	%D%/control.c %D%/control.def %D%/control.h \
	%D%/control_apply.c %D%/control_change.h %D%/control_expire.c \
	%D%/control_labels.c %D%/control_names.c %D%/control_owner.c \
	%D%/control_lineage.c \
	%D%/control_recovery.c %D%/control_recovery.h %D%/control_row.c \
	%D%/control_schema.c %D%/control_server.c %D%/control_snapshot.c \
	%D%/control_step.c %D%/control_table.c %D%/control_table.h \
	%D%/owner.c %D%/owner.h \
	%D%/recovery_kind.c %D%/recovery_kind.def %D%/recovery_kind.h

# when a server is probed, and by whom
src_topology_libtopology_a_SOURCES += %D%/schedule.c %D%/schedule.h \
	%D%/share.c %D%/share.h

# a node that lost its group
src_topology_libtopology_a_SOURCES += %D%/alone.c %D%/alone.h

# where clients write
src_topology_libtopology_a_SOURCES += %D%/control_writer.c \
	%D%/writer.c %D%/writer.h
