#!/bin/sh
# Installs the pinned version of ruff, which Debian does not package, and prints its path.
set -eu
version=0.17.8
folder=$("$(dirname -- "$0")/pip.sh" "ruff-$version" "ruff==$version")
echo "$folder/bin/ruff"
