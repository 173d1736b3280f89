#!/bin/sh
# source.sh [--keep]: checks the archive PGBOUNCER_SOURCE against PGBOUNCER_SHA256, and prints its path.
# --keep copies it into this folder instead, where a build of the images finds it.
set -eu
kept=$(cd -- "$(dirname -- "$0")" && pwd)/source.tar.gz
archive=${PGBOUNCER_SOURCE:-$kept}

fail() {
	echo "pgvigil: $*" >&2
	exit 1
}

printf '%s\n' "${PGBOUNCER_SHA256:-}" | grep -Eqx '[0-9a-fA-F]{64}' ||
	fail "set PGBOUNCER_SHA256 to the 64 digits of the checksum that PgBouncer's makers publish for the archive"
[ -f "$archive" ] || fail "there is no file $archive; download pgbouncer-VERSION.tar.gz, and set PGBOUNCER_SOURCE to its path"
sha256sum <"$archive" | grep -qi "^$PGBOUNCER_SHA256 " ||
	fail "$archive does not have the checksum in PGBOUNCER_SHA256; check both, and download it again"
if [ "${1:-}" != --keep ]; then
	realpath -- "$archive"
elif ! cmp -s -- "$archive" "$kept"; then
	cp -f -- "$archive" "$kept"
fi
