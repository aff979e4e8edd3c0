/* SPDX-License-Identifier: Apache-2.0 */
/* orchestrator -c raft-recover; see "Loss of the majority" in doc/raft.md. */
#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/random.h>

#include "actors/consensus/consensus.h"
#include "cli/command.h"
#include "raft/formation.h"
#include "store/raftlog.h"

static enum err_code
recover(const struct flags *f, const struct config *config, struct err *err)
{
	char address[RAFT_ADDRESS_MAX];
	uint64_t random = 0, last = 0;

	if (f->noop)
		return err_set(err, ERR_INVALID, "the command has no dry run");
	if (!config->raft_enabled)
		return err_set(err, ERR_INVALID, "RaftEnabled is not set");
	if (raft_address(address, config->raft_advertise,
		(int)config->default_raft_port, err) != ERR_NONE)
		return err_wrap(err, "RaftAdvertise");
	if (getrandom(&random, sizeof random, 0) != (ssize_t)sizeof random)
		return err_set(err, ERR_IO, "getrandom failed");
	if (raftlog_recover(config->raft_data_dir, address,
		formation_group_id(random, false), &last, err) == ERR_BUSY)
		return err_set(err, ERR_BUSY,
		    "the daemon is using %.200s. Stop the daemon first",
		    config->raft_data_dir);
	if (err->code != ERR_NONE)
		return err->code;
	printf(
	    "%s is now the only member of a new raft group, with the log up to index %" PRIu64
	    ".\n"
	    "Start this node, then the other nodes with an empty "
	    "RaftDataDir.\n"
	    "The group acts when it has a majority of the nodes in "
	    "RaftNodes.\n",
	    address, last);
	return ERR_NONE;
}

int
own_raft_recover(const struct flags *f, const struct config_source *source)
{
	struct config *config = command_config(source);
	struct err err = ERR_INIT;

	if (config == NULL)
		return 1;
	if (recover(f, config, &err) != ERR_NONE)
		log_line(LOG_ERROR, "raft-recover: %s", err.text);
	config_free(config);
	return err.code != ERR_NONE;
}
