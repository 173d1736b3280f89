#!/bin/sh
# images.sh STAGE…: builds these stages of the Dockerfile as pgvigil/STAGE, where
# they are not what the Dockerfile says. Layers that did not change come from
# the engine's cache. PG=15, 16 or 18 in the environment: node-base with that PostgreSQL, as
# pgvigil/node-base:pg15. ETCD=3.6: node-base and etcd with that etcd, tagged etcd3.6
# (with both: pg15-etcd3.6). REFRESH=word: upgrades the base image's packages, reuses only layers that were built
# with the same word, and tags the image "release". PGBACKREST=testing: images with that suite's pgBackRest, tagged so.
set -eu
# shellcheck source=common.sh
. "$(dirname -- "$0")/common.sh"

# The builder that every engine since 2020 has.
export DOCKER_BUILDKIT=0

cd "$repo"

# Prints the Dockerfile without comments, reduced to $stage and the stages it depends on. The classic builder would
# otherwise build every earlier stage, and a change to one stage would make all images stale.
recipe() {
	awk -v wanted="$stage" -v refresh="${REFRESH:-}" '
		/^[ \t]*(#|$)/ { next }
		$1 == "FROM" { name[++n] = $4; uses[n] = $2 == "${ETCD_FROM}" ? "base" : $2 }
		$1 == "COPY" && $2 ~ /^--from=/ { uses[n] = uses[n] " " substr($2, 8) }
		{ text[n + 0] = text[n + 0] $0 "\n" }
		$1 == "FROM" && $4 == "base" && refresh != "" {
			text[n] = text[n] "RUN : " refresh " && apt-get update && DEBIAN_FRONTEND=noninteractive apt-get upgrade -y" \
				" && rm -rf /var/lib/apt/lists/* /var/cache/apt/*\n"
		}
		END {
			needed[wanted] = 1
			for (i = n; i > 0; i--)
				if (name[i] in needed)
					for (j = split(uses[i], used); j > 0; j--)
						needed[used[j]] = 1
			for (i = 0; i <= n; i++)
				if (name[i] in needed || (i == 0 && "etcd-build" in needed))
					printf "%s", text[i]
		}' Dockerfile tests/lab.Dockerfile
}

has_etcd() {
	recipe | grep -q ' AS etcd-build$'
}

has_pgbouncer() {
	recipe | grep -q ' AS pgbouncer$'
}

# Identifies an image that holds none of our sources.
checksum() {
	{
		recipe
		! recipe | grep -q '^ARG SNAPSHOT' || echo "snapshot=${PGVIGIL_SNAPSHOT:-}"
		! recipe | grep -q '^COPY commit ' || cat commit/*
		! has_etcd || cat "deploy/etcd/$etcd"/go.*
		! recipe | grep -q ' AS pgbackrest$' || cat deploy/pgbackrest/*.sh deploy/pgbackrest/bin/*
		! has_pgbouncer || cat deploy/pgbouncer/*.sh deploy/pgbouncer/*.patch deploy/pgbouncer/series deploy/pgbouncer/debian/*
	} | sha256sum | cut -c1-16
}

# Sets etcd_from. The host's Go is preferred: it has the user's module cache and proxy settings.
prepare_etcd() {
	etcd_from=base
	has_etcd || return 0
	folder=$(scripts/setup/etcd.sh --optional "$etcd")
	[ -n "$folder" ] || return 0
	etcd_from=pgvigil/etcd-programs:${folder##*/}
	docker image inspect "$etcd_from" >/dev/null 2>&1 ||
		scripts/setup/program_image.sh debian:trixie-slim "$etcd_from" '' "$folder"/*
}

build() {
	recipe | docker build -f - --target "$stage" -t "$image" --build-arg "ETCD_FROM=$etcd_from" --build-arg "ETCD=$etcd" \
		${pg:+--build-arg "PG=$pg"} ${suite:+--build-arg "PGBACKREST=$suite"} \
		${COMMIT_REQUIRED:+--build-arg "COMMIT_REQUIRED=$COMMIT_REQUIRED"} \
		${PGVIGIL_SNAPSHOT:+--build-arg "SNAPSHOT=$PGVIGIL_SNAPSHOT"} "$@" .
}

for stage; do
	pg=
	etcd=3.5
	[ "$stage" != node-base ] || [ "${PG:-17}" = 17 ] || pg=$PG
	case $stage in node-base | etcd) etcd=${ETCD:-3.5} ;; esac
	tag=${pg:+pg$pg}
	[ "$etcd" = 3.5 ] || tag=${tag:+$tag-}etcd$etcd
	suite=
	! recipe | grep -q ' AS pgbackrest$' || suite=${PGBACKREST:-}
	tag=${suite:-$tag}
	[ -z "${REFRESH:-}" ] || tag=release
	image=pgvigil/$stage${tag:+:$tag}
	# Debian's stable suites have none of these versions.
	case $pg in 16 | 18)
		PG=17 scripts/setup/images.sh node-base
		scripts/setup/postgres_image.sh "$pg" "$image" "$(echo "$image" | sed -E 's/pg[0-9]+-//; s/:pg[0-9]+$//')"
		continue
		;;
	19)
		scripts/setup/images.sh node-pg19
		docker tag pgvigil/node-pg19 "$image"
		continue
		;;
	esac
	case $stage in
	build | sidecar | controller | node)
		prepare_etcd
		scripts/setup/headers.sh --optional
		step "image-$stage" "building the image $image" build
		continue
		;;
	esac
	has=$(docker image inspect -f '{{index .Config.Labels "pgvigil.recipe"}}' "$image" 2>/dev/null || true)
	sum=$(checksum)
	[ "$has" != "$sum" ] || continue
	prepare_etcd
	step "image-$stage" "building the image $image" build --label "pgvigil.recipe=$sum"
done
