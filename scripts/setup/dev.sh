#!/bin/sh
# dev.sh COMMAND…: runs a command in the dev container, with this tree at /src and the
# machine's docker engine, network and processes in reach: tests start
# containers beside this one, cut their network and look into it. What is missing (engine, base
# image, dev image) is made first. PGVIGIL_STAGE=demo, check-packages or check selects a smaller image.
set -eu
# shellcheck source=common.sh
. "$(dirname -- "$0")/common.sh"

if [ "${PGVIGIL_DEV:-}" = 1 ]; then
	exec "$@"
fi

"$repo/scripts/setup/host.sh"

# On a new machine etcd compiles while the engine and the base image are installed.
stage=${PGVIGIL_STAGE:-dev}
needs_only_debian "$stage" || "$repo/scripts/setup/etcd.sh" --optional "${ETCD:-3.5}" >/dev/null &
etcd_build=$!
"$repo/scripts/setup/engine.sh"
"$repo/scripts/setup/base.sh"
[ "$stage" = demo ] || docker image inspect "pgvigil/$stage" >/dev/null 2>&1 || "$repo/scripts/setup/images.sh" check-packages
if ! needs_only_debian "$stage"; then
	python=$("$repo/scripts/setup/python.sh" --optional)
	"$repo/scripts/setup/headers.sh" --optional
	# shellcheck disable=SC2016 # the container's PATH
	[ -z "$python" ] || set -- sh -c 'PATH=$0:$PATH exec "$@"' "$python" "$@"
fi
wait "$etcd_build"
"$repo/scripts/setup/images.sh" "$stage"

tty=
if [ -t 0 ] && [ -t 1 ]; then
	tty=-it
fi

# Programs that tests build once and what the compiler made, outside the tree; by the same path in the container, since
# the engine mounts them.
cache=${PGVIGIL_CACHE:-$HOME/.cache/pgvigil}
mkdir -p "$cache"

# The engine starts the container, not we: it would forget `nice make …`.
niceness=$(nice)
[ "$niceness" = 0 ] || set -- nice -n "$niceness" "$@"
# Niceness only counts within a cgroup, so the container needs a lower weight too.
shares=
[ "$niceness" -le 0 ] || shares=$((1024 / (1 + niceness * niceness / 6)))

# A Kubernetes of one's own for the tests: the first file, which is to need no other (kubectl config view --flatten).
kubeconfig=${KUBECONFIG:-}
kubeconfig=${kubeconfig%%:*}
[ -z "$kubeconfig" ] || kubeconfig=$(realpath -m "$kubeconfig")
mount=
[ ! -f "$kubeconfig" ] || mount=1 # of a cluster that is gone: only who asks for it is to fail

# Not --privileged, and not all capabilities: where the machine itself lacks one of them, engines refuse either.
# What tests need beyond the usual ones: to enter the namespaces of other containers, to cut their network, to trace
# and to look into foreign processes.
# PGVIGIL_HOST_DIR: what a bind mount of a test must call /src, since the engine reads it with the host's eyes.
# shellcheck disable=SC2086 # $tty is one word or none
set -- docker run --rm $tty --name "pgvigil-dev-$$" ${shares:+--cpu-shares "$shares"} \
	--network host --pid host --ipc host \
	--cap-add SYS_ADMIN --cap-add NET_ADMIN --cap-add SYS_PTRACE --cap-add SYS_NICE --cap-add DAC_READ_SEARCH \
	--security-opt seccomp=unconfined --security-opt apparmor=unconfined \
	--security-opt systempaths=unconfined \
	-v /var/run/docker.sock:/var/run/docker.sock \
	-v "$repo:/src" -w /src -v "$cache:$cache" -e PGVIGIL_CACHE="$cache" \
	${mount:+-v "$kubeconfig:$kubeconfig:ro"} ${kubeconfig:+-e KUBECONFIG="$kubeconfig"} -e PGVIGIL_CLIENT_IMAGE -e PGVIGIL_KUBE_TMPFS \
	-e CCACHE_DIR="$cache/ccache" -e CCACHE_MAXSIZE=1G \
	${NODE_IMAGE:+-e NODE_IMAGE="$NODE_IMAGE"} -e PGVIGIL_HOST_DIR="$repo" -e CI="${CI:-}" -e TERM="${TERM:-dumb}" \
	-e MAINTAINER -e SOURCE_URL \
	-e PGVIGIL_COMPILE -e PGVIGIL_OLDEST -e DEMO_NAME -e DEMO_LANE -e DEMO_TTL "pgvigil/$stage" "$@"
[ "$(id -u)" != 0 ] || exec "$@"

# The container runs as root. Without this, the user could not remove what it has built.
hand_back() {
	docker run --rm --network none -v "$repo:/src" "pgvigil/$stage" \
		find /src -xdev -ignore_readdir_race -user root -exec chown -h --reference=/src {} + || true
}
trap hand_back EXIT
trap 'exit 130' INT TERM HUP
"$@"
