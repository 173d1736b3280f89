"""Captures the pods' traffic on every node of our own cluster, and searches it."""
import base64
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

from lab.docker import docker

from . import layout, machine
from .cluster import wait_for

FILE = "/tmp/capture"


def spellings(secret: str) -> list[str]:
    """Itself, and the part of its base64 that is the same whatever precedes and follows it, for each alignment."""
    return [secret, *(base64.b64encode(secret.encode()[skip:]).decode()[:-4] for skip in range(3))]


@contextmanager
def captured() -> Iterator[None]:
    program = (Path(machine.HERE) / "node/capture.py").read_text()
    for node in layout.WORKERS:
        machine.node_exec(node, "rm", "-f", FILE, f"{FILE}.stop", f"{FILE}.dropped")
        docker("exec", "-d", machine.container(node), "python3", "-c", program, layout.PODS, FILE)
        wait_for(f"the capture on {node}", lambda n=node: machine.node_exec(n, "ls", FILE), 30)
    try:
        yield
    finally:
        for node in layout.WORKERS:
            machine.node_exec(node, "touch", f"{FILE}.stop")
    for node in layout.WORKERS:
        dropped = wait_for(f"the end of the capture on {node}",
                           lambda n=node: machine.node_exec(n, "cat", f"{FILE}.dropped"), 30)
        assert dropped == "0", f"the capture on {node} has missed {dropped} packets"


def found(secrets: Mapping[str, str]) -> set[str]:
    """The names of those that are in the last capture."""
    search = f"grep -aqFf - {FILE}; echo $?"
    statuses = {(name, docker("exec", "-i", machine.container(node), "sh", "-c", search,
                              stdin="\n".join(spellings(secret))))
                for name, secret in secrets.items() for node in layout.WORKERS}
    assert {status for _, status in statuses} <= {"0", "1"}, statuses
    return {name for name, status in statuses if status == "0"}
