# Creates file systems on loop devices for the power-loss cases. They build this image on demand.
FROM debian:trixie-slim
RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends e2fsprogs mount xfsprogs \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/*
