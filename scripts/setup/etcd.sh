#!/bin/sh
# etcd.sh [--optional] [SERIES]: builds etcd, etcdctl and etcdutl and prints the directory that holds them.
# SERIES is 3.5 (default) or 3.6. deploy/etcd/SERIES pins the version (go.mod) and the checksums (go.sum).
# The programs are static and are kept in $PGVIGIL_CACHE (~/.cache/pgvigil). No root and no container is needed.
# Requires Go 1.21 or later, which downloads the toolchain that go.mod names. On Debian, as root, Go is installed.
#
#   --optional   without a suitable Go, print nothing and succeed (the Dockerfile then builds etcd)
set -eu
# shellcheck source=common.sh
. "$(dirname -- "$0")/common.sh"

optional=
if [ "${1:-}" = --optional ]; then
	optional=1
	shift
fi
series=${1:-3.5}
module=$repo/deploy/etcd/$series
[ -f "$module/go.mod" ] || fail "unknown etcd series $series; use 3.5 or 3.6"
version=$(awk '$1 == "go.etcd.io/etcd/server/v3" && NF > 1 { print substr($2, 2) }' "$module/go.mod")
cache=${PGVIGIL_CACHE:-$HOME/.cache/pgvigil}/etcd
folder=$cache/$version-$(cat "$module/go.mod" "$module/go.sum" | sha256sum | cut -c1-8)

compile() {
	cd "$module"
	CGO_ENABLED=0 GOFLAGS="-mod=readonly -buildvcs=false" GOTOOLCHAIN=auto GOWORK=off GOGC=400 GOMEMLIMIT=1GiB \
		"$go" build -trimpath -gcflags all=-dwarf=false -ldflags "-s -w" -o "$folder.part/" tool
}

if [ ! -d "$folder" ]; then
	[ -z "$optional" ] || find_go || exit 0
	need_go || fail "building etcd $version requires Linux and Go 1.21 or later." \
		"Install golang-go (on Debian 12: from bookworm-backports) and run this again."
	mkdir -p "$cache"
	exec 9>"$folder.lock"
	flock 9
fi
# A concurrent run may have built it while this one waited for the lock.
if [ ! -d "$folder" ]; then
	rm -rf "$folder.part"
	step "etcd-$series" "building etcd $version (kept in $folder)" compile
	mv "$folder.part/server" "$folder.part/etcd"
	mv "$folder.part" "$folder"
fi
echo "$folder"
