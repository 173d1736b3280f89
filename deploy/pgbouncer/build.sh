#!/bin/sh
# build.sh FILE: compiles PgBouncer with the patches in "series" into FILE. As root, it installs the packages that it lacks.
#
# The makers' archive is pinned by its checksum, and Debian's patches are copies, so no update of Debian's changes the build.
set -eu
here=$(cd -- "$(dirname -- "$0")" && pwd)
output=$(realpath -m "${1:?usage: build.sh FILE}")
version=1.24.1
checksum=da72a3aba13072876d055a3e58dd4aba4a5de4ed6148e73033185245598fd3e0
url=https://www.pgbouncer.org/downloads/files/$version/pgbouncer-$version.tar.gz
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
# shellcheck source=apt.sh
. "$here/apt.sh"

fail() {
	echo "$*" >&2
	exit 1
}

is_pinned() {
	[ -f "$1" ] && sha256sum <"$1" | grep -q "^$checksum "
}

command -v apt-get >/dev/null || fail "PgBouncer is built with Debian's packages, which needs Debian 12 or 13"
missing=
for package in dpkg-dev gcc make pkg-config libc6-dev libc-ares-dev libevent-dev libpam0g-dev libssl-dev libsystemd-dev; do
	dpkg-query -W -f '${db:Status-Status}\n' "$package" 2>/dev/null | grep -qx installed || missing="$missing $package"
done
if [ -n "$missing" ]; then
	[ "$(id -u)" = 0 ] || fail "packages are missing; run: sudo apt-get install --no-install-recommends$missing"
	apt-get update
	# shellcheck disable=SC2086 # a list of names
	apt-get install -y --no-install-recommends $missing
fi

# Every revision of Debian's package has the same archive.
archive=$here/source.tar.gz
if [ ! -e "$archive" ]; then
	archive=$work/pgbouncer_$version.orig.tar.gz
	debian_source --tar-only "$version-" || true
	[ -f "$archive" ] || fail "apt offers no source of PgBouncer $version; save $url as deploy/pgbouncer/source.tar.gz"
fi
is_pinned "$archive" || fail "$archive lacks the SHA-256 checksum $checksum; save $url as deploy/pgbouncer/source.tar.gz"

mkdir source
cd source
tar -xf "$archive" --strip-components=1 --no-same-owner
while read -r name; do
	patch -p1 --forward --batch <"$here/$name.patch" || fail "deploy/pgbouncer/$name.patch does not fit"
done <"$here/series"

eval "$(DEB_BUILD_MAINT_OPTIONS=hardening=+all DEB_CFLAGS_STRIP=-g dpkg-buildflags --export=sh)"
./configure --disable-debug --with-cares --with-pam --with-systemd
MAKEFLAGS='' make -j"$(nproc)" pgbouncer
install -D -s pgbouncer "$output"
