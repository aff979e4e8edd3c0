/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Evidence that a channel cannot log in, which a test login does not give:
 * MariaDB hides the password of a channel, and a login from orchestrator's host
 * says little about a login from the host of a replica.
 */
#include "config.h"

#include "actors/preflight/checker.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/digest.h"

void
check_read_channel(
    struct check *c, struct checked_server *s, struct st_mysql *my)
{
	struct text_table t = check_query(c, my,
	    "SHOW GLOBAL STATUS WHERE Variable_name IN ('Com_change_master', "
	    "'Com_change_replication_source')");
	uint64_t changes = 0;

	for (size_t i = 0; t.columns == 2 && i < t.rows; i++)
		changes += strtoull(t.cell[2 * i + 1], NULL, 10);
	s->channel_changed = changes != s->was.channel_changes ||
			     server_restarted(s->m, s->was.booted);
	s->now.channel_changes = changes;
	s->now.booted = server_booted(s->m);
}

static void
set_evidence(
    struct preflight *p, enum channel_evidence evidence, const char *error)
{
	struct login_result *l = &p->channel_login;

	p->evidence = evidence;
	l->state = LOGIN_FAILED;
	snprintf(
	    l->error, sizeof l->error, "%.*s", (int)sizeof l->error - 1, error);
}

/*
 * An account has one password. If the server accepts the configured password
 * while the channel is connected, the channel has that password too.
 */
static void
prove_account(struct checked_server *s)
{
	struct preflight *p = &s->now;
	const struct instance *in = s->m->in;

	if (s->channel_changed || !p->channel_assumed)
		p->proven_account = 0;
	/* A replica that lags may not have applied a new password yet. */
	if (p->proven_account == 0 && p->channel_assumed &&
	    preflight_accepts_own_channel(p) && instance_is_running(in) &&
	    in->seconds_behind.v == 0)
		p->proven_account = p->channel_account;
}

/* It counts until an account, the configuration or the channel is changed. */
static bool
keeps_operation_evidence(const struct check *c, struct checked_server *s)
{
	struct preflight *p = &s->now;

	if (p->accounts_version != s->was.accounts_version)
		return false;
	/* A password that was read from the channel has its own test login. */
	if (c->denied_error[0] != '\0' &&
	    strcmp(c->denied_user, s->m->in->replication_user) == 0 &&
	    (p->channel_assumed || !preflight_accepts_own_channel(p) ||
		!c->denied_configured)) {
		set_evidence(p, EVIDENCE_OPERATION, c->denied_error);
		return true;
	}
	return p->evidence == EVIDENCE_OPERATION && !s->channel_changed;
}

/* A source that also refuses orchestrator has different accounts. */
static bool
has_foreign_source(const struct check *c, const struct instance *in)
{
	for (size_t i = 0; i < c->servers; i++)
		if (key_eq(c->server[i].m->in->key, in->source_key))
			return c->server[i].m->health.error_code == ERR_DENIED;
	return false;
}

static void
weigh_evidence(const struct check *c, struct checked_server *s)
{
	struct preflight *p = &s->now;
	const struct instance *in = s->m->in;

	prove_account(s);
	if (keeps_operation_evidence(c, s))
		return;
	if (!has_foreign_source(c, in) &&
	    preflight_review_denial(p, s->m,
		p->accounts_version != s->was.accounts_version,
		act_wall(c->ctx)))
		set_evidence(p, EVIDENCE_IO_THREAD, in->last_io_error);
	else if (p->proven_account != 0 &&
		 p->proven_account != p->channel_account &&
		 preflight_accepts_own_channel(p))
		set_evidence(p, EVIDENCE_OLD_PASSWORD,
		    "the password of the account has changed, "
		    "and the channel still has the previous password");
	else
		p->evidence = EVIDENCE_NONE;
}

void
check_evidence(struct check *c)
{
	uint64_t version = digest_num(DIGEST_START, c->config_version);

	for (size_t i = 0; i < c->servers; i++)
		if (c->server[i].is_candidate)
			version = digest_num(
			    version, c->server[i].now.account_changes);
	for (size_t i = 0; i < c->servers; i++) {
		struct checked_server *s = &c->server[i];

		s->now.accounts_version = version;
		if (!s->is_candidate || !c->replication) {
			s->now.evidence = EVIDENCE_NONE;
			s->now.proven_account = 0;
		} else if (s->logged_in) {
			weigh_evidence(c, s);
		}
	}
}
