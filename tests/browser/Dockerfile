# Headless Chromium and its WebDriver server, for the status page's cases. They build this image on demand.
FROM debian:trixie-slim
RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
        chromium chromium-driver fonts-inter fonts-dejavu-mono \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/*
