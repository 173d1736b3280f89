"""Disks that hang, and processes that outlive SIGKILL."""
import contextlib
import os
import subprocess
import tempfile
from collections.abc import Iterator
from typing import Any

VOLUME = "/var/lib/pgvigil/pg"
WAL = f"{VOLUME}/data/pg_wal"


def _run(*argv: str) -> str:
    return subprocess.run(argv, check=True, capture_output=True, text=True, timeout=120).stdout


def install(nodes: list[Any]) -> None:
    """Preloads hang.c into every program of these containers, from their next start."""
    with tempfile.TemporaryDirectory() as folder:
        library, preload = f"{folder}/hang.so", f"{folder}/ld.so.preload"
        _run("cc", "-std=gnu23", "-shared", "-fPIC", "-D_GNU_SOURCE", "-o", library,
             f"{os.path.dirname(__file__)}/hang.c")
        with open(preload, "w") as file:
            file.write("/usr/local/lib/hang.so\n")
        for node in nodes:
            _run("docker", "cp", library, f"{node.container}:/usr/local/lib/")
            _run("docker", "cp", preload, f"{node.container}:/etc/")


def hang(node: Any, sidecar: bool = False, writes: bool = False, ms: int = 0, directory: str = VOLUME) -> None:
    """fsync and fdatasync of PostgreSQL hang below `directory`, or take `ms`. etcd's directory is elsewhere."""
    words = f"{'all' if sidecar else 'postgres'} {'write' if writes else 'sync'} {ms} {directory}"
    node.exec("sh", "-c", f"grep hang.so /proc/self/maps && echo {words} >/tmp/hang.new && mv /tmp/hang.new /tmp/hang")


def end_stall(node: Any) -> None:
    node.exec("rm", "-f", "/tmp/hang")


@contextlib.contextmanager
def slow_etcd(node: Any, ms: int) -> Iterator[None]:
    """Each flush of the node's etcd takes `ms`. Go makes its own system calls, so hang.c cannot do this."""
    pid, = node.pids(r"^\S*etcd ")
    calls = "fsync,fdatasync"
    with subprocess.Popen(["strace", "-fqq", "-o", "/dev/null", "-p", str(pid), "-e", f"trace={calls}",
                           "-e", f"inject={calls}:delay_enter={ms}ms"]) as tracer:
        try:
            yield
            assert tracer.poll() is None, f"strace or the etcd of {node} has exited"
        finally:
            tracer.terminate()


class Freezer:
    """The cgroup v1 freezer below a node's own cgroup. Like a process that waits for a disk, a frozen one
    takes no signal, not even SIGKILL."""

    def __init__(self, node: Any) -> None:
        self.node = node
        with open(f"/proc/{node.postmaster()}/cgroup") as file:
            groups = dict(line.strip().split(":", 2)[1:] for line in file)
        self.group = groups.get("freezer")

    def _script(self, script: str) -> None:
        _run("docker", "run", "--rm", "--user", "root", "--pid", "host", "--network", "none", "--entrypoint", "sh",
             "--mount", f"type=bind,src=/sys/fs/cgroup/freezer{self.group},dst=/freezer",
             self.node.cluster.image, "-ec", script)

    def freeze(self, pids: list[int]) -> None:
        self._script(f"mkdir -p /freezer/stall; cd /freezer/stall; for pid in {' '.join(map(str, pids))}; do "
                     "echo $pid >cgroup.procs || [ ! -e /proc/$pid ]; done; echo FROZEN >freezer.state")

    def thaw(self) -> None:
        self._script("[ ! -d /freezer/stall ] || echo THAWED >/freezer/stall/freezer.state")
