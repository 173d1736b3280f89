# The dev image, and what compiles our programs for the other architecture and starts them there:
# Debian's cross compiler, the libraries of that architecture, an emulator of its processor. The headers of
# libwebsockets are there for one architecture at a time.
FROM pgvigil/dev
RUN dpkg --add-architecture arm64 \
    && apt-get update \
    && apt-get install -y \
        gcc-aarch64-linux-gnu libc6-dev:arm64 musl-dev:arm64 qemu-user-static check:arm64 \
        libcurl4-openssl-dev:arm64 libssl-dev:arm64 libjansson-dev:arm64 libpq-dev:arm64 \
        libwebsockets-dev:amd64- libwebsockets-dev:arm64 libwebsockets-evlib-uv:arm64 libuv1-dev:arm64 libyaml-dev:arm64 \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/*
