"""Patroni's tools, as clients of a cluster."""
import json
import os
import subprocess
import tempfile

import yaml

from lab.cluster import PASSWORDS, Cluster
from scenarios import Config


class Tool:
    """A command-line client of the cluster."""

    def __call__(self, *argv: str, ok: bool | None = True) -> str:
        """Returns its output. `ok`: whether it must succeed or fail; None: either."""
        raise NotImplementedError

    def members(self) -> Config:
        """{name: row} of list."""
        return {row["Member"]: row for row in json.loads(self("list", "-f", "json"))}


class Patronictl(Tool):
    """patronictl here, told of etcd and of the REST API's password, as its users write it."""

    def __init__(self, cluster: Cluster) -> None:
        config = {"scope": "demo", "namespace": "/service/",
                  "etcd3": {"hosts": [f"{v.ip}:2379" for v in cluster.voters]},
                  "ctl": {"authentication": {"username": "admin", "password": "demo-rest"}}}
        with tempfile.NamedTemporaryFile("w", suffix=".yml", delete=False) as f:
            yaml.safe_dump(config, f)
        self.file = f.name

    def close(self) -> None:
        os.unlink(self.file)

    def __call__(self, *argv: str, ok: bool | None = True, timeout: float = 60) -> str:
        done = subprocess.run(["patronictl", "-c", self.file, *argv], capture_output=True, text=True, timeout=timeout,
                              stdin=subprocess.DEVNULL, env={**os.environ, "PGPASSWORD": PASSWORDS["postgres"]},
                              check=False)
        out = done.stdout + done.stderr
        assert ok is None or (done.returncode == 0) == ok, \
            f"patronictl {' '.join(argv)}: exit {done.returncode}: {out[-1500:]}"
        return out
