# pgvigil's images. Build one with "docker build --target STAGE .", or the chart's with "make images".
#
#   sidecar     our programs, pgBackRest (PGBACKREST=testing: a newer one), PgBouncer and postgres_exporter; no PostgreSQL
#   controller  the controller
#   etcd        etcd, etcdctl and etcdutl in the version that deploy/etcd pins (3.5; ETCD=3.6)
#   postgres    Debian's PostgreSQL 17, nothing of ours
#   node        a whole member in one container: PostgreSQL (17; PG=15: Debian 12's), etcd and our programs
#
# The other stages are their parts. tests/lab.Dockerfile continues this file with the development and test images.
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

# As in the official image: LANG, translations, Debian's wrappers first in PATH, and neither CA certificates nor the
# older names of time zones.
FROM base AS postgres
RUN echo 'path-include /usr/share/locale/*' >/etc/dpkg/dpkg.cfg.d/translations \
    && apt-get update \
    && apt-get install -y -o Dpkg::Options::=--force-confold postgresql-17 locales tzdata \
    && echo 'en_US.UTF-8 UTF-8' >>/etc/locale.gen && locale-gen \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/* \
    && install -d -o postgres -g postgres -m 0700 /var/lib/postgresql/data
ENV LANG=en_US.utf8 PATH=$PATH:/usr/lib/postgresql/17/bin PGDATA=/var/lib/postgresql/data/pgdata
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
# A newer one is not the default, because a suite such as testing serves only its current version.
ARG PGBACKREST=
ARG SNAPSHOT=
RUN [ -z "$PGBACKREST" ] || /src/deploy/pgbackrest/update.sh "$PGBACKREST"
RUN /src/deploy/pgbackrest/bundle.sh /opt/pgbackrest
RUN mkdir /records && for package in $(ls /opt/pgbackrest/licenses) pgbackrest; do dpkg --status "$package" >"/records/$package"; done

# Debian's build lacks the fixes in deploy/pgbouncer. The record for scanners names the revision whose patches ours has.
FROM base AS pgbouncer
COPY deploy/pgbouncer /src/deploy/pgbouncer
RUN /src/deploy/pgbouncer/build.sh /unpacked/usr/sbin/pgbouncer && rm -rf /var/lib/apt/lists/* /var/cache/apt/* \
    && install -D -m 0644 /src/deploy/pgbouncer/COPYRIGHT /unpacked/usr/share/doc/pgbouncer/copyright \
    && echo "Architecture: $(dpkg --print-architecture)" | cat /src/deploy/pgbouncer/debian/status - >/unpacked/status

# Not installed, because the package adds a user and a service.
FROM base AS exporter
RUN apt-get update \
    && cd /tmp && apt-get download prometheus-postgres-exporter && dpkg-deb -x ./*.deb /unpacked \
    && dpkg-deb --field ./*.deb >/unpacked/status \
    && rm -rf /var/lib/apt/lists/*

FROM runtime AS tools
COPY --from=pgbackrest /opt/pgbackrest /opt/pgbackrest
ENV PATH=$PATH:/opt/pgbackrest/bin
RUN apt-get update \
    && apt-get install -y libcares2 libevent-2.1-7t64 libpam0g libsystemd0 \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/*
COPY --from=pgbouncer /unpacked/usr/sbin/pgbouncer /usr/local/lib/pgvigil/
COPY --from=pgbouncer /unpacked/usr/share/doc/pgbouncer/copyright /usr/share/doc/pgbouncer/
RUN ln -s /usr/local/lib/pgvigil/pgbouncer /usr/sbin/ && pgbouncer --version
# Scanners find programs that dpkg did not install by these records, as in distroless images.
COPY --from=pgbouncer /unpacked/status /var/lib/dpkg/status.d/pgbouncer
COPY --from=pgbackrest /records/ /var/lib/dpkg/status.d/
COPY --from=exporter /unpacked/status /var/lib/dpkg/status.d/prometheus-postgres-exporter
COPY --from=exporter /unpacked/usr/bin/prometheus-postgres-exporter /usr/bin/
COPY --from=exporter /unpacked/usr/share/doc/prometheus-postgres-exporter/copyright /usr/share/doc/prometheus-postgres-exporter/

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
# Clients send time zones such as Asia/Calcutta, and dumps name en_US.UTF-8. HAProxy is compose.yaml's direct route.
RUN apt-get update \
    && apt-get install -y locales tzdata-legacy haproxy \
    && echo 'en_US.UTF-8 UTF-8' >>/etc/locale.gen && locale-gen \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/*
RUN install -d -o postgres -g postgres -m 0755 /etc/pgvigil /run/pgvigil \
    && install -d -o postgres -g postgres -m 0700 /var/lib/pgvigil
# A container cannot raise the sidecar and etcd above PostgreSQL, so that is lowered.
ENV PGVIGIL_WORKLOAD_NICE=10
WORKDIR /var/lib/pgvigil
EXPOSE 5432 8008 2379 2380
STOPSIGNAL SIGTERM
ENTRYPOINT ["pgvigil-guard", "--supervise", "--"]
CMD ["pgvigil-sidecar", "/etc/pgvigil/pgvigil.yml"]

FROM node-setup AS node-base
COPY --from=etcd-build /usr/local/bin/ /usr/local/bin/
RUN ln -s /usr/local/bin/etcd* /usr/bin/
USER postgres

# Not installed, because the package depends on clang and LLVM.
FROM base AS headers
RUN apt-get update \
    && cd /tmp && apt-get download postgresql-server-dev-17 && dpkg-deb -x ./*.deb /unpacked \
    && rm -rf /var/lib/apt/lists/* ./*.deb

FROM runtime AS build
RUN apt-get update \
    && apt-get install -y \
        gcc make musl-tools pkg-config libc6-dev \
        libcurl4-openssl-dev libssl-dev libjansson-dev libpq-dev libwebsockets-dev libuv1-dev libyaml-dev \
        python3-pip \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/*
COPY --from=headers /unpacked/usr/include/postgresql/17 /usr/include/postgresql/17
WORKDIR /src
COPY . /src
# The versions of PostgreSQL for which the build fails without the commit library.
ARG COMMIT_REQUIRED=
RUN scripts/setup/headers.sh --optional && make -j"$(nproc)" all && make install-programs DESTDIR=/install PREFIX=/usr/local

FROM tools AS sidecar
COPY --from=build /install/usr/local/bin/pgvigil-guard /install/usr/local/bin/pgvigil-sidecar \
     /install/usr/local/bin/pgvigilctl /install/usr/local/bin/pgvigil-backup \
     /install/usr/local/bin/pgvigil-restore /install/usr/local/bin/pgvigil-pooler \
     /install/usr/local/bin/pgvigil-upgrade /usr/local/bin/
COPY --from=build /install/usr/local/lib/pgvigil/ /usr/local/lib/pgvigil/
ENV PGVIGIL_WORKLOAD_NICE=10
USER postgres
EXPOSE 8008
ENTRYPOINT ["pgvigil-sidecar"]
CMD ["/etc/pgvigil/pgvigil.yml"]

FROM node-base AS node
COPY --from=pgbouncer /unpacked/usr/sbin/pgbouncer /usr/local/lib/pgvigil/
COPY --from=build /install/usr/local/bin/ /usr/local/bin/
COPY --from=build /install/usr/local/lib/pgvigil/ /usr/local/lib/pgvigil/

FROM runtime AS controller
COPY --from=build /install/usr/local/bin/pgvigil-controller /usr/local/bin/
USER postgres
EXPOSE 8008
ENTRYPOINT ["pgvigil-controller"]
