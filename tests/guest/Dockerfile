# Adds Debian's hooking extensions and PostgreSQL's regression suite to a member's image. The cases guest-* build it on demand.
ARG NODE_IMAGE=pgvigil/node

FROM debian:trixie-slim AS packages
WORKDIR /packages
RUN apt-get update \
    && for name in credcheck cron pg-hint-plan pg-qualstats pg-stat-kcache pg-wait-sampling pgaudit pgextwlist \
        set-user show-plans timescaledb; do apt-get download "postgresql-17-$name" || exit; done \
    && for package in *.deb; do dpkg-deb -x "$package" /unpacked; done

FROM debian:trixie-slim AS suite
WORKDIR /source
RUN find /etc/apt -name '*.sources' -exec sed -i 's/^Types: deb$/& deb-src/' {} + \
    && find /etc/apt -name '*.list' -exec sed -i '/^deb /{p;s/^deb/deb-src/}' {} + \
    && apt-get update \
    && apt-get install -y --no-install-recommends bzip2 gcc libc6-dev libicu-dev libkrb5-dev libssl-dev \
    && apt-get source --download-only postgresql-17 \
    && apt-get download postgresql-server-dev-17 \
    && dpkg-deb -x ./*.deb / \
    && tar -xf ./*.orig.tar.* --strip-components=1 --wildcards '*/src/test/regress' '*/contrib/spi' \
    && for file in src/test/regress/regress.c contrib/spi/autoinc.c contrib/spi/refint.c; do \
        gcc -shared -fPIC -fwrapv -D_GNU_SOURCE -DREFINT_VERBOSE -I/usr/include/postgresql/17/server \
            -o "src/test/regress/$(basename "$file" .c).so" "$file" || exit; done

FROM ${NODE_IMAGE}
COPY --from=packages /unpacked/usr/ /usr/
COPY --from=suite /source/src/test/regress /regress
