"""Requesting a major upgrade, stopping it at a chosen step, and checking how it ended."""
import contextlib
import json
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from .cluster import DATA, Cluster, Node, wait_for
from .proc import SIDECAR

PGDATA = f"{DATA}/pg/data"
WORK = f"{PGDATA}.upgrade"
WAL = f"{DATA}/wal/pg_wal"


def with_wal_directory(node: Node, config: dict[str, Any]) -> None:
    """An `edit` function for a cluster."""
    if not node.witness:
        config["bootstrap"]["initdb"] = [{"waldir": WAL}]
        config["postgresql"]["basebackup"] = [{"waldir": WAL}]


def ask(cluster: Cluster, **body: object) -> tuple[int, Any]:
    """Skips the rehearsal. Repeats the request while the cluster is merely not ready."""
    def answer() -> tuple[int, Any]:
        status, text = cluster.wait_leader().rest("/pgvigil/upgrade", "POST", {"max_pause": 300, **body}, timeout=30)
        if status == 503:
            raise ValueError(text)
        return status, text
    result: tuple[int, Any] = wait_for("an answer to the request", answer, 90, 0.5)
    return result


def request(cluster: Cluster, to: int, **more: object) -> None:
    status, text = ask(cluster, to=to, **more)
    assert status == 202, (status, text)


def wait_refusal(cluster: Cluster, to: int, words: str) -> str:
    def look() -> Any:
        status, text = ask(cluster, to=to, check=True)
        if status != 409 or words not in text:
            raise ValueError(status, text)
        return text
    return str(wait_for(f"a refusal with {words}", look, 30, 0.5))


def warnings(node: Node) -> list[str]:
    """What doctor lists as left behind by an upgrade or import."""
    checks = json.loads(node.exec("pgvigilctl", "-c", node.config_path, "doctor", "-f", "json", check=False))["checks"]
    return [found["message"] for check in checks for found in check["findings"] if found["code"] == "left-behind"]


def wait_end(cluster: Cluster, phase: str, timeout: float = 240) -> str:
    """Returns the reason."""
    def ended() -> Any:
        record = json.loads(cluster.key("pgvigil/upgrade"))
        if record["phase"] not in ("done", "failed", "reverted"):
            raise ValueError(record)
        return record
    record = wait_for("the end of the upgrade", ended, timeout, 0.5)
    assert record["phase"] == phase, record
    return str(record["reason"])


def major(node: Node) -> int:
    return int(node.sql("show server_version_num")[0][0]) // 10000


def wait_whole(cluster: Cluster, version: int) -> None:
    """Every member runs this version, and has no other directories."""
    def is_whole(node: Node) -> bool:
        return major(node) == version and not node.exec("sh", "-c", f"ls -d {WORK}* {WAL}.upgrade 2>&-; true")
    wait_for(f"only version {version}", lambda: all(map(is_whole, cluster.data)), 180, 0.5)


@contextlib.contextmanager
def held_at_rename(node: Node, path: str, after: bool = False) -> Iterator[None]:
    """The sidecar's thread stands still before or after it renames `path`, until the context is left."""
    pid, = node.pids(SIDECAR)
    calls = "rename,renameat,renameat2"
    with subprocess.Popen(["strace", "-fqq", "-p", str(pid), "-P", path, "-e", "signal=none", "-e", f"trace={calls}",
                           "-e", f"inject={calls}:delay_{'exit' if after else 'enter'}=600s"],
                          stderr=subprocess.DEVNULL) as tracer:
        try:
            wait_for("strace", lambda: f"TracerPid:\t{tracer.pid}\n" in Path(f"/proc/{pid}/status").read_text(), 20)
            yield
        finally:
            tracer.kill()
