# SPDX-License-Identifier: Apache-2.0
src_actors_libactors_a_SOURCES += \
	%D%/caller.c \
	%D%/consensus.c \
	%D%/consensus.h \
	%D%/consensus_addresses.c \
	%D%/consensus_ask.c \
	%D%/consensus_form.c \
	%D%/consensus_group.c \
	%D%/consensus_lookup.c \
	%D%/consensus_node.c \
	%D%/consensus_report.c \
	%D%/consensus_run.c \
	%D%/consensus_state.h \
	%D%/consensus_upgrade.c \
	%D%/consensus_vote.c \
	%D%/consensus_workers.c \
	%D%/current.c \
	%D%/current.h \
	%D%/lease.c \
	%D%/lease_addresses.c \
	%D%/lease_legacy.c \
	%D%/lease_run.c \
	%D%/lease_show.c \
	%D%/lease_state.h \
	%D%/lease_upgrade.c \
	%D%/link.c \
	%D%/link.h \
	%D%/peer.c \
	%D%/raftlog.c \
	%D%/stream.c \
	%D%/stream.h
