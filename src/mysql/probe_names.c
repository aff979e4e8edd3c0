/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which name a server is filed under, and other servers' names in its facts.
 */
#include "config.h"

#include "mysql/probe_impl.h"

#include "base/mem.h"
#include "topology/host.h"

/* @@hostname or @@report_host; NULL if the configuration uses neither. */
static const char *
own_name(const struct probe *p)
{
	const struct probe_memory *m = p->memory;

	if (p->options->filed == FILED_ASKED ||
	    m->dialect.flavour == FLAVOUR_MAXSCALE)
		return NULL;
	return p->options->filed == FILED_HOSTNAME ? m->fixed.names.hostname :
	    m->fixed.names.report_host;
}

enum err_code
probe_filed_key(const struct probe *p, struct key *out, struct err *err)
{
	const char *name = own_name(p);

	*out = key_dup(p->asked, p->arena);
	if (name == NULL)
		return ERR_NONE;
	if (name[0] == '\0')
		return err_set(err, ERR_INVALID, "%s:%u has an empty %s",
		    p->asked.host, p->asked.port,
		    p->options->filed == FILED_HOSTNAME ? "hostname" :
							  "report_host");
	/* An invalid name is no error: a healthy server would look dead. */
	if (host_valid(name))
		*out = key_dup((struct key){ name, p->asked.port }, p->arena);
	return ERR_NONE;
}

void
probe_note_own_name(struct probe *p)
{
	const char *name = own_name(p);

	if (name != NULL && name[0] != '\0')
		probe_accepts(p, p->options->filed == FILED_HOSTNAME ?
		    "@@hostname as the name of this server" :
		    "@@report_host as the name of this server",
		    (struct key){ name, p->asked.port });
}
