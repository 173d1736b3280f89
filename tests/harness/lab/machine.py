"""Debian 13 machines with systemd, on which the package of "make deb" can be installed."""
import os
import pathlib
import shutil
import tempfile
from typing import Any

from .cluster import Node, wait_for
from .docker import docker, in_network_of, run

REPOSITORY = pathlib.Path(__file__).resolve().parents[3]
INSTALL = "apt-get install -y --no-install-recommends /root/pgvigil.deb"
# systemd needs to mount file systems for the units' sandboxes.
RIGHTS = ("--cap-add", "SYS_ADMIN", "--cap-add", "SYS_PTRACE", "--security-opt", "apparmor=unconfined",
          "--cgroupns", "private", "--tmpfs", "/run", "--tmpfs", "/run/lock")


class Machine(Node):
    first_ip: str | None = None  # with it, `ip` is the second address of the interface

    @property
    def unit(self) -> str:
        return "pgvigil-witness" if self.witness else "pgvigil"

    def create(self, *options: str) -> None:
        docker("create", "--name", self.container, "--hostname", self.name, "--network", self.cluster.network,
               "--ip", self.first_ip or self.ip, "--label", f"pgvigil={self.cluster.name}", "--shm-size", "256m",
               *RIGHTS, *options, self.cluster.image)

    def start(self) -> None:
        super().start()
        if self.first_ip:
            in_network_of(self.container, "ip", "address", "add", f"{self.ip}/24", "dev", "eth0")

    def wait_booted(self) -> None:
        wait_for(f"systemd on {self}", lambda: self.shell("systemctl is-active multi-user.target"), 60, 0.3)

    def shell(self, script: str, **more: Any) -> str:
        return str(self.exec("bash", "-ec", script, user="root", timeout=120, **more))

    def state(self) -> list[str]:
        return self.shell(f"systemctl is-enabled {self.unit} || :; systemctl is-active {self.unit} || :").split()

    def logs(self, since: str | None = None) -> str:
        return str(super().logs()) + self.shell("journalctl --no-pager -o short-precise", check=False)


def build(folder: pathlib.Path | str, *options: str) -> None:
    run("env", "DOCKER_BUILDKIT=0", "docker", "build", *options, str(folder), timeout=900)


def base_image() -> str:
    image = "pgvigil/debian-machine"
    build(REPOSITORY / "tests/package", "-t", image)
    return image


def with_package(context: Any, name: str, base: str, script: str, earlier: pathlib.Path | None = None) -> str:
    """An image that has the package's file, and `earlier` as earlier.deb, and in which the script has run."""
    packages = list((REPOSITORY / os.environ.get("BUILD", "build")).glob("pgvigil_*.deb"))
    assert len(packages) == 1, f'expected one package, found {packages}; run "make deb"'
    image = f"pgvigil/{name}:{context.name}"
    with tempfile.TemporaryDirectory() as folder:
        shutil.copy(packages[0], f"{folder}/pgvigil.deb")
        if earlier:
            shutil.copy(earlier, f"{folder}/earlier.deb")
        pathlib.Path(folder, "Dockerfile").write_text(
            f"FROM {base}\nCOPY *.deb /root/\nRUN apt-get -o Acquire::Retries=3 update && {script}\n")
        build(folder, "--force-rm", "-t", image)
    context.more.append(lambda: docker("rmi", "-f", image, check=False))
    return image
