#!/bin/sh
# check.sh: fails if Debian's newest PgBouncer has a patch that is not listed in debian/reviewed. "make release" runs it.
set -eu
here=$(cd -- "$(dirname -- "$0")" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
# shellcheck source=apt.sh
. "$here/apt.sh"

debian_source --diff-only 1.24. || {
	echo "apt offers no source of PgBouncer 1.24, so its security patches cannot be compared; check apt's sources" >&2
	exit 1
}
/usr/lib/apt/apt-helper cat-file "$PWD"/pgbouncer_*.debian.tar.* | tar -x debian/patches
cd debian/patches
sed '/^#/d; s/ .*//' series | xargs sha256sum >"$work/offered"
if grep -vxFf "$here/debian/reviewed" "$work/offered" >&2; then
	echo "Debian's PgBouncer $revision has the new patches above; take them in as docs/internals/release.md describes" >&2
	exit 1
fi
