/* SPDX-License-Identifier: Apache-2.0 */
/* Where the configuration keeps state; see store_shared.h. */
#include "config.h"

#include "actors/state/store_shared.h"

#include <stdio.h>

#include "config/conf.h"

void
store_server_of(const struct config *c, struct store_server *server)
{
	bool mutual = c->mysql_orchestrator_use_mutual_tls;

	*server = (struct store_server){
		.host = c->mysql_orchestrator_host,
		.port = c->mysql_orchestrator_port,
		.database = c->mysql_orchestrator_database,
		.user = c->mysql_orchestrator_user,
		.password = c->mysql_orchestrator_password,
		.tls = mutual,
		.verify = !c->mysql_orchestrator_ssl_skip_verify,
		.ca_file = c->mysql_orchestrator_ssl_ca_file,
		.cert_file = mutual ? c->mysql_orchestrator_ssl_cert_file : "",
		.key_file = mutual ?
		    c->mysql_orchestrator_ssl_private_key_file : "",
		.connect_limit = DUR_S(c->mysql_connect_timeout_seconds),
		.limit = DUR_S(c->mysql_orchestrator_read_timeout_seconds),
		.packet_max = c->mysql_orchestrator_max_allowed_packet,
		.leave_read_only = c->mysql_orchestrator_reject_read_only,
	};
}

struct store_arg
store_place(const struct config *c, struct store_server *server)
{
	if (!c->rules.on_server)
		return (struct store_arg){ .path = c->sqlite3_data_file };
	store_server_of(c, server);
	return (struct store_arg){ .server = server };
}

static void
keep_below(dur_t *d, dur_t limit)
{
	if (d->us > limit.us)
		*d = limit;
}

void
store_follow_config(struct store *s, struct ctx *ctx, dur_t limit,
    uint64_t *seen)
{
	uint64_t version = board_version(ctx, BOARD_CONFIG);
	const struct config_shared *c;
	struct store_server server;

	if (version == *seen)
		return;
	c = config_ref(ctx);
	if (store_place(c->config, &server).server != NULL) {
		keep_below(&server.limit, limit);
		keep_below(&server.connect_limit, limit);
		store_move(s, &server);
	}
	*seen = version;
	shared_unref(c);
}

const char *
store_place_text(const struct config *c, char out[STORE_PLACE_MAX])
{
	if (c->rules.on_server)
		snprintf(out, STORE_PLACE_MAX, "%s:%u",
		    c->mysql_orchestrator_host, c->mysql_orchestrator_port);
	else
		snprintf(out, STORE_PLACE_MAX, "%s", c->sqlite3_data_file);
	return out;
}
