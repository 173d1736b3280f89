"""What another container on a test cluster's network can reach, and what can be seen on that network."""
import http.client
import os
import pathlib
import signal
import socket
import ssl
import subprocess
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from typing import Any

from .cluster import IMAGE, Cluster, Node, wait_for
from .docker import docker, pid_of


class Neighbor:
    def __init__(self, cluster: Cluster) -> None:
        self.container = f"{cluster.name}-neighbor"
        docker("run", "-d", "--name", self.container, "--network", cluster.network, "--ip", f"{cluster.subnet}.99",
               "--label", f"pgvigil={cluster.name}", "--entrypoint", "sleep", IMAGE, "infinity")

    def call(self, function: Callable[..., Any], *arguments: Any) -> Any:
        """Calls the function in a thread whose sockets belong to the container."""
        with open(f"/proc/{pid_of(self.container)}/ns/net") as namespace, ThreadPoolExecutor(1) as thread:
            thread.submit(os.setns, namespace.fileno(), os.CLONE_NEWNET).result()
            return thread.submit(function, *arguments).result()


def open_ports(node: Node) -> set[int]:
    def is_open(port: int) -> bool:
        with socket.socket() as probe:
            probe.settimeout(2)
            return probe.connect_ex((node.ip, port)) == 0
    return set(filter(is_open, range(1, 65536)))


def unverified() -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context


def request(address: tuple[str, int], tls: ssl.SSLContext | None, method: str, path: str, body: str | None = None,
            **headers: str) -> tuple[int, str]:
    """(status, body). The status is 0 if the server ends the connection instead."""
    connection = (http.client.HTTPSConnection(*address, timeout=20, context=tls) if tls
                  else http.client.HTTPConnection(*address, timeout=20))
    try:
        connection.request(method, path, body, headers)
        reply = connection.getresponse()
        return reply.status, reply.read().decode(errors="replace")
    except (ConnectionError, ssl.SSLError, http.client.HTTPException) as error:
        return 0, repr(error)
    finally:
        connection.close()


@contextmanager
def capture(nodes: Sequence[Node], folder: pathlib.Path) -> Iterator[list[pathlib.Path]]:
    """Records each node's packets to and from other machines, in a file for each."""
    files = [folder / f"{node}.pcap" for node in nodes]
    for file in files:
        file.unlink(missing_ok=True)
    dumps = [subprocess.Popen(["nsenter", "-t", str(pid_of(node.container)), "-n", "tcpdump", "-i", "eth0",
                               "-Z", "root", "-B", "65536", "-U", "-w", str(file)], stderr=subprocess.PIPE, text=True)
             for node, file in zip(nodes, files, strict=True)]
    try:
        wait_for("the first packets", lambda: all(file.stat().st_size > 100 for file in files), 30, 0.2)
        yield files
    finally:
        for dump in dumps:
            dump.send_signal(signal.SIGINT)
        reports = [dump.communicate(timeout=30)[1] for dump in dumps]
    assert all("\n0 packets dropped by kernel" in report for report in reports), reports
