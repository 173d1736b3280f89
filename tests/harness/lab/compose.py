"""compose.yaml, run by an ordinary member of the group docker."""
import contextlib
import os
import pwd
import shutil
import socket
import subprocess
import tempfile
from pathlib import Path

import pytest
import yaml

from .docker import CommandFailed, docker, run

REPOSITORY = Path(__file__).resolve().parents[3]
VERSION = "5.5"
ENGINE = "/var/run/docker.sock"


def _free_ports() -> list[int]:
    with contextlib.ExitStack() as stack:
        return [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(3)]


class Compose:
    """The project has the name and the label of a lane, so that a killed run is cleaned up."""

    def __init__(self, name: str, image: str | None) -> None:
        """Without an image, Compose builds its own."""
        try:
            prefix = Path(run(str(REPOSITORY / "scripts/setup/conda.sh"), f"docker-compose={VERSION}", timeout=600))
        except CommandFailed as error:
            pytest.skip(f"needs Compose from conda-forge: {error.said}")
        self.name = name
        self.pg_port, self.direct_port, self.rest_port = _free_ports()
        self.user = pwd.getpwnam("nobody")
        self.home = Path(tempfile.mkdtemp())
        os.chown(self.home, self.user.pw_uid, -1)
        plugins = self.home / ".docker/cli-plugins"
        plugins.mkdir(parents=True)
        shutil.copy(next(path for path in prefix.rglob("docker-compose") if path.is_file()), plugins)
        original = yaml.safe_load((REPOSITORY / "compose.yaml").read_text())
        labels = {"labels": {"pgvigil": name}}
        services: dict[str, dict[str, object]] = {
            service: {**labels, "image": image} if image else {**labels} for service in original["services"]}
        # As in scripts/setup/images.sh, the host's etcd is preferred: a container may lack the way to Go's proxy.
        if compiled := docker("image", "ls", "-q", "pgvigil/etcd-programs:3.5*").split():
            services["n1"]["build"] = {"args": {"ETCD_FROM": compiled[0]}}
        (self.home / "override.yaml").write_text(yaml.safe_dump({
            "services": services, "volumes": dict.fromkeys(original["volumes"], labels),
            "networks": {"default": labels}}))
        run("chown", "-R", self.user.pw_name, str(self.home))

    def __call__(self, *argv: str, stdin: str = "", timeout: float = 240) -> str:
        environment = {"PATH": os.environ["PATH"], "HOME": str(self.home), "COMPOSE_PROJECT_NAME": self.name,
                       "COMPOSE_FILE": f"compose.yaml:{self.home}/override.yaml",
                       "DATABASE_PORT": str(self.pg_port), "STATUS_PORT": str(self.rest_port),
                       "DIRECT_PORT": str(self.direct_port)}
        done = subprocess.run(["docker", "compose", *argv], cwd=REPOSITORY, env=environment, input=stdin, text=True,
                              user=self.user.pw_uid, group=self.user.pw_gid, extra_groups=[os.stat(ENGINE).st_gid],
                              capture_output=True, timeout=timeout, check=False)
        if done.returncode != 0:
            said = (done.stdout + done.stderr)[-3000:]
            raise CommandFailed(f"docker compose {' '.join(argv)}: exit {done.returncode}: {said}", said)
        return done.stdout

    def logs(self) -> str:
        return self("logs")

    def remove(self) -> None:
        try:
            self("down", "--volumes", "--timeout", "0")
        finally:
            shutil.rmtree(self.home)
