"""External etcd, etcd outages, failsafe mode and pause."""
import json
import os
import signal
import tempfile
import time
from collections.abc import Sequence
from typing import Any

from lab.cluster import DATA, Cluster, Node, wait_for
from lab.docker import CommandFailed, docker, run
from lab.tls import CERTS, put_files
from scenarios import Config, Context

ETCD = r"(^|/)etcd --"
ETCD_DATA = f"{DATA}/etcd/data"
ACCEPT = "may have been replaced or restored"


def make_certs(ip: str) -> Any:
    """{name: PEM} of a CA and of a server at this address."""
    with tempfile.TemporaryDirectory() as folder:
        def openssl(*argv: str) -> None:
            run("openssl", *argv)
        ca, key = os.path.join(folder, "ca.pem"), os.path.join(folder, "ca.key")
        request = os.path.join(folder, "server.csr")
        openssl("req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", "-subj", "/CN=lab CA",
                "-keyout", key, "-out", ca)
        openssl("req", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=etcd", "-addext", f"subjectAltName=IP:{ip}",
                "-keyout", os.path.join(folder, "server.key"), "-out", request)
        openssl("x509", "-req", "-in", request, "-CA", ca, "-CAkey", key, "-CAcreateserial", "-days", "2",
                "-copy_extensions", "copy", "-out", os.path.join(folder, "server.pem"))
        files = {}
        for name in ("ca.pem", "server.pem", "server.key"):
            with open(os.path.join(folder, name), "rb") as f:
                files[name] = f.read()
        return files


class ExternalEtcd:
    """One etcd of its own with TLS and, once they are enabled, users."""

    def __init__(self, cluster: Cluster, quota: int, options: Sequence[str] = ()) -> None:
        self.cluster = cluster
        self.container = f"{cluster.name}-etcd"
        self.ip = f"{cluster.subnet}.50"
        self.url = f"https://{self.ip}:2379"
        self.files = make_certs(self.ip)
        self.login: list[str] = []
        docker("create", "--name", self.container, "--network", cluster.network, "--ip", self.ip,
               "--label", f"pgvigil={cluster.name}", "--entrypoint", "etcd", cluster.image,
               "--name=lab", "--data-dir=/tmp/etcd", f"--listen-client-urls={self.url}",
               f"--advertise-client-urls={self.url}", f"--cert-file={CERTS}/server.pem",
               f"--key-file={CERTS}/server.key", f"--quota-backend-bytes={quota}", "--log-level=warn",
               "--heartbeat-interval=50", "--election-timeout=500", *options)
        put_files(self.container, self.files)
        docker("start", self.container)
        wait_for("the external etcd", lambda: "true" in self.ctl("endpoint", "health", "-w", "json"), 30)

    def ctl(self, *argv: str, node: Node | None = None, timeout: float = 20) -> str:
        return docker("exec", self.container, "etcdctl", f"--endpoints={self.url}", f"--cacert={CERTS}/ca.pem",
                      *self.login, *argv, timeout=timeout)

    def protect(self) -> None:
        for argv in (("user", "add", "root:lab-root"), ("user", "grant-role", "root", "root"),
                     ("role", "add", "demo"),
                     ("role", "grant-permission", "demo", "readwrite", "--prefix=true", "/service/demo/"),
                     ("user", "add", "demo:lab-demo"), ("user", "grant-role", "demo", "demo"), ("auth", "enable")):
            self.ctl(*argv)
        self.login = ["--user=root:lab-root"]

    def fill(self) -> None:
        """Writes until etcd raises its NOSPACE alarm."""
        def full() -> bool:
            try:
                for _ in range(60):
                    docker("exec", self.container, "sh", "-c",
                           f"head -c 100000 /dev/zero | tr '\\0' x | etcdctl --endpoints={self.url} "
                           f"--cacert={CERTS}/ca.pem --user=root:lab-root put /junk")
            except CommandFailed as error:
                return "database space exceeded" in str(error)
            return False
        wait_for("etcd is full", full, 60)

    def set_password(self, password: str) -> None:
        docker("exec", self.container, "sh", "-c", f"echo {password} | etcdctl --endpoints={self.url} "
               f"--cacert={CERTS}/ca.pem --user=root:lab-root user passwd demo --interactive=false")


def up_external(context: Context, quota: int = 2 << 30,
                ttl: int = 3, options: Sequence[str] = ()) -> tuple[Cluster, ExternalEtcd]:
    def edit(node: Node, config: Config) -> None:
        del config["pgvigil"]["etcd"]
        config["etcd3"] = {"hosts": [f"{node.cluster.subnet}.50:2379"], "protocol": "https",
                           "cacert": f"{CERTS}/ca.pem", "username": "demo", "password": "lab-demo"}
    cluster = context.make(ttl=ttl, edit=edit)
    etcd = ExternalEtcd(cluster, quota, options)
    etcd.protect()
    for node in cluster.data:
        put_files(node.container, {"ca.pem": etcd.files["ca.pem"]})
    cluster.etcd = etcd.ctl  # type: ignore[method-assign]
    cluster.voters = []
    cluster.start(cluster.data)
    cluster.wait_leader(90)
    cluster.wait_sync(90)
    return cluster, etcd


def freeze_etcd(cluster: Cluster) -> float:
    for node in cluster.voters:
        node.signal(ETCD, signal.SIGSTOP)
    return time.monotonic()


def thaw_etcd(cluster: Cluster) -> None:
    for node in cluster.nodes:
        node.signal(ETCD, signal.SIGCONT)


def wait_failsafe(cluster: Cluster) -> None:
    """Until /failsafe names every data node with its address."""
    wanted = {n.name: f"http://{n.ip}:8008/patroni" for n in cluster.data}
    wait_for("/failsafe names all", lambda: json.loads(cluster.key("failsafe") or "{}") == wanted, 15, 0.2)


def pause(cluster: Cluster, on: bool = True) -> None:
    """Sets or ends the pause, and waits until it has come to effect on the leader's guard."""
    leader = cluster.wait_leader()
    status, _ = leader.rest("/config", "PATCH", {"pause": True if on else None})
    assert status == 200, status
    wait_for(f"the deadline is {'lifted' if on else 'back'}",
             lambda: bool(json.loads(cluster.key("pgvigil/release")).get("lifted")) == on, 20, 0.1)
    if on:
        wait_for("the guard logs it", lambda: "suspending the fencing deadline" in leader.logs(), 10, 0.2)


def theirs_etcd(cluster: Any, *argv: str) -> str:
    return docker("exec", cluster.etcds.names[0], "etcdctl", "--endpoints=http://127.0.0.1:2379", *argv, timeout=10)
