#!/bin/sh
# apt.sh [--backports] PACKAGE…: installs Debian packages without starting their services and without creating a
# PostgreSQL cluster. Requires root. --backports adds bookworm-backports for this call only.
set -eu
export DEBIAN_FRONTEND=noninteractive

temporary=
trap 'rm -f $temporary' EXIT
trap 'exit 1' INT TERM

# add_file PATH MODE CONTENT: creates a file for the duration of the installation, unless it exists.
add_file() {
	[ ! -e "$1" ] || return 0
	temporary="$temporary $1"
	mkdir -p "${1%/*}"
	printf '%b\n' "$3" >"$1"
	chmod "$2" "$1"
}

if [ "$1" = --backports ]; then
	shift
	grep -rqs '^[^#]*bookworm-backports' /etc/apt/sources.list /etc/apt/sources.list.d ||
		add_file /etc/apt/sources.list.d/pgvigil-backports.list 644 \
			"deb ${PGVIGIL_DEBIAN_MIRROR:-http://deb.debian.org/debian} bookworm-backports main"
fi
add_file /usr/sbin/policy-rc.d 755 '#!/bin/sh\nexit 101'
add_file /etc/postgresql-common/createcluster.d/pgvigil.conf 644 'create_main_cluster = false'

# An unrelated repository may be unreachable. The installation fails if one that matters is.
apt-get update -q -o Acquire::Retries=3 || true
apt-get install -q -y --no-install-recommends -o Acquire::Retries=3 -o DPkg::Lock::Timeout=300 "$@"
