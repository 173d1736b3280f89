#!/bin/sh
# Installs the pinned version of ruff from PyPI into $PGVIGIL_CACHE (~/.cache/pgvigil) and prints its path.
# Debian does not package ruff.
set -eu
# shellcheck source=common.sh
. "$(dirname -- "$0")/common.sh"

version=0.17.8
folder=${PGVIGIL_CACHE:-$HOME/.cache/pgvigil}/ruff-$version

if [ ! -x "$folder/bin/ruff" ]; then
	python3 -m pip --version >/dev/null 2>&1 || fail "installing ruff requires pip. Install python3-pip."
	mkdir -p "${folder%/*}"
	exec 9>"$folder.lock"
	flock 9
fi
# A concurrent run may have installed it while this one waited for the lock.
if [ ! -x "$folder/bin/ruff" ]; then
	rm -rf "$folder" "$folder.part"
	step ruff "installing ruff $version" \
		python3 -m pip install --only-binary :all: --no-deps --target "$folder.part" "ruff==$version"
	mv "$folder.part" "$folder"
fi
echo "$folder/bin/ruff"
