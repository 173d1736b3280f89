#!/bin/sh
# native.sh TARGET COMMAND…: installs what the make target TARGET needs on Debian 12 or 13, then runs COMMAND on this
# machine. Installing requires root or passwordless sudo; no service is started.
set -eu
# shellcheck source=common.sh
. "$(dirname -- "$0")/common.sh"

target=$1
shift

debian=$(debian_version)
case $debian in
12) pg=15 pooler="libevent-2.1-7 libc-ares2" ;;
13) pg=17 pooler="libevent-2.1-7t64 libcares2" ;;
*) fail "running without containers requires Debian 12 or 13. On other systems, install and start Docker." ;;
esac

# Both releases have this version of clang, so formatting and findings match the dev container's.
clang=19

packages="gcc make pkg-config musl-tools libc6-dev libuv1-dev libcurl4-openssl-dev libwebsockets-dev
	libwebsockets-evlib-uv libjansson-dev libpq-dev libyaml-dev libssl-dev ca-certificates python3"
if [ "$target" = deb ]; then
	packages="$packages debhelper"
else
	packages="$packages postgresql-$pg $pooler python3-psycopg2 python3-yaml"
fi
if [ "$target" != demo ] && [ "$target" != deb ]; then
	packages="$packages check ccache curl file openssl procps git tini
		python3-pytest python3-pytest-xdist python3-pytest-timeout"
fi
case $target$debian in
demo13 | check1? | unit1?) ;;
*) packages="$packages dpkg-dev libc-ares-dev libevent-dev libpam0g-dev libsystemd-dev" ;; # for our PgBouncer
esac
case "$target: ${STAGES:-} " in
check:*" lint "*) all_tools=1 ;;
demo:* | deb:* | check:* | check-long:* | results:* | costs:*) all_tools= ;;
*) all_tools=1 ;;
esac
if [ -n "$all_tools" ]; then
	packages="$packages clang-$clang clang-format-$clang clang-tidy-$clang libclang-rt-$clang-dev
		gdb shellcheck systemd haproxy patroni python3-etcd python3-pg8000"
	[ "$debian" = 12 ] || packages="$packages promtool"
fi

missing=
for package in $packages; do
	[ "$(dpkg-query -W -f '${db:Status-Status}\n' "$package" 2>/dev/null | sort -u)" = installed ] ||
		missing="$missing $package"
done
if [ -n "$missing" ]; then
	can_be_root || fail "packages are missing. Run this as root, or install them:" \
		"sudo apt-get install --no-install-recommends$missing"
	# shellcheck disable=SC2086 # a list of names
	step packages "installing Debian packages" as_root "$repo/scripts/setup/apt.sh" $missing
fi

export PGVIGIL_CACHE="${PGVIGIL_CACHE:-$HOME/.cache/pgvigil}"
bin=$PGVIGIL_CACHE/debian-$debian/bin
mkdir -p "$bin"

# unpack PACKAGE PROGRAM [DIRECTORY]: puts one program of a package into $bin without installing the package.
unpack() {
	scratch=$(mktemp -d)
	trap 'rm -rf "$scratch"' EXIT
	cd "$scratch"
	apt-get download -o Acquire::Retries=3 "$1" || { as_root apt-get update && apt-get download "$1"; }
	dpkg-deb -x ./*.deb .
	mv "$(find . -type f -path "*bin/$2")" "${3:-$bin}/"
}

# unpack_headers DIRECTORY: installed, their package would bring clang and LLVM.
unpack_headers() {
	scratch=$(mktemp -d)
	trap 'rm -rf "$scratch"' EXIT
	cd "$scratch"
	apt-get download -o Acquire::Retries=3 "postgresql-server-dev-$pg" ||
		{ as_root apt-get update && apt-get download "postgresql-server-dev-$pg"; }
	dpkg-deb -x ./*.deb .
	mkdir -p "${1%/*}"
	mv "usr/include/postgresql/$pg/server" "$1"
}

[ -d "/usr/include/postgresql/$pg/server" ] || [ -d "$repo/build-headers/$pg" ] ||
	step headers "unpacking the headers of PostgreSQL $pg" unpack_headers "$repo/build-headers/$pg"
[ "$target" != deb ] || PGVIGIL_DEV=1 PGVIGIL_NATIVE=1 exec "$@"

# As in the containers, the demo and the short check make do with Debian 13's Python and its modules.
case $target$debian${STAGES:-} in
demo13 | check13) python= ;;
*) if [ "$debian" = 12 ]; then python=$("$repo/scripts/setup/python.sh"); else python=$("$repo/scripts/setup/python.sh" --optional); fi ;;
esac
# Another python3 on PATH (pyenv, a virtual environment) would not find those modules.
ln -sf /usr/bin/python3 "$bin/python3"
if [ -n "$all_tools" ]; then
	for program in clang clang-format clang-tidy; do
		ln -sf "/usr/bin/$program-$clang" "$bin/$program"
	done
	# Installed, it would enable a Prometheus server.
	[ "$debian" != 12 ] || [ -x "$bin/promtool" ] || step promtool "unpacking promtool" unpack prometheus promtool
fi
# Installed, it would replace the system's busybox.
[ "$target" = demo ] || [ -x "$bin/busybox" ] || step busybox "unpacking busybox" unpack busybox-static busybox
# Installed, it would start at the next boot.
[ -x "$bin/pgbouncer" ] || step pgbouncer "unpacking PgBouncer" unpack pgbouncer pgbouncer
if [ "$target$debian${ETCD:-}" = demo13 ]; then
	# Debian 13's etcd is good enough for a cluster that is never upgraded. Debian 12 has 3.4.
	etcd=$PGVIGIL_CACHE/debian-$debian/demo
	mkdir -p "$etcd"
	[ -x "$etcd/etcd" ] || step etcd "unpacking etcd" unpack etcd-server etcd "$etcd"
	[ -x "$etcd/etcdctl" ] || step etcdctl "unpacking etcdctl" unpack etcd-client etcdctl "$etcd"
else
	etcd=$("$repo/scripts/setup/etcd.sh" "${ETCD:-3.5}")
fi

# Separate from the dev container's cache, whose files belong to root.
export CCACHE_DIR="${CCACHE_DIR:-$PGVIGIL_CACHE/debian-$debian/ccache}" CCACHE_MAXSIZE=1G
export PATH="${python:+$python:}$bin:$etcd:/usr/lib/postgresql/$pg/bin:$PATH:/usr/sbin"
export PGVIGIL_DEV=1 PGVIGIL_NATIVE=1 PG="$pg" LANG=C.UTF-8
unset LC_ALL
[ "$target" != demo ] || exec "$@"
# Tests wait for orphaned processes to disappear, and PID 1 of a CI container may not reap them.
exec tini -s -g -- "$@"
