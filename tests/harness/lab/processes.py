"""A cluster whose members are processes on 127.0.0.1, for machines where no container engine can run.

Each member has a directory and four ports of its own. Members can be stopped and killed, but there are no volumes and
no network faults. The programs are taken from $BUILD and etcd from PATH."""
import contextlib
import ctypes
import os
import pwd
import re
import shutil
import signal
import socket
import subprocess
from pathlib import Path
from typing import Any

import yaml

from .cluster import BIN, Cluster, Node, wait_for
from .docker import CommandFailed, run
from .proc import live_processes

REPOSITORY = Path(__file__).resolve().parents[3]
PROGRAMS = ("pgvigil-guard", "pgvigil-sidecar", "pgvigil-pooler", "pgvigilctl")
# 40 ports for each of 256 lanes end below the range of ephemeral ports.
FIRST_PORT = 20000
PR_SET_CHILD_SUBREAPER = 36


def directory_of(name: str) -> Path:
    return Path(f"/var/tmp/{name}.{os.getuid()}")


def _send(pids: list[int], signum: int) -> None:
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signum)


def _account() -> pwd.struct_passwd:
    """PostgreSQL refuses to run as root. The account postgres is avoided because it may own real databases."""
    return pwd.getpwnam("nobody") if os.getuid() == 0 else pwd.getpwuid(os.getuid())


