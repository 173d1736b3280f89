# pgvigil's images. The stages, in the order in which they are built:
#
#   base        Debian 13 and what all images agree on
#   etcd-build  etcd, etcdctl and etcdutl in the version that deploy/etcd pins (3.5; ETCD=3.6)
#   postgres    PostgreSQL 17, nothing of ours
#   etcd        etcd and etcdctl, nothing of ours
#   runtime     the shared libraries of our programs
#   pgbackrest  Debian's pgBackRest as a directory that runs in any image
#   pgbouncer   Debian's PgBouncer, unpacked
#   tools       runtime, that directory and PgBouncer
#   servers     runtime, PostgreSQL (17; PG=15: Debian 12's), pgBackRest and PgBouncer, installed once for what follows
#   node-setup  servers, and the directories and command of a node
#   node-base   one node of the tests without our programs: node-setup and the pinned etcd
#   demo-base   the same with Debian's etcd, for `make demo`
#   check-packages, check   servers, gcc and pytest; and the pinned etcd: what `make check` needs instead of dev
#   dev         check, and everything that lint and the other tests need; `make` runs itself in it
#   demo        gcc, Python and the Docker client: what `make demo` needs instead of dev
#   deb         runtime and Debian's packaging tools, for `make deb`
#   build       compiles the tree
#   sidecar     our programs and their libraries; no PostgreSQL
#   node        node-base and our programs
#   controller  the controller and its libraries
#
# Plain Dockerfile syntax throughout: an engine of 2020 without BuildKit builds
# it. Such an engine builds all stages before the wanted one, hence the order:
# the sources come in last, after everything that only changes with a package list.
# scripts/setup/images.sh builds only the stages that the wanted one depends on.

# scripts/setup/images.sh passes an image that already holds etcd when the host has built it.
ARG ETCD_FROM=base

FROM debian:trixie-slim AS base
ENV LANG=C.UTF-8 DEBIAN_FRONTEND=noninteractive
RUN printf 'APT::Install-Recommends "false";\nAPT::Install-Suggests "false";\nAcquire::Retries "3";\n' \
        >/etc/apt/apt.conf.d/90pgvigil \
    && groupadd --system --gid 999 postgres \
    && useradd --system --uid 999 --gid 999 --home-dir /var/lib/postgresql --shell /bin/bash postgres \
    && mkdir -p /etc/postgresql-common \
    && echo 'create_main_cluster = false' >/etc/postgresql-common/createcluster.conf

