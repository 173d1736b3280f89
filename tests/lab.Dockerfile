# The development and test images. These stages build on those of the Dockerfile at the top:
# "scripts/setup/images.sh STAGE" reads both files.
#
#   demo, demo-base         what "make demo" builds in, and its node without our programs
#   check-packages, check   what "make check" needs
#   dev                     everything that lint and the other tests need
#   deb                     Debian's packaging tools
#   node-pgbackrest         node-base with the pgBackRest of the suite in PGBACKREST
#   node-pg19               node-base with PostgreSQL 19 from Debian's experimental suite, its commit library and a newer pgBackRest
#   registry                the registry into which the release is tested

# The demo's cluster is never upgraded, so it need not wait for etcd to be compiled.
FROM node-setup AS demo-base
RUN apt-get update \
    && apt-get install -y etcd-server etcd-client \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/*
USER postgres

# Debian's /usr/bin/etcd is the starting point of the upgrade tests.
FROM servers AS check-packages
RUN apt-get update \
    && apt-get install -y \
        gcc make musl-tools pkg-config libc6-dev ccache \
        libcurl4-openssl-dev libssl-dev libjansson-dev libpq-dev libwebsockets-dev libuv1-dev libyaml-dev \
        python3 python3-psycopg2 python3-yaml docker-cli \
        check mold git file util-linux busybox-static etcd-server etcd-client \
        python3-pytest python3-pytest-xdist python3-pytest-timeout \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/*
COPY --from=headers /unpacked/usr/include/postgresql/17 /usr/include/postgresql/17
# The tree is mounted and belongs to whoever checked it out.
RUN git config --system --add safe.directory '*'
ENV PGVIGIL_DEV=1
WORKDIR /src

FROM check-packages AS check
COPY --from=etcd-build /usr/local/bin/ /usr/local/bin/

# Static analysis; Patroni and the tools of its users, which must work unchanged; benchmarks and debugging.
FROM check AS dev
RUN apt-get update \
    && apt-get install -y -o Dpkg::Options::=--force-confold \
        clang clang-tidy clang-format libclang-rt-19-dev gdb shellcheck promtool systemd \
        patroni python3-requests python3-etcd python3-pg8000 python3-jsonschema haproxy check-patroni vip-manager2 \
        wrk valgrind strace tcpdump lsof jq xxd time \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/*

FROM runtime AS demo
RUN apt-get update \
    && apt-get install -y \
        gcc make musl-tools pkg-config libc6-dev ccache \
        libcurl4-openssl-dev libssl-dev libjansson-dev libpq-dev libwebsockets-dev libuv1-dev libyaml-dev \
        python3 python3-psycopg2 python3-yaml docker-cli \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/*
COPY --from=headers /unpacked/usr/include/postgresql/17 /usr/include/postgresql/17
ENV PGVIGIL_DEV=1
WORKDIR /src

FROM runtime AS deb
RUN apt-get update \
    && apt-get install -y debhelper python3 libcares2 libevent-2.1-7t64 \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/*
WORKDIR /build/pgvigil

FROM base AS registry
RUN apt-get update \
    && apt-get install -y docker-registry \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/* \
    && echo '{version: 0.1, storage: {filesystem: {rootdirectory: /registry}}}' >/etc/registry.yml
CMD ["docker-registry", "serve", "/etc/registry.yml"]

FROM node-base AS node-pgbackrest
ARG PGBACKREST
ARG SNAPSHOT=
USER root
COPY --from=pgbackrest /src/deploy/pgbackrest/update.sh /tmp/
RUN /tmp/update.sh "$PGBACKREST"
USER postgres

# SNAPSHOT=1: the mirror has a snapshot of the suites, whose signed indexes have expired.
FROM node-base AS pg19
ARG SNAPSHOT=
USER root
RUN apt-get update \
    && mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | head -n 1) \
    && for suite in unstable experimental; do echo "deb ${SNAPSHOT:+[check-valid-until=no]} $mirror $suite main"; done \
        >/etc/apt/sources.list.d/next.list \
    && apt-get update --error-on=any \
    && apt-get install -y -o Dpkg::Options::=--force-confold -t experimental postgresql-19 pgbackrest \
    && cd /tmp && apt-get download postgresql-server-dev-19/experimental && dpkg-deb -x ./*.deb /unpacked && rm ./*.deb \
    && rm -rf /etc/apt/sources.list.d/next.list /var/lib/apt/lists/* /var/cache/apt/*
ENV PATH=/usr/lib/postgresql/19/bin:$PATH
USER postgres

FROM check-packages AS commit-pg19
COPY --from=pg19 /unpacked/usr/include/postgresql/19/server 19
COPY commit commit
RUN make -f commit/library.mk BUILD=/tmp STANDARD=-std=gnu23 WERROR=1 FETCHED_HEADERS=19 /tmp/pgvigil_commit-19.so

FROM pg19 AS node-pg19
COPY --from=commit-pg19 /tmp/pgvigil_commit-19.so /usr/local/lib/pgvigil/