class ProcessNode(Node):
    def __init__(self, cluster: "ProcessCluster", name: str, witness: bool, first_port: int) -> None:
        Node.__init__(self, cluster, name, 0, witness)
        self.place(cluster, first_port)

    def place(self, cluster: "ProcessCluster", first_port: int) -> None:
        name = self.name
        self.ip = "127.0.0.1"
        self.ports = range(first_port, first_port + 4)
        self.pg_port, self.rest_port, self.etcd_port, self.peer_port = self.ports
        self.bin = cluster.directory / "bin"
        self.directory = cluster.directory / name
        self.config_path = str(cluster.directory / f"{name}.yml")
        self.log_path = cluster.directory / f"{name}.log"
        self.supervisor: subprocess.Popen[bytes] | None = None

    def create(self) -> None:
        for port in self.ports:
            try:
                socket.create_server((self.ip, port)).close()
            except OSError as error:
                raise CommandFailed(f"could not use port {port} for {self}: {error.strerror}") from None
        self.directory.mkdir(mode=0o700)
        os.chown(self.directory, _account().pw_uid, -1)
        self.configure(self.first_config())

    def first_config(self) -> Any:
        return self.cluster.config_of(self)

    def command(self) -> list[str]:
        return [f"{self.bin}/pgvigil-sidecar", *(["--witness"] if self.witness else []), self.config_path]

    def configure(self, config: dict[str, Any]) -> None:
        with open(os.open(self.config_path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w") as file:
            os.fchown(file.fileno(), _account().pw_uid, -1)
            yaml.safe_dump(config, file, sort_keys=False)

    def start(self) -> None:
        account = _account()
        other = account.pw_uid != os.getuid()
        argv = [f"{self.bin}/pgvigil-guard", "--supervise", "--", *self.command()]
        environment = {"PATH": f"{self.bin}:{BIN}:/usr/bin:/bin", "HOME": str(self.directory), "LANG": "C.UTF-8"}
        with open(self.log_path, "ab") as log:
            self.supervisor = subprocess.Popen(
                argv, cwd=self.directory, env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                start_new_session=True, user=account.pw_uid if other else None,
                group=account.pw_gid if other else None, extra_groups=[] if other else None)

    def stop(self, grace: int = 30) -> None:
        """Like docker stop: SIGTERM, then SIGKILL after the grace period."""
        if self.supervisor is not None:
            self.supervisor.terminate()
            with contextlib.suppress(subprocess.TimeoutExpired):
                self.supervisor.wait(grace)
        self.kill()

    def kill(self) -> None:
        """Suspends all processes first, so that none can react to the death of another."""
        suspended: set[int] = set()
        while running := set(self.pids("")) - suspended:
            _send(list(running), signal.SIGSTOP)
            suspended |= running
        _send(list(suspended), signal.SIGKILL)
        wait_for(f"the processes of {self} to exit", lambda: not suspended & {p.pid for p in live_processes()}, 30)
        if self.supervisor is not None:
            self.supervisor.wait(30)
        for pid in suspended:
            with contextlib.suppress(ChildProcessError):
                os.waitpid(pid, 0)

    def shut_down(self) -> None:
        """Like kill, but lets PostgreSQL remove its shared memory segments."""
        _send(self.pids(r"^\S*/pgvigil-"), signal.SIGSTOP)
        try:
            self.signal(r"^\S*/postgres .*-D", signal.SIGQUIT)
            wait_for(f"PostgreSQL on {self} to exit", lambda: self.postmaster() is None, 30)
        finally:
            self.kill()

    @property
    def running(self) -> bool:
        return bool(self.processes())

    def exec(self, *argv: str, user: str = "postgres", timeout: int = 60, check: bool = True,
             stdin: str | None = None) -> Any:
        """Runs a client program as the calling user."""
        program = shutil.which(argv[0], path=f"{self.bin}:{BIN}") or argv[0]
        return run(program, *argv[1:], timeout=timeout, check=check, stdin=stdin)

    def processes(self) -> list[tuple[int, str]]:
        """The servers that were started on this member's files, and their descendants."""
        server = re.compile(r"\S*/(pgvigil-guard|pgvigil-sidecar|pgvigil-pooler|pgbouncer|etcd|postgres) ")
        live = live_processes()
        found = {p.pid for p in live if server.match(p.command)
                 and (self.config_path in p.command or f"{self.directory}/" in p.command)}
        while children := {p.pid for p in live if p.parent in found} - found:
            found |= children
        return [(p.pid, p.command) for p in live if p.pid in found]

    def logs(self, since: str | None = None) -> str:
        """The whole log; `since` is not supported."""
        assert since is None
        return self.log_path.read_text(errors="replace") if self.log_path.exists() else ""


class ProcessCluster(Cluster):
    def __init__(self, name: str, lane: int = 0, **options: Any) -> None:
        super().__init__(name, lane, **options)
        self.directory = directory_of(name)
        self.members = [ProcessNode(self, node.name, node.witness, FIRST_PORT + 40 * lane + 10 * number)
                        for number, node in enumerate(self.nodes)]
        self.nodes = [*self.members]
        self.voters = [self.nodes[0], self.nodes[1], self.nodes[-1]]

    def default_config(self, node: ProcessNode) -> Any:
        config = super().default_config(node)
        address = f"{node.ip}:{node.rest_port}"
        config["restapi"].update(listen=address, connect_address=address)
        config["pgvigil"]["state_dir"] = f"{node.directory}/state"
        config["pgvigil"]["etcd"].update(
            bin=f"{node.bin}/etcd", data_dir=f"{node.directory}/etcd",
            members=[{"name": v.name, "peer_url": f"http://{v.ip}:{v.peer_port}",
                      "client_url": f"http://{v.ip}:{v.etcd_port}", "api_url": f"http://{v.ip}:{v.rest_port}"}
                     for v in self.voters])
        if not node.witness:
            address = f"{node.ip}:{node.pg_port}"
            config["postgresql"].update(listen=address, connect_address=address, data_dir=f"{node.directory}/data")
            config["postgresql"]["parameters"]["unix_socket_directories"] = str(node.directory)
        return config

    def make(self) -> None:
        self.destroy()
        # PID 1 of a CI container may not reap orphans, and a zombie postmaster keeps PostgreSQL from starting.
        ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
        # The programs are copied because the members' account may be unable to read the checkout or the cache.
        programs = self.directory / "bin"
        for directory in (self.directory, programs):
            directory.mkdir()
            directory.chmod(0o755)
        build = REPOSITORY / (os.environ.get("BUILD") or "build")
        for name in (*PROGRAMS, "etcd", "etcdctl", "pgbouncer"):
            source = shutil.which(name, path=str(build) if name in PROGRAMS or (build / name).exists() else None)
            if source is None:
                raise CommandFailed(f"could not find {name}; start this through make, which builds it")
            shutil.copyfile(source, programs / name).chmod(0o755)
        for library in build.glob("pgvigil_commit-*.so"):
            shutil.copyfile(library, programs / library.name).chmod(0o644)
        for node in self.nodes:
            node.create()

    def destroy(self) -> None:
        if not os.path.lexists(self.directory):
            return
        if self.directory.lstat().st_uid != os.getuid():
            raise CommandFailed(f"{self.directory} belongs to another user; remove it or choose another cluster name")
        for node in self.members:
            node.shut_down()
        shutil.rmtree(self.directory)
