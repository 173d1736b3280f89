# Applications on real PostgreSQL drivers, and Prometheus. tests/drivers/build builds it.
FROM debian:trixie-slim
ENV LANG=C.UTF-8 DEBIAN_FRONTEND=noninteractive
RUN mkdir -p /usr/share/man/man1 \
    && apt-get update \
    && apt-get install -y --no-install-recommends \
        openjdk-25-jdk-headless libpostgresql-jdbc-java libslf4j-java python3-psycopg-pool \
        php-cli php-pgsql ruby ruby-activerecord ruby-pg nodejs node-pg python3-asyncpg python3-sqlalchemy \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/*
# Unpacked, because its dependencies are for the web interface.
RUN apt-get update && cd /tmp && apt-get download prometheus && dpkg-deb -x prometheus_*.deb /prometheus \
    && rm -rf /var/lib/apt/lists/* prometheus_*.deb
WORKDIR /drivers
ENV CLASSPATH=.:HikariCP.jar:/usr/share/java/postgresql.jar:/usr/share/java/slf4j-api.jar:/usr/share/java/slf4j-nop.jar
COPY . .
RUN javac Hikari.java Reads.java Timeouts.java
