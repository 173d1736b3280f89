# A Debian 13 server as docs/install/machines.md prepares it, before pgvigil is installed.
FROM debian:trixie-slim
ENV LANG=C.UTF-8 DEBIAN_FRONTEND=noninteractive container=docker
# The slim image leaves out manual pages and starts no services; a server does neither.
RUN rm -f /etc/dpkg/dpkg.cfg.d/docker \
    && apt-get -o Acquire::Retries=3 update \
    && apt-get -o Acquire::Retries=3 install -y --no-install-recommends \
        systemd dbus man-db bash-completion zsh postgresql-17 etcd-client \
    && systemctl disable postgresql \
    && systemctl mask getty.target console-getty.service apt-daily.timer apt-daily-upgrade.timer man-db.timer \
        fstrim.timer e2scrub_all.timer e2scrub_reap.service systemd-binfmt.service systemd-sysctl.service \
        systemd-modules-load.service systemd-pstore.service systemd-random-seed.service systemd-remount-fs.service \
        proc-sys-fs-binfmt_misc.automount sys-kernel-config.mount sys-kernel-debug.mount sys-kernel-tracing.mount \
        sys-fs-fuse-connections.mount dev-hugepages.mount \
    && rm -rf /usr/sbin/policy-rc.d /var/lib/apt/lists/*
COPY boot /usr/local/sbin/
STOPSIGNAL SIGRTMIN+3
CMD ["/usr/local/sbin/boot"]
