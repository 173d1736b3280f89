"""The containers of one seed: members, standby cluster, pooler, name server, and a spare machine for restores."""
import contextlib
import dataclasses
import json
import re
import shutil
import tempfile
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from lab import backup, lanes, released, stall, tls
from lab.cluster import BIN, DATA, IMAGE, PASSWORDS, Cluster, Node, wait_for
from lab.dns import NameServer, name_of
from lab.docker import CommandFailed, docker, host_path, pid_of, run
from lab.engine import create_network
from lab.pooler import Pooler, accept_poolers
from lab.proc import live_process
from scenarios.standby_cluster import hosts, put_in_site_b

from .configuration import LONG_DELAY_S, RESTORE_COMMAND, SITE_SLOT, Configuration
from .history import Round

VOLUME = f"{DATA}/pg"
PGDATA = f"{VOLUME}/data"
SOCKETS = "/run/postgresql"
DISK_KB = 8 * 1024 * 1024
ROLES = {"postgres": "superuser", "replicator": "replication", "rewinder": "rewind"}
REPOSITORY = {"repo1-path": "/shared/repository"}
ARCHIVE_GET = f"pgbackrest --config-path={backup.CONFIG_PATH} --stanza=demo --pg1-path={PGDATA} archive-get %f %p"
# The replica method of a site without a host. It stands for the restore of a recent backup.
COPY_SCRIPT = """for option; do case $option in --datadir=*) data=${{option#*=}};; esac; done
export PGPASSWORD="$(cat {certs}/replicator.password)"
exec {bin}/pg_basebackup -c fast -D "$data" \\
    -d 'host={hosts} user=replicator connect_timeout=3 target_session_attrs=primary'
"""
LATEST_RELEASE = released.V1_2_0


