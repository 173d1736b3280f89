# Images of the test cluster, built without context by kubelab/images.py.
#
#   kube-base    Debian 13
#   kube-node    one machine: what kubelet, containerd and the control plane call; their own
#                programs are mounted from the cache
#   kube-pause   the sandbox of every pod
#   kube-client  the pod that writes while things are broken

FROM debian:trixie-slim AS kube-base
ENV LANG=C.UTF-8 DEBIAN_FRONTEND=noninteractive
RUN printf 'APT::Install-Recommends "false";\nAPT::Install-Suggests "false";\nAcquire::Retries "3";\n' \
        >/etc/apt/apt.conf.d/90pgvigil

FROM kube-base AS kube-node
RUN apt-get update \
    && apt-get install -y -o Dpkg::Options::=--force-confold \
        runc containernetworking-plugins iptables ipset nftables conntrack catatonit iproute2 \
        procps mount util-linux ca-certificates etcd-server etcd-client python3 \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/*
ENV PATH=/opt/kubernetes:/opt/containerd:/opt/helm:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
ENTRYPOINT ["catatonit", "--"]

FROM scratch AS kube-pause
COPY --from=kube-node /usr/bin/catatonit /pause
USER 65535:65535
ENTRYPOINT ["/pause", "-P"]

FROM kube-base AS kube-client
RUN apt-get update \
    && apt-get install -y python3 python3-psycopg2 postgresql-client-17 ca-certificates haproxy \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/*
USER 65532:65532
CMD ["sleep", "infinity"]
