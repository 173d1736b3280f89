#!/bin/sh
# Installs Microsoft's emulator of Azure Storage into $PGVIGIL_CACHE, and prints the command of its blob service.
set -eu
# shellcheck source=common.sh
. "$(dirname -- "$0")/common.sh"

version=3.38.0
node=$("$repo/scripts/setup/conda.sh" nodejs=26)
folder=${PGVIGIL_CACHE:-$HOME/.cache/pgvigil}/azurite-$version
if [ ! -d "$folder" ]; then
	step azurite "installing Azurite $version" env "PATH=$node/bin:$PATH" \
		npm install --ignore-scripts --no-audit --no-fund --prefix "$folder.part" "azurite@$version"
	mv "$folder.part" "$folder"
fi
printf '%s\n' "$node/bin/node" "$folder/node_modules/.bin/azurite-blob"
