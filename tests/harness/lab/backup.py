"""Backups on a test cluster, set up as on a plain machine: Debian's pgBackRest and pgvigil-backup on each data node."""
import base64
import io
import json
import subprocess
import tarfile
import time
import urllib.request
from typing import Any

from .cluster import wait_for
from .docker import docker

CONFIG_PATH = "/etc/pgvigil/pgbackrest"
DEFAULTS = {"compress-type": "zst", "compress-level": "1", "repo1-bundle": "y", "start-fast": "y",
            "log-level-file": "off", "repo1-retention-full": "4"}


def configure(node: Any, options: dict[str, str], config_path: str = CONFIG_PATH) -> None:
    """Writes pgbackrest.conf into the node's container, which may be stopped."""
    content = "".join(["[global]\n", *(f"{k}={v}\n" for k, v in {**DEFAULTS, **options}.items())]).encode()
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as tar:
        entry = tarfile.TarInfo(config_path.removeprefix("/etc/pgvigil/") + "/pgbackrest.conf")
        entry.size, entry.mode = len(content), 0o644
        tar.addfile(entry, io.BytesIO(content))
    subprocess.run(["docker", "cp", "-", f"{node.container}:/etc/pgvigil/"], input=packed.getvalue(), check=True,
                   capture_output=True, timeout=60)


def enable(cluster: Any, options: dict[str, str], schedule: dict[str, str] | None = None) -> None:
    """Configures every node, best before the cluster starts. Without `schedule`, nothing is scheduled."""
    former = cluster.edit

    def edit(node: Any, config: dict[str, Any]) -> None:
        if former:
            former(node, config)
        if not node.witness:
            config["backup"] = {"enabled": True, "config_path": CONFIG_PATH,
                                "schedule": {"full": "", "incremental": "", **(schedule or {})}}
    cluster.edit = edit
    for node in cluster.nodes:
        node.configure(cluster.config_of(node))
        configure(node, options)


def start(*nodes: Any, timer: bool = False) -> None:
    """Starts pgvigil-backup, as needed after each start of a node. `timer`: one pass at a time, like systemd."""
    for node in nodes:
        script = (f"while sleep 1; do pgvigil-backup once {node.config_path}; done" if timer
                  else f"exec pgvigil-backup run {node.config_path}")
        docker("exec", "-d", node.container, "sh", "-c", f"exec >>/tmp/backup.log 2>&1; {script}")


def log(node: Any) -> str:
    return str(node.exec("cat", "/tmp/backup.log", check=False))


def report(node: Any) -> dict[str, Any]:
    """GET /pgvigil/backup."""
    login = base64.b64encode(b"admin:demo-rest").decode()
    request = urllib.request.Request(node.rest_url("/pgvigil/backup"), headers={"Authorization": f"Basic {login}"})
    with urllib.request.urlopen(request, timeout=5, context=node.rest_tls) as answer:
        return dict(json.load(answer))


def wait_backups(node: Any, types: list[str], timeout: float = 90) -> dict[str, Any]:
    """The report, once the primary lists backups of these types and runs none."""
    seen: dict[str, Any] = {}

    def listed() -> bool:
        nonlocal seen
        seen = report(node)
        if not seen["primary"] or "running" in seen or [b["type"] for b in seen["backups"]] != types:
            raise ValueError(f"{seen}\n{log(node)[-1500:]}")
        return True
    wait_for(f"the backups {types} on {node}", listed, timeout, 0.5)
    # pgBackRest records whole seconds, so a restore rejects a target time in the second in which its backup ended.
    wait_for("the end of the backups' last second",
             lambda: all(time.time() >= b["stop"] + 1 for b in seen["backups"]), 5, 0.05)
    return seen


def take(cluster: Any, type_: str = "incr") -> str:
    """Takes a backup with pgvigilctl and returns its label."""
    return str(cluster.wait_leader().ctl("backup", "--type", type_, timeout=600).split()[-1])


def pgbackrest(node: Any, *argv: str, **more: Any) -> str:
    return str(node.exec("pgbackrest", f"--config-path={CONFIG_PATH}", "--stanza=demo", *argv, **more))
