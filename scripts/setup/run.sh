#!/bin/sh
# run.sh TARGET COMMAND…: prepares what the make target TARGET needs and runs COMMAND, in a container if an engine can
# run one and otherwise on this machine (native.sh). PGVIGIL_NATIVE=1 forces the latter; PGVIGIL_NATIVE=0 forbids it.
set -eu
# shellcheck source=common.sh
. "$(dirname -- "$0")/common.sh"
setup=$repo/scripts/setup

target=$1
shift

need_linux
case ${PGVIGIL_NATIVE:-} in
1) exec "$setup/native.sh" "$target" "$@" ;;
0 | '') "$setup/host.sh" ;;
*) fail "invalid PGVIGIL_NATIVE=$PGVIGIL_NATIVE. Use 1 (no containers) or 0 (containers), or unset it." ;;
esac

# The mount fails in a dev container that only has the socket of an engine on another machine or file system.
containers_work() {
	"$setup/engine.sh" && "$setup/base.sh" &&
		step probe "starting a test container" docker run --rm --network host \
			--mount "type=bind,source=$repo,target=/src" debian:trixie-slim test -e /src/Makefile
}

# The host has the user's Go and pip caches and proxy settings, so it fetches what it can. Failures are not fatal:
# the stage that needs a program tries again and reports the error.
fetch_tools() {
	[ "${PGVIGIL_STAGE:-}" != check-packages ] || return 0
	"$setup/python.sh" --optional >/dev/null || true
	case "$target: ${STAGES:-} " in check:*" lint "* | check-quick:* | check-all:* | lint:*) "$setup/gcc.sh" >/dev/null || true ;; esac
	case $target in
	check | check-long | check-ci) families=helm ;;
	check-kube | check-all) families= ;;
	*) return 0 ;;
	esac
	[ "$target" != check-all ] || "$setup/etcd.sh" --optional 3.6 >/dev/null || true
	# Retried once, since a download can fail transiently.
	"$repo/tests/kube/build" --optional $families || "$repo/tests/kube/build" --optional $families || true
}

# The smallest image that has what the target needs.
case "$target: ${STAGES:-} " in
demo:* | deb:*) export PGVIGIL_STAGE=demo ;;
check:*" lint "*) export PGVIGIL_STAGE=dev ;;
"check:  ") export PGVIGIL_STAGE=check-packages ;;
check:* | check-long:* | results:* | costs:*) export PGVIGIL_STAGE=check ;;
*) export PGVIGIL_STAGE=dev ;;
esac

# Go compiles while packages are downloaded and installed.
needs_only_debian "$PGVIGIL_STAGE" || "$setup/etcd.sh" --optional "${ETCD:-3.5}" >/dev/null &
etcd_build=$!

if ! containers_work; then
	wait "$etcd_build" || true
	[ "${PGVIGIL_NATIVE:-}" != 0 ] || fail "containers cannot run here, and PGVIGIL_NATIVE=0 requires them."
	say "containers cannot run here; continuing without them (PGVIGIL_NATIVE=1 skips this test)"
	unset PGVIGIL_STAGE
	exec "$setup/native.sh" "$target" "$@"
fi

if [ "$PGVIGIL_STAGE" = demo ]; then
	"$setup/images.sh" runtime
	"$setup/images.sh" demo &
else
	fetch_tools &
fi
background=$!
case $target in
demo) if [ -n "${PG:-}${ETCD:-}" ]; then "$setup/images.sh" node-base; else "$setup/images.sh" demo-base; fi ;;
deb) "$setup/images.sh" deb ;;
check-quick) ;;
# The first of these does not wait for etcd.
check | check-* | integration)
	if needs_only_debian "$PGVIGIL_STAGE"; then nodes=demo-base; else nodes=node-base; fi
	"$setup/images.sh" check-packages "$PGVIGIL_STAGE" "$nodes"
	;;
esac
wait "$background"
exec "$setup/dev.sh" "$@"
