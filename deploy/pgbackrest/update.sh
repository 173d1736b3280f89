#!/bin/sh
# update.sh SUITE: installs pgBackRest from another suite of Debian, such as testing. This can replace the C library, and
# with it PostgreSQL's collations, so it is only for the stage that bundle.sh copies from, and for tests.
# SNAPSHOT=1: the mirror has a snapshot of the suite, whose signed index has expired.
set -eu
suite=${1:?usage: update.sh SUITE}
options=
[ "${SNAPSHOT:-}" != 1 ] || options='[check-valid-until=no]'

apt-get update
# shellcheck disable=SC2016 # apt's own placeholder
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | head -n 1)
echo "deb $options ${mirror:-http://deb.debian.org/debian} $suite main" >/etc/apt/sources.list.d/pgbackrest.list
apt-get update --error-on=any || {
	echo "cannot read Debian's suite \"$suite\"; set PGBACKREST to a suite such as testing, not to a version" >&2
	exit 1
}
apt-get install -y -o Dpkg::Options::=--force-confold "pgbackrest/$suite"
rm -rf /etc/apt/sources.list.d/pgbackrest.list /var/lib/apt/lists/* /var/cache/apt/*
