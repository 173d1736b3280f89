#!/bin/sh
# stage_image.sh STAGE BASE IMAGE PROGRAM…: builds a final stage of the Dockerfile on the image BASE, with these programs
# in place of those that the stage "build" would compile. WITHOUT_PGBOUNCER=1 leaves out our build of it, which takes a minute.
set -eu
# shellcheck source=common.sh
. "$(dirname -- "$0")/common.sh"

lines=$(sed -n "/^FROM .* AS $1\$/,/^\$/p" "$repo/Dockerfile" | sed '1d; s/--from=build //; s,/install/usr/local/,,g')
[ -n "$lines" ] || fail "the Dockerfile has no stage $1"
if [ -n "${WITHOUT_PGBOUNCER:-}" ]; then
	lines=$(echo "$lines" | sed '/--from=pgbouncer /d')
elif echo "$lines" | grep -q -e '--from=pgbouncer '; then
	"$repo/scripts/setup/images.sh" pgbouncer
	lines=$(echo "$lines" | sed 's,--from=pgbouncer ,--from=pgvigil/pgbouncer ,')
fi
base=$2 image=$3
shift 3
exec "$repo/scripts/setup/program_image.sh" "$base" "$image" "$lines" "$@"
