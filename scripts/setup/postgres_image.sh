#!/bin/sh
# postgres_image.sh MAJOR[.MINOR] IMAGE [BASE]: builds IMAGE with conda-forge's PostgreSQL in /usr/lib/postgresql/MAJOR.
# With BASE it is added to that image, first in PATH. Without, IMAGE stands in for the official postgres image.
set -eu
# shellcheck source=common.sh
. "$(dirname -- "$0")/common.sh"

export DOCKER_BUILDKIT=0
major=${1%%.*}
image=$2
base=${3:-debian:trixie-slim}
target=/usr/lib/postgresql/$major
prefix=$("$repo/scripts/setup/conda.sh" "postgresql=$1")

# The programs find their libraries by relative paths, but the time zones by the path of the prefix.
recipe="FROM $base
USER root
RUN rm -rf $target
COPY . $target
RUN mkdir -p '${prefix%/*}' && ln -s $target '$prefix' && chmod -R a+rX $target \\
    && dir='$prefix' && while dir=\${dir%/*} && [ -n \"\$dir\" ]; do chmod a+x \"\$dir\"; done"
if [ $# -gt 2 ]; then
	recipe="$recipe
ENV PATH=$target/bin:\$PATH
USER postgres"
else
	recipe="$recipe
RUN groupadd -r -g 999 postgres && useradd -r -u 999 -g 999 -d /var/lib/postgresql postgres \\
    && install -d -o postgres -g postgres -m 1777 /var/lib/postgresql /var/run/postgresql
ENV LANG=C.UTF-8 PG_MAJOR=$major PATH=\$PATH:$target/bin"
	if [ "$major" -ge 18 ]; then
		# The link is that of the official 18.0 images.
		recipe="$recipe
RUN ln -s . /var/lib/postgresql/data
ENV PGDATA=/var/lib/postgresql/$major/docker
VOLUME /var/lib/postgresql"
	else
		recipe="$recipe
RUN install -d -o postgres -g postgres -m 1777 /var/lib/postgresql/data
ENV PGDATA=/var/lib/postgresql/data
VOLUME /var/lib/postgresql/data"
	fi
	# The official build has this as its default socket directory.
	recipe="$recipe
ENV PGHOST=/var/run/postgresql"
fi

sum=$({
	echo "$recipe"
	ls "$prefix/conda-meta"
	docker image inspect -f '{{.Id}}' "$base"
} | sha256sum | cut -c1-16)
has=$(docker image inspect -f '{{index .Config.Labels "pgvigil.recipe"}}' "$image" 2>/dev/null || true)
[ "$has" != "$sum" ] || exit 0

build() {
	printf '%s\n' "$recipe" | docker build -f - -t "$image" --label "pgvigil.recipe=$sum" "$prefix"
}
step "image-$(echo "$image" | tr /: --)" "building the image $image" build
