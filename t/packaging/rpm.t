#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The RPMs build, rpmlint finds no error, and the unpacked program runs.
set -uo pipefail

: "${top_srcdir:?}" "${top_builddir:?}"
if ! command -v rpmbuild > /dev/null || ! command -v rpmlint > /dev/null; then
	echo '1..0 # SKIP needs rpm and rpmlint'
	exit
fi
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
number=0

check() { # what, command...
	local what=$1 result=ok
	shift
	"$@" > "$work/log" 2>&1 || result='not ok'
	echo "$result $((++number)) - $what"
	[ "$result" = ok ] || tail -n 40 "$work/log" | sed 's/^/# /'
}

unpacked_program_runs() {
	rpm2archive - < "$(echo "$top_builddir"/packages/orchestrator-[0-9]*.rpm)" | tar -xz -C "$work" &&
		"$work/usr/bin/orchestrator" -config "$work/usr/share/orchestrator/default.conf.json" -c dump-config
}

check 'make rpm' make -C "$top_builddir" rpm
check 'rpmlint reports no error' rpmlint -r "$top_srcdir/contrib/packaging/orchestrator.rpmlintrc" \
    "$top_builddir"/packages/*.rpm
check 'the unpacked program runs' unpacked_program_runs
echo "1..$number"
