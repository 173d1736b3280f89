#!/bin/sh
# pip.sh NAME REQUIREMENT…: installs packages from PyPI into $PGVIGIL_CACHE/NAME (in ~/.cache/pgvigil), and prints
# that folder.
set -eu
# shellcheck source=common.sh
. "$(dirname -- "$0")/common.sh"

name=$1
shift
folder=${PGVIGIL_CACHE:-$HOME/.cache/pgvigil}/$name

if [ ! -d "$folder" ]; then
	need_pip || fail "installing $name requires pip. Install python3-pip."
	mkdir -p "${folder%/*}"
	exec 9>"$folder.lock"
	flock 9
fi
# A concurrent run may have installed it while this one waited for the lock.
if [ ! -d "$folder" ]; then
	rm -rf "$folder.part"
	step "$name" "installing $name" python3 -m pip install --only-binary :all: --target "$folder.part" "$@"
	mv "$folder.part" "$folder"
fi
echo "$folder"
