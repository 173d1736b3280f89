#!/bin/sh
# conda.sh NAME=VERSION: installs a package from conda-forge into $PGVIGIL_CACHE (~/.cache/pgvigil) and prints its
# prefix. The programs are in PREFIX/bin. The first call needs micromamba, so it must run on the host; later calls also
# work in the dev container, which mounts the cache at the same path. A prefix cannot be moved.
set -eu
# shellcheck source=common.sh
. "$(dirname -- "$0")/common.sh"

if [ $# != 1 ] || ! printf '%s\n' "$1" | grep -Eqx '[a-z0-9][a-z0-9_.-]*=[0-9][0-9a-z.]*'; then
	fail "usage: conda.sh NAME=VERSION, for example conda.sh postgresql=18"
fi
root=${PGVIGIL_CACHE:-$HOME/.cache/pgvigil}/conda
name=${1%=*}-${1#*=}
prefix=$root/$name

if [ ! -f "$prefix/.installed" ]; then
	if ! command -v micromamba >/dev/null; then
		[ "${PGVIGIL_DEV:-}" != 1 ] || fail "$1 is not installed. Run \"scripts/setup/conda.sh $1\" on the host."
		fail "installing $1 from conda-forge requires micromamba, which is not in PATH." \
			"See https://mamba.readthedocs.io/en/latest/installation/micromamba-installation.html"
	fi
	mkdir -p "$root"
	exec 9>"$root/lock"
	flock 9
fi
# A concurrent run may have installed it while this one waited for the lock.
if [ ! -f "$prefix/.installed" ]; then
	rm -rf "$prefix"
	step "conda-$name" "installing $1 from conda-forge" \
		micromamba create --yes --root-prefix "$root/.mamba" --prefix "$prefix" --override-channels -c conda-forge "$1"
	touch "$prefix/.installed"
fi
echo "$prefix"
