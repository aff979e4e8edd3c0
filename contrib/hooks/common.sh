# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# What the shipped hooks share: SSH access, the service, and the mode --check.
# A settings file can replace remote, stop_server and start_server.
#
# Each hook sets "hook" to its name, and "protocol" to a number. Increase that
# number when the hook must not run with an older copy of itself on a server.

# "authorize" writes these files on each node, and host_directory on each server.
ssh_key=/etc/orchestrator/hooks.key
known_hosts=/etc/orchestrator/known_hosts
# shellcheck disable=SC2034
host_directory=/etc/orchestrator-hooks

# Runs the shell command $2 as root on the host $1, and passes standard input on.
# A host that "authorize" has not prepared gets the user's default key.
remote() {
	local options=(-o BatchMode=yes -o ServerAliveInterval=15 -o ConnectTimeout=10 -o LogLevel=ERROR)
	! ssh-keygen -F "$1" -f "$known_hosts" >/dev/null 2>&1 ||
		options+=(-i "$ssh_key" -o IdentitiesOnly=yes -o ControlPath=none
		    -o "HostKeyAlias=$1" -o "UserKnownHostsFile=$known_hosts")
	# shellcheck disable=SC2029
	ssh "${options[@]}" "root@$1" "$2"
}

# ---- on the database hosts ----

service_name() {
	local name
	for name in mariadb mysqld mysql; do
		! systemctl cat "$name.service" >/dev/null 2>&1 || break
	done
	echo "$name"
}

# While a socket unit is active, any connection starts the server again.
stop_sockets() {
	local socket
	for socket in mariadb.socket mariadb-extra.socket; do
		! systemctl --quiet is-active "$socket" || systemctl stop "$socket" || return
	done
}

# On a host with several servers, the service may be that of another port.
check_service() { # port
	local group pid
	group=$(systemctl show --property=ControlGroup --value "$(service_name).service" 2>/dev/null) || return 0
	pid=$(ss -Hltnp "sport = :$1" 2>/dev/null | sed -nE 's/.*"(mariadbd|mysqld)",pid=([0-9]+).*/\2/p' | head -n 1)
	[ -n "$pid" ] || return 0
	[ -n "$group" ] && grep -qF -- "$group" "/proc/$pid/cgroup" && return
	echo "The server on port $1 of $HOSTNAME does not belong to $(service_name).service." \
	    "Define stop_server and start_server; see \"Adapting a shipped hook\" in hooks.md" >&2
	return 1
}

stop_server() { check_service "$1" && stop_sockets && systemctl stop "$(service_name)"; } # port

# systemd refuses to start a socket unit whose service is running.
start_server() { # port
	local socket
	for socket in mariadb.socket mariadb-extra.socket; do
		! systemctl --quiet is-enabled "$socket" 2>/dev/null || systemctl start "$socket"
	done
	systemctl start "$(service_name)"
}

# ---- on the host of orchestrator ----

# An unrestricted key runs the functions that the command contains. forced-command
# reads only its last word, and runs the copy of the hook that is on that host.
call() { # host, function, arguments
	local host=$1 script request
	shift
	# A lost connection must not end a function half way, at its next output.
	script="set -u; trap '' PIPE; $(declare -f); $(printf '%q ' "$@")"
	request=$(printf '%s/' "${protocol:?}" "${hook:?}" "$@" | tr -dc 'A-Za-z0-9_.,:/-')
	remote "$host" "bash -c '${script//\'/\'\\\'\'}' bash $request"
}

check_server() { # HOST:PORT
	local host=${1%:*} output status
	host=${host#[} host=${host%]}
	output=$(call "$host" check_host "${1##*:}" </dev/null 2>&1)
	status=$?
	output=$(tail -n 1 <<<"$output" | tr -d '\r')
	case $status in
	0) return 0 ;;
	255) echo "No SSH access from $HOSTNAME to root@$host (${output%.})." \
	    "To install the SSH key, run as root on each node: ${directory:?}/authorize $host" ;;
	*) echo "$host: ${output:-the check exited with status $status}" ;;
	esac
	return 1
}

# Runs check_host, which changes nothing, for all servers at once. Prints one
# line for each that fails.
check_servers() { # "HOST:PORT ..."
	local servers server checks=() check status=0
	read -ra servers <<<"$1"
	for server in "${servers[@]}"; do
		check_server "$server" &
		checks+=($!)
	done
	for check in "${checks[@]}"; do
		wait "$check" || status=1
	done
	return "$status"
}

# Reads the settings file. With --check, it checks the servers and exits.
read_arguments() { # [--check "HOST:PORT ..."] [SETTINGS_FILE]
	local to_check=''
	if [ "${1:-}" = --check ]; then
		to_check=${2:?"--check needs a list of servers, such as 'db1:3306 db2:3306'"}
		shift 2
	fi
	# shellcheck source=/dev/null
	[ $# -eq 0 ] || . "$1" || exit 3
	[ -n "$to_check" ] || return 0
	check_servers "$to_check"
	exit
}
