#!/bin/sh
# headers.sh [--optional]: fetches the server headers of PostgreSQL 16 and 18, which Debian 13 lacks, into build-headers/.
# make then builds the commit library for those versions too. Requires Python 3 with pip.
#
#   --optional   report a failure, and succeed
set -eu
# shellcheck source=common.sh
. "$(dirname -- "$0")/common.sh"

folder=$repo/build-headers
[ ! -d "$folder/16" ] || [ ! -d "$folder/18" ] || exit 0

fetch() {
	client=$("$repo/scripts/setup/pip.sh" py-rattler-0.30.2 py-rattler==0.30.2) && mkdir -p "$folder" &&
		step headers "fetching the headers of PostgreSQL 16 and 18" \
			flock "$folder" env PYTHONPATH="$client" python3 "$repo/scripts/setup/conda_headers.py" "$folder"
}

fetch && exit 0
[ "${1:-}" = --optional ] || fail "cannot fetch the headers of PostgreSQL 16 and 18 from conda-forge; correct the error above."
say "continuing without the headers of PostgreSQL 16 and 18, and so without the commit library for those versions"
