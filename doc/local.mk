# SPDX-License-Identifier: Apache-2.0
dist_man_MANS += %D%/orchestrator.1 %D%/orchestrator-client.1 \
	%D%/orchestrator.conf.5
nobase_dist_doc_DATA = \
	%D%/analysis.md \
	%D%/backup.md \
	%D%/benchmarks.md \
	%D%/client.md \
	%D%/cluster-state.md \
	%D%/concepts.md \
	%D%/configuration.md \
	%D%/container.md \
	%D%/contributing.md \
	%D%/design.md \
	%D%/differences.md \
	%D%/durability.md \
	%D%/explorer.md \
	%D%/first-cluster.md \
	%D%/fleet.md \
	%D%/guarantees.md \
	%D%/hooks.md \
	%D%/images/cluster.png \
	%D%/images/clusters.png \
	%D%/images/large.png \
	%D%/images/plan.png \
	%D%/images/recovery.png \
	%D%/install.md \
	%D%/jobs.md \
	%D%/kv.md \
	%D%/migration.md \
	%D%/monitoring.md \
	%D%/operations.md \
	%D%/probing.md \
	%D%/pseudo-gtid.md \
	%D%/raft.md \
	%D%/policy.md \
	%D%/rebuild.md \
	%D%/recovery.md \
	%D%/refactoring.md \
	%D%/reference/analysis.md \
	%D%/reference/api.md \
	%D%/reference/conditions.md \
	%D%/reference/configuration.md \
	%D%/reference/hooks.md \
	%D%/routing.md \
	%D%/runbooks.md \
	%D%/runtime.md \
	%D%/security.md \
	%D%/shared.md \
	%D%/store.md \
	%D%/switchover.md \
	%D%/troubleshooting.md \
	%D%/tutorial.md \
	%D%/upgrade.md \
	%D%/status.md \
	%D%/verdict.md \
	%D%/versions.md \
	%D%/web.md

# An earlier release installed these pages directly in docdir.
MOVED_PAGES = analysis configuration contributing design differences fleet install \
	kv operations probing pseudo-gtid raft recovery refactoring runtime shared \
	status store verdict web
install-data-hook:
	cd '$(DESTDIR)$(docdir)' && rm -f README && $(LN_S) README.md README && \
	    for page in $(MOVED_PAGES); do \
	    rm -f $$page.md && $(LN_S) doc/$$page.md $$page.md || exit 1; done
uninstall-hook:
	for page in README $(MOVED_PAGES:=.md); do rm -f '$(DESTDIR)$(docdir)'/$$page; done
