/* SPDX-License-Identifier: Apache-2.0 */
/* See cluster_config.h. */
#include "config.h"

#include "actors/cluster_config.h"

#include "actors/state/control.h"
#include "config/policy.h"
#include "control/record.h"
#include "control/record_policy.h"

static const struct cluster_snap *
snap_ref(struct ctx *ctx, struct key server)
{
	char text[KEY_TEXT_MAX];
	const struct place *place =
	    board_get(ctx, BOARD_PLACE, key_text(server, text));
	const struct cluster_snap *snap =
	    place != NULL ? board_get(ctx, BOARD_CLUSTER, place->cluster)
			  : NULL;

	shared_unref(place);
	return snap;
}

/* The snapshot may be NULL. */
static const char *
alias_of(const struct config *config, const struct control *control,
    const char *name, const struct cluster_snap *snap)
{
	const char *alias = control_alias_override(control, name);

	if (alias == NULL && snap != NULL && snap->suggested[0] != '\0')
		alias = snap->suggested;
	if (alias == NULL)
		alias = config_cluster_alias(config, name);
	return alias != NULL ? alias : name;
}

static struct config *
apply_overrides(const struct config *config, const struct control *control,
    struct key server, const struct cluster_snap *snap)
{
	const struct control_cluster_record *r = record_of(control, server);
	struct str_pair pairs[RECORD_POLICY_MAX];
	const struct control_policy *row;
	char text[KEY_TEXT_MAX];
	const char *name = snap != NULL ? snap->name : key_text(server, text);
	struct control_iter it;
	size_t n = 0;

	if (r != NULL) {
		name = r->name;
		record_policy(control, r->id, &it);
		while (
		    n < RECORD_POLICY_MAX && (row = control_next(&it)) != NULL)
			pairs[n++] = (struct str_pair){ row->name, row->value };
	}
	return config_for_cluster(config, name,
	    alias_of(config, control, name, snap),
	    &(struct str_map){ pairs, n });
}

static const struct config_shared *
resolve(struct ctx *ctx, struct key server, const struct cluster_snap *given)
{
	const struct config_shared *base = config_ref(ctx);
	const struct control_shared *control =
	    board_get(ctx, BOARD_CONTROL, "control");
	const struct cluster_snap *snap = NULL;
	struct config_shared *shared;
	struct config *config = NULL;

	if (control != NULL &&
	    (base->config->cluster_policies.count > 0 ||
		base->config->credential_set[0] != '\0' ||
		control_count(control->control, CONTROL_policy) > 0)) {
		snap =
		    given != NULL ? shared_ref(given) : snap_ref(ctx, server);
		config = apply_overrides(
		    base->config, control->control, server, snap);
	}
	shared_unref(snap);
	shared_unref(control);
	if (config == NULL)
		return base;
	shared = config_share(config);
	shared->reloads = base->reloads;
	shared->base = base;
	return shared;
}

const struct config_shared *
cluster_config_ref(struct ctx *ctx, struct key server)
{
	return key_is_none(server) ? config_ref(ctx)
				   : resolve(ctx, server, NULL);
}

const struct config_shared *
cluster_config_of_snap(struct ctx *ctx, const struct cluster_snap *snap)
{
	const struct member *root = cluster_primary(snap->members, snap->n);

	if (snap->n == 0)
		return config_ref(ctx);
	return resolve(
	    ctx, (root != NULL ? root : snap->members)->in->key, snap);
}
