#!/bin/sh
# demo.sh       starts a cluster, causes a switchover and two failovers, and leaves the cluster running
# demo.sh down  removes the cluster, whether its members are containers or processes; installs nothing
set -eu
cd "$(dirname -- "$0")/../.."
[ "${1:-}" = down ] || exec python3 scripts/demo/demo.py

name=${DEMO_NAME:-pgvigil-demo}
found=

# remove KIND LIST-OPTIONS REMOVE-OPTIONS…
remove() {
	kind=$1
	ids=$(docker "$kind" ls "$2" --filter "label=pgvigil=$name")
	shift 2
	[ -n "$ids" ] || return 0
	found=1
	# shellcheck disable=SC2086 # a list of IDs
	docker "$kind" rm "$@" $ids >/dev/null
}

if [ -e "/var/tmp/$name.$(id -u)" ]; then
	found=1
	python=/usr/bin
	! grep -qx 'VERSION_ID="12"' /etc/os-release || python=$(scripts/setup/python.sh) # as for its start
	PGVIGIL_NATIVE=1 "$python/python3" scripts/demo/demo.py down
fi
if [ "${PGVIGIL_NATIVE:-}" != 1 ] && docker version >/dev/null 2>&1; then
	remove container -aq -f -v
	remove volume -q -f
	remove network -q
fi
if [ -n "$found" ]; then
	echo "Removed the cluster $name and its data."
else
	echo "No cluster $name found. Run this as the user who started the demo."
fi
