# SPDX-License-Identifier: Apache-2.0
dist_man_MANS += %D%/orchestrator.1 %D%/orchestrator-client.1 \
	%D%/orchestrator.conf.5
nobase_dist_doc_DATA = \
	%D%/backup.md \
	%D%/benchmarks.md \
	%D%/client.md \
	%D%/concepts.md \
	%D%/configuration.md \
	%D%/container.md \
	%D%/contributing.md \
	%D%/design.md \
	%D%/explorer.md \
	%D%/first-cluster.md \
	%D%/fleet.md \
	%D%/hooks.md \
	%D%/images/cluster.png \
	%D%/images/clusters.png \
	%D%/images/large.png \
	%D%/images/plan.png \
	%D%/images/recovery.png \
	%D%/install.md \
	%D%/migration.md \
	%D%/monitoring.md \
	%D%/policy.md \
	%D%/raft.md \
	%D%/rebuild.md \
	%D%/recovery.md \
	%D%/reference/analysis.md \
	%D%/reference/api.md \
	%D%/reference/backup.md \
	%D%/reference/client.md \
	%D%/reference/cluster-state.md \
	%D%/reference/conditions.md \
	%D%/reference/configuration-files.md \
	%D%/reference/configuration.md \
	%D%/reference/differences.md \
	%D%/reference/durability.md \
	%D%/reference/failure-detection.md \
	%D%/reference/guarantees.md \
	%D%/reference/hooks.md \
	%D%/reference/index.md \
	%D%/reference/jobs.md \
	%D%/reference/kv.md \
	%D%/reference/metrics.md \
	%D%/reference/operations.md \
	%D%/reference/policy.md \
	%D%/reference/probing.md \
	%D%/reference/pseudo-gtid.md \
	%D%/reference/raft.md \
	%D%/reference/rebuild.md \
	%D%/reference/recovery.md \
	%D%/reference/refactoring.md \
	%D%/reference/routing.md \
	%D%/reference/security.md \
	%D%/reference/shared.md \
	%D%/reference/status.md \
	%D%/reference/store.md \
	%D%/reference/switchover.md \
	%D%/reference/upgrade.md \
	%D%/reference/verdict.md \
	%D%/reference/web.md \
	%D%/routing.md \
	%D%/runbooks.md \
	%D%/runtime.md \
	%D%/security.md \
	%D%/status.md \
	%D%/switchover.md \
	%D%/troubleshooting.md \
	%D%/tutorial.md \
	%D%/upgrade.md \
	%D%/versions.md \
	%D%/web.md

# The paths of earlier releases stay reachable as links. MOVED_PAGES were directly
# in docdir. REFERENCE_PAGES moved from doc/ to doc/reference/; NAME:NEW also renames.
MOVED_PAGES = analysis configuration contributing design differences fleet install \
	kv operations probing pseudo-gtid raft recovery refactoring runtime shared \
	status store verdict web
REFERENCE_PAGES = analysis:failure-detection cluster-state differences guarantees \
	kv operations probing pseudo-gtid refactoring shared store verdict
install-data-hook:
	cd '$(DESTDIR)$(docdir)' && rm -f README && $(LN_S) README.md README && \
	    for page in $(MOVED_PAGES); do \
	    rm -f $$page.md && $(LN_S) doc/$$page.md $$page.md || exit 1; done
	cd '$(DESTDIR)$(docdir)/doc' && for page in $(REFERENCE_PAGES); do \
	    rm -f $${page%:*}.md && \
	    $(LN_S) reference/$${page#*:}.md $${page%:*}.md || exit 1; done
uninstall-hook:
	for page in README $(MOVED_PAGES:=.md); do rm -f '$(DESTDIR)$(docdir)'/$$page; done
	for page in $(REFERENCE_PAGES); do \
	    rm -f '$(DESTDIR)$(docdir)'/doc/$${page%:*}.md; done
