#!/bin/sh
# Ensures that the engine has the image debian:trixie-slim, which every stage of
# the Dockerfile starts from: pulled where a registry answers, else made here from
# Debian's packages by mmdebstrap or debootstrap.
set -eu
# shellcheck source=common.sh
. "$(dirname -- "$0")/common.sh"

image=debian:trixie-slim
mirror=${PGVIGIL_DEBIAN_MIRROR:-http://deb.debian.org/debian}

docker image inspect "$image" >/dev/null 2>&1 && exit 0

# 20 s to the registry's first word; a pull under way may take longer. Where
# there is no registry the engine says so at once or not at all.
pull() {
	timeout 20 docker pull -q hello-world || return 1
	timeout 300 docker pull "$image"
}

say "pulling $image"
if pull >"$logs/pull.log" 2>&1; then
	exit 0
fi
say "could not pull $image; building it from Debian packages"

[ "$(id -u)" = 0 ] || fail "building $image from packages requires root. Run this as root, or load the image with docker load."

keyring=/usr/share/keyrings/debian-archive-keyring.gpg
root=$(mktemp -d /var/tmp/pgvigil-base.XXXXXX)
trap 'rm -rf --one-file-system "$root"' EXIT INT TERM

# need PROGRAM: installs the package of that name, and Debian's keys.
need() {
	command -v "$1" >/dev/null && [ -e "$keyring" ] && return
	command -v apt-get >/dev/null &&
		step "$1-install" "installing $1" "$repo/scripts/setup/apt.sh" "$1" debian-archive-keyring
}

# Several times faster, since it lets apt resolve and download the packages.
with_mmdebstrap() {
	need mmdebstrap && step mmdebstrap "running mmdebstrap for Debian 13 from $mirror" \
		mmdebstrap --variant=minbase --keyring="$keyring" --dpkgopt=force-unsafe-io --aptopt='Acquire::Retries "3"' \
		trixie "$root" "$mirror"
}

with_debootstrap() {
	need debootstrap || fail "debootstrap is missing; install it, or load $image with docker load"
	# An older debootstrap does not know the name; all of Debian's releases since 2005 are made by the same script.
	script=
	[ -e /usr/share/debootstrap/scripts/trixie ] || script=/usr/share/debootstrap/scripts/sid
	rm -rf --one-file-system "$root"
	# shellcheck disable=SC2086 # $script is one word or none
	step debootstrap "running debootstrap for Debian 13 from $mirror" \
		debootstrap --variant=minbase --keyring="$keyring" trixie "$root" "$mirror" $script
}

with_mmdebstrap || with_debootstrap
chmod 755 "$root"

# As in the official image: dpkg does not sync each file, and apt fetches no translations.
echo force-unsafe-io >"$root/etc/dpkg/dpkg.cfg.d/docker-apt-speedup"
echo 'Acquire::Languages "none";' >"$root/etc/apt/apt.conf.d/docker-no-languages"

# What makes it slim: no package lists, archives, manuals and translations, and
# none to come.
cat >"$root/etc/dpkg/dpkg.cfg.d/docker" <<'EOF'
path-exclude /usr/share/doc/*
path-include /usr/share/doc/*/copyright
path-exclude /usr/share/groff/*
path-exclude /usr/share/info/*
path-exclude /usr/share/linda/*
path-exclude /usr/share/lintian/*
path-exclude /usr/share/locale/*
path-exclude /usr/share/man/*
EOF
printf '#!/bin/sh\nexit 101\n' >"$root/usr/sbin/policy-rc.d"
chmod 755 "$root/usr/sbin/policy-rc.d"
cat >"$root/etc/apt/sources.list" <<EOF
deb $mirror trixie main
deb $mirror trixie-updates main
deb ${mirror%/debian}/debian-security trixie-security main
EOF
rm -rf "$root"/var/lib/apt/lists/* "$root"/var/cache/apt/archives/*.deb "$root"/var/cache/apt/*.bin \
	"$root"/var/cache/debconf/*-old "$root"/var/log/*.log "$root"/var/log/apt \
	"$root"/usr/share/doc/* "$root"/usr/share/man/* "$root"/usr/share/info/* "$root"/usr/share/locale/* \
	"$root"/etc/resolv.conf "$root"/etc/hostname "$root"/etc/machine-id

import() {
	tar --numeric-owner --xattrs -C "$root" -c . | docker import --change 'CMD ["bash"]' - "$image"
}
step import "importing $image" import
