# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=sh
# orchestrator 3 ran as root, and its data files and hooks depend on that.
if [ -f /usr/local/orchestrator/orchestrator ] && [ ! -L /usr/local/orchestrator/orchestrator ]; then
	dropin=/etc/systemd/system/orchestrator.service.d/run-as-root.conf
	mkdir -p "$(dirname $dropin)"
	[ -e $dropin ] || { echo '[Service]' && echo 'User=root' && echo 'Group=root'; } > $dropin
	echo "The service keeps running as root, like orchestrator 3; see $dropin."
fi
