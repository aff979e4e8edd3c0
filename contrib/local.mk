# SPDX-License-Identifier: Apache-2.0
EXTRA_DIST += %D%/quickstart %D%/run-tests %D%/install-packages %D%/screenshots \
	%D%/run-seeds %D%/debian-packages %D%/debian-packages-test \
	%D%/orchestrator.service.in
EXTRA_DIST += %D%/build-release %D%/make-reference %D%/debian-packages-proxy \
	%D%/debian-packages-heal %D%/debian-packages-ci
EXTRA_DIST += Containerfile %D%/container
monitoringdir = $(pkgdatadir)/monitoring
dist_monitoring_DATA = %D%/monitoring/alerts.yml %D%/monitoring/dashboard.json
hooksdir = $(pkgdatadir)/hooks
dist_hooks_SCRIPTS = %D%/hooks/authorize %D%/hooks/forced-command \
	%D%/hooks/rebuild-mariadb-backup %D%/hooks/restart-server
dist_hooks_DATA = %D%/hooks/common.sh
EXTRA_DIST += %D%/lint %D%/lint-exempt .clang-tidy .eslintrc.json
dist_doc_DATA += %D%/orchestrator.conf.json

bashcompdir = $(datadir)/bash-completion/completions
dist_bashcomp_DATA = %D%/bash-completion/orchestrator \
	%D%/bash-completion/orchestrator-client

dist_pkgdata_DATA = %D%/hardening.conf
sysusersdir = $(prefix)/lib/sysusers.d
dist_sysusers_DATA = %D%/sysusers/orchestrator.conf

EXTRA_DIST += %D%/packaging %D%/fetch-debian %D%/debian-packages-packaging
EXTRA_DIST += %D%/arm64-root %D%/debian-packages-arm64
deb rpm: dist
	$(srcdir)/contrib/packaging/make-package $@ $(distdir).tar.xz
.PHONY: deb rpm

# Below the prefix, so that "make distcheck" and DESTDIR find it there.
unitdir = $(prefix)/lib/systemd/system
unit_DATA = contrib/orchestrator.service
CLEANFILES += $(unit_DATA)
contrib/orchestrator.service: contrib/orchestrator.service.in Makefile
	$(AM_V_GEN)$(MKDIR_P) contrib && sed -e 's|@bindir[@]|$(bindir)|' \
	    -e 's|@sysconfdir[@]|$(sysconfdir)|' \
	    $(srcdir)/contrib/orchestrator.service.in > $@

# The commit for --version. The file is rewritten only when the commit changes.
EXTRA_DIST += %D%/commit-id .git-commit .gitattributes
nodist_orchestrator_SOURCES = src/cli/commit.c
CLEANFILES += src/cli/commit.c
src/cli/commit.c: FORCE
	@id=$$($(SHELL) $(srcdir)/contrib/commit-id $(srcdir)) || \
	    { test ! -e $@ || exit 0; id=release; }; \
	text="extern const char build_commit[]; const char build_commit[] = \"$$id\";"; \
	test "$$(cat $@ 2> /dev/null)" = "$$text" || \
	    { $(MKDIR_P) src/cli && echo "$$text" > $@; }
dist-hook:
	if id=$$($(SHELL) $(srcdir)/contrib/commit-id $(srcdir)); then \
	    rm -f $(distdir)/.git-commit && echo $$id > $(distdir)/.git-commit; fi
FORCE:
.PHONY: FORCE
