#!/bin/sh
# build.sh FILE: compiles Debian's PgBouncer with tls-reload.patch into FILE. Run it as root; it installs a compiler.
set -eu
here=$(cd -- "$(dirname -- "$0")" && pwd)
output=$(realpath -m "${1:?usage: build.sh FILE}")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

apt-get update
apt-get install -y --no-install-recommends dpkg-dev gcc make pkg-config libc6-dev \
	libc-ares-dev libevent-dev libpam0g-dev libssl-dev libsystemd-dev

# Fetches the source with Debian's security patches, and leaves the machine's lists alone.
mkdir -p sources lists/partial
for list in /etc/apt/sources.list /etc/apt/sources.list.d/*; do
	[ ! -f "$list" ] || sed -E 's/^deb /deb-src /; s/^Types:.*/Types: deb-src/' "$list" >"sources/${list##*/}"
done
set -- -o Dir::Etc::SourceList=/dev/null -o "Dir::Etc::SourceParts=$work/sources" -o "Dir::State::Lists=$work/lists"
apt-get "$@" update
apt-get "$@" source pgbouncer

cd pgbouncer-*/
if patch -p1 --reverse --force --dry-run <"$here/tls-reload.patch" >/dev/null; then
	echo "this source already has tls-reload.patch"
elif ! patch -p1 --forward --batch <"$here/tls-reload.patch"; then
	echo "tls-reload.patch does not fit ${PWD##*/}; update it, or empty the file if that source has another fix" >&2
	exit 1
fi
eval "$(DEB_BUILD_MAINT_OPTIONS=hardening=+all DEB_CFLAGS_STRIP=-g dpkg-buildflags --export=sh)"
./configure --disable-debug --with-cares --with-pam --with-systemd
make -j"$(nproc)" pgbouncer
install -D -s pgbouncer "$output"