class Site:
    def __init__(self, configuration: Configuration, lane: lanes.Lane, image: str, logs: Path) -> None:
        self.configuration, self.logs, self.began = configuration, logs, time.monotonic()
        self.cluster = Cluster(lane.name, lane.number, data=configuration.members, edit=self._edit, image=image)
        self.data: list[Node] = self.cluster.data
        self.nodes: list[Node] = self.cluster.nodes
        self.second_site = [Node(self.cluster, f"s{n}", 40 + n, False) for n in (1, 2) if configuration.standby_cluster]
        self.copies = self.data + self.second_site
        self.pooler = Pooler(self.cluster) if configuration.pooler else None
        if self.pooler:
            self.pooler.mode = configuration.pooler_mode
        self.spare = Node(self.cluster, "spare", 30, False)
        self.delayed = self.data[-1] if configuration.delay_s else None
        self.cascading = self.data[-1] if configuration.cascade else None
        self.scratch = Path(tempfile.mkdtemp(prefix="soak-", dir="build")).absolute()
        self.authority = tls.Authority(self.scratch)
        self.name_server: NameServer | None = None
        self.pids: dict[Node, int] = {}  # of each container's first process

        # What the operator has asked for so far.
        self.mode = configuration.mode
        self.work_mem = "4MB"
        self.max_connections = 100
        self.paused = False
        self.delay_s = configuration.delay_s
        self.delays: dict[Node, int] = {}  # of other members, for part of a round
        self.passwords = dict(PASSWORDS)
        self.corrections: list[Callable[[], object]] = []  # undo the mistakes that are still in place
        self.corrected = False
        self.remedies = 0  # commands that members or doctor have asked for

        self.round = Round(self.began, {self.mode})
        self.held: set[str] = set()  # the resources of the steps that are under way
        self.schema_frozen = False  # the workload runs no DDL until the end of the round
        self.idle = False  # the workload writes nothing, so that a fork can be placed
        self.thaws: list[tuple[str, float]] = []
        self.blocked: Node | None = None  # the standby on which a reader holds up replay
        self.overflowed = threading.Event()  # the latest checkpoints lie within a transaction with many subtransactions

    def log(self, text: str) -> None:
        line = f"{time.strftime('%H:%M:%S', time.gmtime())} {time.monotonic() - self.began:6.1f}  {text}"
        print(f"     {self.logs.name} {line}\n", end="", flush=True)
        with open(self.logs / "events.log", "a") as file:
            print(line, file=file)

    # --- configuration ---

    def host_of(self, node: Node) -> str:
        return name_of(node) if self.configuration.dns and node in self.nodes else str(node.ip)

    def member_name(self, node: Node) -> str:
        """The second site has the first one's names. A site of the latest release would then confirm commits."""
        if node in self.second_site and not self.configuration.upgrade:
            return str(self.data[self.second_site.index(node)].name)
        return str(node.name)

    def _edit(self, node: Node, config: dict[str, Any]) -> None:
        wanted = self.configuration
        config["bootstrap"]["dcs"] = wanted.dynamic_settings()
        config["restapi"]["connect_address"] = f"{self.host_of(node)}:8008"
        for member, voter in zip(config["pgvigil"]["etcd"]["members"], self.cluster.voters, strict=True):
            host = self.host_of(voter)
            member.update(peer_url=f"http://{host}:2380", client_url=f"http://{host}:2379",
                          api_url=f"http://{host}:8008")
        if wanted.tls:
            config["pgvigil"]["tls"] = {"mode": "require", **tls.FILES}
        if node.witness:
            return
        postgresql = config["postgresql"]
        postgresql.update(connect_address=f"{self.host_of(node)}:5432", parameters={
            "unix_socket_directories": SOCKETS, "shared_buffers": f"{wanted.shared_buffers_mb}MB"})
        postgresql["authentication"] = {key: {"username": role, "password_file": f"{tls.CERTS}/{role}.password"}
                                        for role, key in ROLES.items()}
        if node in self.second_site:
            self._edit_for_second_site(node, config)
            return
        if wanted.pooler:
            accept_poolers(node, config)
        if wanted.archive == "backups":
            config["backup"] = {"enabled": True, "config_path": backup.CONFIG_PATH}
        if node is self.cascading:
            config["tags"] = {"replicatefrom": "n2"}
        if node is self.delayed:
            config["tags"] = {"nofailover": True, "nosync": True}
            postgresql["recovery_conf"] = {"recovery_min_apply_delay": f"{self.delay_s}s"}
        if node in self.delays:
            postgresql["recovery_conf"] = {"recovery_min_apply_delay": f"{self.delays[node]}s"}

    def _edit_for_second_site(self, node: Node, config: dict[str, Any]) -> None:
        wanted, source = self.configuration, dict[str, Any]()
        settings = dataclasses.replace(wanted, archive="none", site_source="none").dynamic_settings()
        settings["postgresql"]["parameters"]["wal_retrieve_retry_interval"] = "1s"
        config["bootstrap"]["dcs"] = settings
        config["name"] = self.member_name(node)
        if wanted.site_restores:
            source["restore_command"] = ARCHIVE_GET if wanted.archive == "backups" else RESTORE_COMMAND
        if wanted.site_streams:
            source.update(host=hosts(self.data), port=5432, primary_slot_name=SITE_SLOT)
        else:
            source["create_replica_methods"] = ["recent_backup"]
            config["postgresql"]["recent_backup"] = {"command": "sh /shared/copy", "no_leader": True}
        put_in_site_b(node, config, source)

    def write_passwords(self, node: Node) -> None:
        tls.put_files(node.container, {f"{role}.password": text.encode() for role, text in self.passwords.items()})

    def follows_soon(self, node: Node) -> bool:
        return node is not self.delayed or self.delay_s < LONG_DELAY_S

    # --- life ---

    def make(self) -> None:
        cluster = self.cluster
        self.label = ("--label", f"pgvigil={cluster.name}")
        cluster.destroy()
        create_network(cluster.network, f"{cluster.subnet}.0/24", f"pgvigil={cluster.name}")
        docker("volume", "create", *self.label, f"{cluster.name}-shared")
        self.options = ["-v", f"{cluster.name}-shared:/shared"]
        self._make_spare()
        if self.configuration.dns:
            resolv = self.scratch / "resolv.conf"
            resolv.write_text(f"nameserver {cluster.subnet}.1\n")
            resolv.chmod(0o644)
            self.options += ["-v", f"{host_path(resolv)}:/etc/resolv.conf:ro"]
            self.name_server = NameServer(cluster)
        for node in self.machines():
            self.create(node)

    def _make_spare(self) -> None:
        """It also keeps the resizable disks mounted, which are in memory, so that they outlive their nodes."""
        disks = []
        for node in self.data if self.configuration.resizable_disks else ():
            docker("volume", "create", *self.label, "--opt", "type=tmpfs", "--opt", "device=tmpfs",
                   "--opt", f"o=size={DISK_KB}k,uid=999,gid=999,mode=0700", f"{node.volume}-pg")
            disks += ["-v", f"{node.volume}-pg:/disks/{node.name}"]
        docker("run", "-d", "--init", "--name", self.spare.container, "--network", self.cluster.network, "--ip",
               self.spare.ip, *self.label, *self.options, *disks, "--entrypoint", "sleep", self.cluster.image,
               "infinity")
        self.spare.exec("install", "-d", "-o", "postgres", "/shared", "/shared/wal", user="root")
        backup.configure(self.spare, REPOSITORY)
        if self.configuration.site_source == "archive":
            self.spare.exec("tee", "/shared/copy",
                            stdin=COPY_SCRIPT.format(certs=tls.CERTS, bin=BIN, hosts=hosts(self.data)))

    def machines(self) -> list[Node]:
        return [*self.nodes, *self.second_site, *([self.pooler] if self.pooler else [])]

    def create(self, node: Node) -> None:
        disk = self.configuration.resizable_disks and node in self.data
        self.cluster.docker_options = [*self.options, *(["-v", f"{node.volume}-pg:{VOLUME}"] if disk else [])]
        node.create()
        tls.put_files(node.container, self.authority.issue(f"DNS:{name_of(node)},IP:{node.ip}"))
        if node in self.copies:
            self.write_passwords(node)
            backup.configure(node, REPOSITORY)
            stall.install([node])
        if isinstance(node, Pooler):
            node.configure({**node.default_config(),
                            "members": [f"http://{self.host_of(member)}:8008" for member in self.data],
                            "pgbouncer": {"settings": tls.POOLER_TLS if self.configuration.tls else {}}})

    def start(self, node: Node) -> None:
        node.start()
        self.pids[node] = pid_of(node.container)
        if self.configuration.archive == "backups" and node in self.data:
            backup.start(node)

    def replace(self, node: Node, *, empty: bool = False, upgrade: bool = False) -> None:
        """A new container for a stopped node. `empty`: without its volumes."""
        self.save_log(node)
        node.remove(volume=empty)
        if empty and self.configuration.resizable_disks and node in self.data:
            self.spare.exec("find", f"/disks/{node.name}", "-mindepth", "1", "-delete")
        if upgrade:
            self.cluster.image = IMAGE
        self.create(node)
        self.start(node)

    def save_log(self, node: Node) -> None:
        with open(self.logs / f"{node.name}.log", "a") as file:
            file.write(node.logs())
        docker("cp", f"{node.container}:/tmp/backup.log", f"{self.logs}/{node.name}-backup.log", check=False)

    def destroy(self) -> None:
        if self.name_server:
            self.name_server.close()
        self.cluster.destroy()
        shutil.rmtree(self.scratch)

    # --- what an operator can do ---

    def console(self, *argv: str, **more: Any) -> str:
        """Runs a command on a member that is up; if possible on one without a fault, and on the witness.
        This is called all the time, and nsenter needs a fraction of the CPU time of "docker exec"."""
        held = list(self.held)
        faulty = {resource.partition(" ")[0] for resource in held}
        for node in sorted(self.nodes, key=lambda node: (node.name in faulty, not node.witness)):
            if f"{node} power" not in held and live_process(pid := self.pids[node]):
                return str(run("nsenter", f"--target={pid}", "--mount", "--net", "--pid", "-S999", "-G999",
                               "env", "-i", "PATH=/usr/local/bin:/usr/bin", *argv, **more))
        raise CommandFailed("no member runs")

    def ctl(self, *argv: str, timeout: float = 60) -> str:
        return self.console("pgvigilctl", *argv, stdin="", timeout=timeout)

    def etcdctl(self, *argv: str, stdin: str = "") -> str:
        scheme, options = ("https", tls.AS_MEMBER) if self.configuration.tls else ("http", ())
        endpoints = ",".join(f"{scheme}://{node.ip}:2379" for node in self.cluster.voters)
        return self.console("etcdctl", f"--endpoints={endpoints}", *options, *argv, stdin=stdin, timeout=20)

    def key(self, name: str) -> dict[str, Any]:
        return dict(json.loads(self.etcdctl("get", "--print-value-only", f"/service/demo/{name}") or "{}"))

    def synchronous_standbys(self) -> set[str]:
        return set(filter(None, (self.key("sync").get("sync_standby") or "").split(",")))

    def statuses(self) -> dict[Node, dict[str, Any]]:
        """GET /patroni of the first site's data members that respond."""
        found = {}
        for node in self.data:
            with contextlib.suppress(OSError):
                if f"{node} power" not in self.held and isinstance(status := node.rest("/patroni")[1], dict):
                    found[node] = status
        return found

    def findings(self) -> tuple[str, list[dict[str, Any]]]:
        """The status and the findings of "pgvigilctl doctor". Each also has the ID of its check."""
        try:
            report = json.loads(self.console("pgvigilctl", "doctor", "-f", "json", check=False, timeout=15))
        except (CommandFailed, ValueError):
            return "", []
        return report["status"], [{**each, "check": check["id"]} for check in report["checks"]
                                  for each in check["findings"]]

    def alarms(self) -> dict[tuple[str, str], str]:
        """{(member, code): message} of the members that respond."""
        found = {}
        for node in self.nodes + self.second_site:
            with contextlib.suppress(OSError, KeyError, TypeError):
                found.update({(node.name, code): message for code, message in node.alarms().items()})
        return found

    # --- disks ---

    def data_identity(self, node: Node) -> str:
        """Changes when the data directory is replaced, but not when it is rewound."""
        return str(node.exec("stat", "-c", "%i %w", f"{PGDATA}/base"))

    def old_directories(self, node: Node) -> list[str]:
        return str(node.exec("find", VOLUME, "-maxdepth", "1", "-path", f"{PGDATA}.old-*")).split()

    def resize_disk(self, node: Node, free_kb: int | None) -> None:
        """Leaves so much free space; None restores the full size."""
        def remount() -> bool:
            used = int(re.findall(r"\d+", self.spare.exec("df", "--output=used", "-k", f"/disks/{node.name}"))[0])
            size = DISK_KB if free_kb is None else used + free_kb
            run("nsenter", "-t", str(pid_of(self.spare.container)), "-m", "mount", "--options-mode=ignore", "-o",
                f"remount,size={size}k", f"/disks/{node.name}")
            return True
        wait_for(f"resizing the disk of {node}", remount, 20)  # it fails if the disk has just grown past that size
