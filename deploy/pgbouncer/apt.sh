# shellcheck shell=sh
# Sourced in an empty working directory.

# debian_source OPTION PREFIX: runs "apt-get source" for Debian 13's newest PgBouncer whose version has that prefix.
# It leaves the machine's lists alone.
debian_source() {
	mkdir -p sources lists/partial cache
	for list in /etc/apt/sources.list /etc/apt/sources.list.d/*; do
		[ ! -f "$list" ] || sed -E 's/^deb /deb-src /; s/^Types:.*/Types: deb-src/; s/ bookworm/ trixie/g' "$list" >"sources/${list##*/}"
	done
	option=$1 prefix=$2
	set -- -o Dir::Etc::SourceList=/dev/null -o "Dir::Etc::SourceParts=$PWD/sources" -o "Dir::State::Lists=$PWD/lists" \
		-o "Dir::Cache=$PWD/cache"
	# Other repositories may have no sources, or another release.
	apt-get "$@" update || true
	revision=$(apt-cache "$@" showsrc pgbouncer | sed -n "/^Version: .*pgdg/d; s/^Version: \\($prefix\\)/\\1/p" | sort -V | tail -n 1)
	[ -n "$revision" ] && apt-get "$@" source "$option" "pgbouncer=$revision"
}
