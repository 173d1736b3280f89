#!/bin/sh
# Refuses a machine on which the dev container cannot work, before anything is built.
set -eu
# shellcheck source=common.sh
. "$(dirname -- "$0")/common.sh"

need_linux
# The tests enter other containers' namespaces, and reach the engine through the system's socket.
case $(timeout 60 docker info 2>&1 || true) in
*[Pp]odman* | *buildahVersion*) engine=Podman ;;
*" rootless"*) engine="rootless Docker" ;;
*) exit 0 ;;
esac
fail "this make target needs a Docker daemon that runs as root, but found $engine." \
	"On Debian 12 or 13, PGVIGIL_NATIVE=1 runs the demo and the checks without containers."
