# Debezium's embedded engine. tests/debezium/build builds it.
FROM debian:trixie-slim
RUN mkdir -p /usr/share/man/man1 \
    && apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends openjdk-25-jdk-headless \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/*
WORKDIR /consumer
ENV CLASSPATH=.:lib/*
COPY . .
RUN javac Consumer.java
CMD ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "Consumer"]