# Debian's etcd 3.5.16 leaves promoted learners marked as learners on disk, which breaks an upgrade to 3.6.
FROM ${ETCD_FROM} AS etcd-build
ARG ETCD=3.5
COPY deploy/etcd /src/deploy/etcd
COPY scripts/setup/common.sh scripts/setup/etcd.sh /src/scripts/setup/
RUN [ -x /usr/local/bin/etcd ] || { \
        apt-get update \
        && apt-get install -y golang-go ca-certificates \
        && folder=$(/src/scripts/setup/etcd.sh "$ETCD") \
        && mv "$folder"/* /usr/local/bin/ \
        && rm -rf /root/go /root/.cache /var/lib/apt/lists/*; \
    }

FROM base AS postgres
RUN apt-get update \
    && apt-get install -y -o Dpkg::Options::=--force-confold postgresql-17 ca-certificates tzdata \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/* \
    && install -d -o postgres -g postgres -m 0700 /var/lib/postgresql/data
ENV PATH=/usr/lib/postgresql/17/bin:$PATH PGDATA=/var/lib/postgresql/data/pgdata
USER postgres
WORKDIR /var/lib/postgresql
EXPOSE 5432
# As in the official image: a fast shutdown.
STOPSIGNAL SIGINT
CMD ["postgres"]

FROM base AS etcd
RUN apt-get update \
    && apt-get install -y ca-certificates \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/* \
    && install -d -o postgres -g postgres -m 0700 /var/lib/etcd
COPY --from=etcd-build /usr/local/bin/ /usr/local/bin/
# Configurations may name the path that Debian uses (pgvigil.etcd.bin).
RUN ln -s /usr/local/bin/etcd* /usr/bin/
USER postgres
EXPOSE 2379 2380
CMD ["etcd", "--data-dir", "/var/lib/etcd/data"]

FROM base AS runtime
RUN apt-get update \
    && apt-get install -y \
        libuv1t64 libcurl4t64 libwebsockets19t64 libwebsockets-evlib-uv libjansson4 libpq5 libyaml-0-2 \
        libssl3t64 ca-certificates tzdata \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/*

# A stage of its own, because the package depends on Perl.
FROM base AS pgbackrest
RUN apt-get update \
    && apt-get install -y -o Dpkg::Options::=--force-confold pgbackrest ca-certificates \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/*
COPY deploy/pgbackrest /src/deploy/pgbackrest
RUN /src/deploy/pgbackrest/bundle.sh /opt/pgbackrest

# Not installed, because this package depends on Perl too.
FROM base AS pgbouncer
RUN apt-get update \
    && cd /tmp && apt-get download pgbouncer && dpkg-deb -x pgbouncer_*.deb /unpacked \
    && rm -rf /var/lib/apt/lists/*

FROM runtime AS tools
COPY --from=pgbackrest /opt/pgbackrest /opt/pgbackrest
ENV PATH=$PATH:/opt/pgbackrest/bin
RUN apt-get update \
    && apt-get install -y libcares2 libevent-2.1-7t64 libpam0g libsystemd0 \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/*
COPY --from=pgbouncer /unpacked/usr/sbin/pgbouncer /usr/sbin/
COPY --from=pgbouncer /unpacked/usr/share/doc/pgbouncer/copyright /usr/share/doc/pgbouncer/
RUN pgbouncer --version

FROM runtime AS servers
ARG PG=17
# Another one than Debian 13's is Debian 12's: its packages and the libraries of theirs that Debian 13 lacks.
RUN for list in /etc/apt/sources.list /etc/apt/sources.list.d/debian.sources; do \
        [ "$PG" = 17 ] || [ ! -s "$list" ] || sed s/trixie/bookworm/g "$list" >"/etc/apt/sources.list.d/debian12.${list##*.}"; \
    done \
    && apt-get update \
    && apt-get install -y -o Dpkg::Options::=--force-confold \
        "postgresql-$PG" pgbackrest pgbouncer \
        openssl procps psmisc iproute2 iputils-ping nftables curl \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/*
ENV PATH=/usr/lib/postgresql/$PG/bin:$PATH

FROM servers AS node-setup
RUN install -d -o postgres -g postgres -m 0755 /etc/pgvigil /run/pgvigil \
    && install -d -o postgres -g postgres -m 0700 /var/lib/pgvigil
WORKDIR /var/lib/pgvigil
EXPOSE 5432 8008 2379 2380
STOPSIGNAL SIGTERM
ENTRYPOINT ["pgvigil-guard", "--supervise", "--"]
CMD ["pgvigil-sidecar", "/etc/pgvigil/pgvigil.yml"]

FROM node-setup AS node-base
COPY --from=etcd-build /usr/local/bin/ /usr/local/bin/
RUN ln -s /usr/local/bin/etcd* /usr/bin/
USER postgres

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
        check git file util-linux busybox-static etcd-server etcd-client \
        python3-pytest python3-pytest-xdist python3-pytest-timeout \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/*
# The tree is mounted and belongs to whoever checked it out.
RUN git config --system --add safe.directory '*'
ENV PGVIGIL_DEV=1
WORKDIR /src

FROM check-packages AS check
COPY --from=etcd-build /usr/local/bin/ /usr/local/bin/

# Static analysis; Patroni and the tools of its users, which must work unchanged; benchmarks and debugging.
# pip fetches ruff if the host could not (scripts/setup/ruff.sh).
FROM check AS dev
RUN apt-get update \
    && apt-get install -y -o Dpkg::Options::=--force-confold \
        clang clang-tidy clang-format libclang-rt-19-dev gdb shellcheck mypy python3-pip promtool systemd \
        patroni python3-requests python3-etcd haproxy check-patroni vip-manager2 \
        wrk valgrind strace tcpdump lsof jq xxd time \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/*

FROM runtime AS demo
RUN apt-get update \
    && apt-get install -y \
        gcc make musl-tools pkg-config libc6-dev ccache \
        libcurl4-openssl-dev libssl-dev libjansson-dev libpq-dev libwebsockets-dev libuv1-dev libyaml-dev \
        python3 python3-psycopg2 python3-yaml docker-cli \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/*
ENV PGVIGIL_DEV=1
WORKDIR /src

FROM runtime AS deb
RUN apt-get update \
    && apt-get install -y debhelper python3 \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/*
WORKDIR /build/pgvigil

FROM demo AS build
COPY . /src
RUN make -j"$(nproc)" all && make install DESTDIR=/install PREFIX=/usr/local

FROM tools AS sidecar
COPY --from=build /install/usr/local/bin/pgvigil-guard /install/usr/local/bin/pgvigil-sidecar \
     /install/usr/local/bin/pgvigilctl /install/usr/local/bin/pgvigil-backup \
     /install/usr/local/bin/pgvigil-restore /install/usr/local/bin/pgvigil-pooler /usr/local/bin/
USER postgres
EXPOSE 8008
ENTRYPOINT ["pgvigil-sidecar"]
CMD ["/etc/pgvigil/pgvigil.yml"]

FROM node-base AS node
COPY --from=build /install/usr/local/bin/ /usr/local/bin/

FROM runtime AS controller
COPY --from=build /install/usr/local/bin/pgvigil-controller /usr/local/bin/
USER postgres
EXPOSE 8008
ENTRYPOINT ["pgvigil-controller"]
