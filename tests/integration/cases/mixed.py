"""Patroni, from Debian or PyPI, and pgvigil in one cluster, on one configuration file: docs/install/migration.md."""
import json
import os
import re
import select
import signal
import tempfile
import threading

import psycopg2
import psycopg2.extras
import yaml
from clusters import PATRONI, PATRONI_IMAGE, ClusterOnEtcd

from lab import patroni
from lab.cluster import BIN, PASSWORDS, Node, wait_for
from lab.docker import CommandFailed, docker
from lab.machine import REPOSITORY
from scenarios import evidence
from scenarios.etcd import theirs_etcd

from . import case, now

NEEDS = "patroni-next"
CONFIG = "/etc/patroni/config.yml"
HOME = "/var/lib/postgresql"
PGDATA = f"{HOME}/17/main"
SLOT = "changes"
DECLARED = {SLOT: {"type": "logical", "database": "postgres", "plugin": "test_decoding"}}
COMMANDS = {"patroni": f"patroni {CONFIG}", "pgvigil": f"pgvigil-guard --supervise -- pgvigil-sidecar {CONFIG}"}
MAIN_PROCESS = {"patroni": PATRONI, "pgvigil": r"^pgvigil-guard --supervise"}
LEADER_RECORDS = ("release", "renewed", "confirmed", "archive")
CALLBACK = f'#!/bin/sh\necho "$*" >>{HOME}/callbacks\n'
PGBACKREST = f"""[global]
repo1-path=/shared/repo
compress-type=lz4
start-fast=y
log-level-file=off
[demo]
pg1-path={PGDATA}
"""


def patroni_yml(node):
    def account(name):
        return {"username": name, "password": PASSWORDS[name]}
    return yaml.safe_dump({
        "scope": "demo", "namespace": "/service/", "name": node.name,
        **({"site": f"site-of-{node.name}"} if node.patroni_folder else {}),
        "restapi": {"listen": "0.0.0.0:8008", "connect_address": f"{node.ip}:8008", "request_queue_size": 128,
                    "authentication": {"username": "admin", "password": "demo-rest"}},
        "etcd3": {"hosts": node.cluster.etcds.hosts},
        "bootstrap": {
            # Patroni can spend more than twice retry_timeout before it turns to failsafe mode.
            "dcs": {"ttl": 20, "loop_wait": 1, "retry_timeout": 5, "synchronous_mode": True, "failsafe_mode": True,
                    "slots": DECLARED,
                    "postgresql": {
                        "use_pg_rewind": True, "use_slots": True,
                        "parameters": {"wal_level": "logical", "archive_mode": "on",
                                       "archive_command": "pgbackrest --stanza=demo archive-push %p"},
                        "recovery_conf": {"restore_command": "pgbackrest --stanza=demo archive-get %f %p"}}},
            "initdb": [{"encoding": "UTF8"}, "data-checksums"]},
        "postgresql": {
            "listen": "0.0.0.0:5432", "connect_address": f"{node.ip}:5432", "data_dir": PGDATA, "bin_dir": BIN,
            "pgpass": f"{HOME}/patroni.pgpass",
            "authentication": {"superuser": account("postgres"), "replication": account("replicator"),
                               "rewind": account("rewinder")},
            "pg_hba": ["local all all peer", "host all all all scram-sha-256",
                       "host replication all all scram-sha-256"],
            "parameters": {"shared_buffers": "32MB", "unix_socket_directories": "/var/run/postgresql"},
            "callbacks": dict.fromkeys(("on_start", "on_stop", "on_role_change"), "/usr/local/bin/callback"),
            "create_replica_methods": ["pgbackrest"],
            "pgbackrest": {"command": "pgbackrest --stanza=demo --delta restore",
                           "keep_data": True, "no_params": True}},
        "watchdog": {"mode": "off"},
        "tags": {"nofailover": False, "nosync": False},
    }, sort_keys=False)


class Host(Node):
    """A machine that has both managers installed and runs one of them."""
    config_path = CONFIG
    manager = None
    patroni_folder = None  # replaces Debian's, whose dependencies suffice

    def create(self):
        label = f"pgvigil={self.cluster.name}"
        docker("volume", "create", "--label", label, f"{self.cluster.name}-shared")
        docker("run", "-d", "--init", "--name", self.container, "--hostname", self.name, "--ip", self.ip,
               "--network", self.cluster.network, "--label", label, "--shm-size", "256m", "--workdir", "/",
               "-v", f"{self.cluster.name}-shared:/shared", PATRONI_IMAGE, "sleep", "infinity")
        self.exec("chown", "postgres", "/shared", user="root")
        if self.patroni_folder:
            self.exec("rm", "-r", "/usr/lib/python3/dist-packages/patroni", user="root")
            docker("cp", str(self.patroni_folder), f"{self.container}:/usr/lib/python3/dist-packages/")
        for path, text in ((CONFIG, patroni_yml(self)), ("/etc/pgbackrest.conf", PGBACKREST),
                           ("/usr/local/bin/callback", CALLBACK)):
            self.exec("install", "/dev/stdin", path, stdin=text, user="root")

    def manage(self, manager):
        """Stops the present manager as its systemd unit does, and starts the other."""
        if self.manager:
            assert self.signal(MAIN_PROCESS[self.manager], signal.SIGTERM), f"{self.manager} does not run on {self}"
            wait_for(f"{self.manager} and PostgreSQL have exited on {self}",
                     lambda: not self.pids(rf"{PATRONI}|^\S*(pgvigil-|postgres)|/callback "), 60, 0.1)
        self.manager = manager
        self.exec("rm", "-f", f"{HOME}/callbacks")
        docker("exec", "-d", "-u", "postgres", self.container, "sh", "-c",
               f"exec >>{HOME}/log 2>&1; echo starting {manager}; exec {COMMANDS[manager]}")
        wait_for(f"{manager} runs PostgreSQL on {self}", lambda: self.rest("/health")[0] == 200, 90, 0.2)
        assert ("pgvigil" in self.rest("/patroni")[1]) == (manager == "pgvigil")

    def logs(self, since=None):
        return self.exec("cat", f"{HOME}/log", check=False)

    def callbacks(self):
        """What the present manager has called."""
        return self.exec("cat", f"{HOME}/callbacks", check=False).splitlines()

    def slot_position(self):
        rows = self.sql("select restart_lsn - '0/0' from pg_replication_slots"
                        " where slot_name = %s and not temporary and invalidation_reason is null", SLOT)
        return rows[0][0] or 0 if rows else 0


class Consumer:
    """Streams the slot from whichever member is primary, and remembers the writer's rows that it saw."""
    ROW = re.compile(r"table public\.load: INSERT: node\[text\]:'(\w+)' lane\[integer\]:(\d+) number\[bigint\]:(\d+)")

    def __init__(self, cluster):
        self.cluster, self.seen, self.error = cluster, set(), None
        self.ending, self.thread = threading.Event(), None

    def start(self):
        self.ending.clear()
        self.thread = threading.Thread(target=self._run, daemon=True)
        self.thread.start()

    def stop(self):
        self.ending.set()
        self.thread.join(30)

    def _run(self):
        while not self.ending.wait(0.2):
            try:
                self._stream()
            except psycopg2.Error as error:
                self.error = error

    def _stream(self):
        leader = self.cluster.leader()
        if leader is None:
            return
        connection = psycopg2.connect(host=leader.ip, user="postgres", password=PASSWORDS["postgres"],
                                      dbname="postgres", connect_timeout=2, tcp_user_timeout=2000,
                                      connection_factory=psycopg2.extras.LogicalReplicationConnection)
        try:
            cursor = connection.cursor()
            cursor.start_replication(SLOT, decode=True, status_interval=1)
            while not self.ending.is_set():
                message = cursor.read_message()
                if message is None:
                    select.select([cursor], [], [], 0.2)
                elif row := self.ROW.match(message.payload):
                    self.seen.add((row[1], int(row[2]), int(row[3])))
                elif message.payload.startswith("COMMIT"):
                    cursor.send_feedback(flush_lsn=message.data_start)
        finally:
            connection.close()

    def wait_for_all(self, writer):
        wanted = {(ack.node, ack.lane, ack.number) for ack in list(writer.acks)}

        def has_all():
            if not wanted <= self.seen:
                raise ValueError(f"{len(wanted - self.seen)} of {len(wanted)} missing; last error: {self.error}")
            return True
        wait_for("the consumer has every acknowledged change", has_all, 60, 0.2)


def under_patroni(context, patroni_folder=None):
    """A loaded Patroni cluster whose standby was restored by pgBackRest, and the slot's consumer."""
    cluster = context.cluster = ClusterOnEtcd(context.name, context.lane, ttl=20)
    n1, n2 = cluster.nodes = [Host(cluster, f"n{number}", number, False) for number in (1, 2)]
    n1.patroni_folder = n2.patroni_folder = patroni_folder
    cluster.voters = []
    cluster.etcd = lambda *argv, **_: theirs_etcd(cluster, *argv)
    cluster.make()
    with tempfile.TemporaryDirectory() as folder:
        for parent, name in (("bin", "pgvigil-guard"), ("bin", "pgvigil-sidecar"), ("bin", "pgvigilctl"),
                             ("lib", "pgvigil")):
            docker("cp", f"{cluster.etcds.names[0]}:/usr/local/{parent}/{name}", folder)
            for node in cluster.nodes:
                docker("cp", f"{folder}/{name}", f"{node.container}:/usr/local/{parent}/")
    n1.manage("patroni")
    wait_for("the slot on the primary", n1.slot_position, 60, 0.2)
    n1.exec("pgbackrest", "--stanza=demo", "stanza-create")
    n1.exec("pgbackrest", "--stanza=demo", "backup", timeout=120)
    writer = context.load(pause=0.02)
    consumer = Consumer(cluster)
    consumer.start()
    context.more.append(consumer.stop)
    n2.manage("patroni")
    wait_ready(cluster, n1, n2)
    return cluster, writer, consumer


def wait_slot_follows(primary, standby):
    wait_for(f"the slot on {primary}", primary.slot_position, 10)
    (position,), = wait_for("the end of the promotion", lambda: primary.sql("select pg_current_wal_lsn() - '0/0'"), 30)

    def has_passed():
        primary.sql("select pg_log_standby_snapshot()")
        return standby.slot_position() > position
    wait_for(f"the slot on {standby} has passed {position}", has_passed, 60, 0.5)


def wait_ready(cluster, primary, standby, declared=True):
    """As the manual asks: the standby streams and is synchronous, and its copy of a declared slot advances."""
    wait_for(f"{primary} is primary", lambda: cluster.leader() is primary, 60, 0.2)
    if declared:
        wait_slot_follows(primary, standby)

    def is_listed_as_streaming():  # Patroni restarts its standby to copy the slot, and reports it a cycle later
        member = json.loads(cluster.key(f"members/{standby}") or "{}")
        return member.get("state") == "running" and member.get("replication_state") == "streaming"
    wait_for(f"{standby} is listed as streaming", is_listed_as_streaming, 60, 0.2)
    cluster.wait_sync(60, standby)
    primary.sql("select pg_switch_wal()")


def switch_over(writer, consumer, program, primary, standby, declared=True):
    """With changes in the slot that the consumer has not read yet. Returns the write gap."""
    consumer.stop()
    began = now()
    writer.wait_writes()
    primary.exec(program, "-c", CONFIG, "switchover", "--leader", primary.name, "--candidate", standby.name, "--force")
    writer.wait_writes()
    gap = writer.gap(began)
    consumer.start()
    wait_ready(primary.cluster, standby, primary, declared)
    consumer.wait_for_all(writer)
    return gap


def check_archive(primary):
    """Every segment up to now is in the repository, on one timeline or another."""
    last = int(primary.sql("select pg_walfile_name(pg_switch_wal())")[0][0][8:], 16)

    def complete():
        names = primary.exec("find", "/shared/repo/archive", "-type", "f")
        missing = set(range(1, last + 1)) - {int(n, 16) for n in re.findall(r"/[0-9A-F]{8}([0-9A-F]{16})-", names)}
        if missing:
            raise ValueError(f"segments {sorted(missing)} are missing")
        return True
    wait_for("an archive without gaps", complete, 30, 0.3)


def wait_no_alarms(cluster):
    def none():
        if active := {node: alarms for node in cluster.data if (alarms := node.alarms())}:
            raise ValueError(active)
        return True
    wait_for("no alarms", none, 20, 0.3)


def wait_records_deleted(cluster, standby):
    wait_for("no records of a pgvigil leader",
             lambda: all(cluster.key(f"pgvigil/{name}") is None for name in LEADER_RECORDS), 20, 0.3)
    wait_for(f"no archive slot on {standby}", lambda: not standby.sql(
        "select from pg_replication_slots where slot_name = 'pgvigil_archive'"), 30, 0.3)


@case("migrate-from-patroni")
def migrate_from_patroni(context):
    """Node by node under load, with one switchover and Patroni's file, and back. No clone, lost row or change."""
    cluster, writer, consumer = under_patroni(context)
    n1, n2 = cluster.nodes
    for node in cluster.nodes:
        node.exec("pgvigil-sidecar", "--check-config", CONFIG)
        node.exec("touch", f"{PGDATA}/original-{node.name}")  # a clone, a restore or a rewind would remove it

    n2.manage("pgvigil")
    wait_ready(cluster, n1, n2)
    there = switch_over(writer, consumer, "patronictl", n1, n2)
    n1.manage("pgvigil")
    wait_ready(cluster, n2, n1)
    assert n2.rest("/patroni")[1]["timeline"] == 2, "the primary changed more than once"
    wait_no_alarms(cluster)
    check_archive(n2)
    called = {node: node.callbacks() for node in cluster.nodes}

    n1.manage("patroni")
    wait_ready(cluster, n2, n1)
    back = switch_over(writer, consumer, "pgvigilctl", n2, n1)
    wait_records_deleted(cluster, n2)
    n2.manage("patroni")
    wait_ready(cluster, n1, n2)
    assert n1.rest("/patroni")[1]["timeline"] == 3, "the primary changed more than once"
    check_archive(n1)

    context.settle()
    consumer.wait_for_all(writer)
    for node in cluster.nodes:
        node.exec("test", "-e", f"{PGDATA}/original-{node.name}")
    assert called[n1] == ["on_start replica demo"], called
    assert called[n2] == ["on_start replica demo", "on_role_change primary demo"], called
    return f"write gap {there:.1f} s to pgvigil, {back:.1f} s back; {len(consumer.seen)} changes consumed"


def patch(node, settings):
    status, said = node.rest("/config", "PATCH", settings, timeout=10)
    assert status == 200, said


def check_refused_key(primary, standby):
    """Patroni accepts it. The check finds it on a member that still runs Patroni, and pgvigil raises the alarm."""
    def refusal():
        try:
            primary.exec("pgvigil-sidecar", "--check-config", CONFIG)
        except CommandFailed as error:
            return "would not be enforced" in error.said
        return False
    patch(primary, {"postgresql": {"pg_ident_primary": ["admins root postgres"]}})
    wait_for("the check to fail", refusal, 20, 0.5)
    wait_for("the alarm", lambda: "use postgresql.pg_ident," in standby.alarms()["config-invalid"], 20, 0.3)
    patch(standby, {"postgresql": {"pg_ident_primary": None}})
    wait_for("the check to pass", lambda: not refusal(), 20, 0.5)


@case("migrate-from-patroni-5")
def migrate_from_patroni_5(context):
    """A strict cluster in two sites moves from PyPI's Patroni 5.0 and back, with its logical slot, by the manual."""
    cluster, writer, consumer = under_patroni(context, patroni.latest_package())
    n1, n2 = cluster.nodes
    assert n1.rest("/patroni")[1]["patroni"]["version"] == patroni.LATEST
    patch(n1, {"synchronous_mode_strict": True, "synchronous_cross_site": "remote_only"})
    for node in cluster.nodes:
        node.exec("pgvigil-sidecar", "--check-config", CONFIG)
        node.exec("touch", f"{PGDATA}/original-{node.name}")

    n2.manage("pgvigil")
    wait_ready(cluster, n1, n2)
    writer.wait_writes()
    report = n2.exec("pgvigilctl", "-c", CONFIG, "doctor", check=False)
    assert "runs Patroni" in report and "leader lease" not in report, report
    check_refused_key(n1, n2)
    there = switch_over(writer, consumer, "patronictl", n1, n2)
    n1.manage("pgvigil")
    wait_ready(cluster, n2, n1)
    wait_no_alarms(cluster)

    patch(n2, {"slots": {SLOT: None}, "ignore_slots": [{"name": SLOT}]})
    n1.manage("patroni")
    wait_ready(cluster, n2, n1, declared=False)
    back = switch_over(writer, consumer, "pgvigilctl", n2, n1, declared=False)
    n2.manage("patroni")
    wait_ready(cluster, n1, n2, declared=False)
    consumer.stop()
    wait_for("an idle slot",
             lambda: n1.sql("select from pg_replication_slots where slot_name = %s and not active", SLOT), 20)
    script = (REPOSITORY / "docs/replication/slots.md").read_text().split("## Going back to Patroni")[1].split("```")[1]
    n1.exec("env", "database=postgres", f"slot={SLOT}", "sh", "-ec", script.removeprefix("sh"))
    patch(n1, {"slots": DECLARED, "ignore_slots": None})
    consumer.start()
    wait_ready(cluster, n1, n2)
    assert n1.rest("/patroni")[1]["timeline"] == 3, "the primary changed more than once"
    check_archive(n1)

    context.settle()
    consumer.wait_for_all(writer)
    for node in cluster.nodes:
        node.exec("test", "-e", f"{PGDATA}/original-{node.name}")
    return f"write gap {there:.1f} s to pgvigil, {back:.1f} s back; {len(consumer.seen)} changes consumed"


@case("failover-beside-patroni")
def failover_beside_patroni(context):
    """While the two are mixed, each takes over from the other, and the former primary rejoins."""
    cluster, writer, consumer = under_patroni(context)
    n1, n2 = cluster.nodes
    n2.manage("pgvigil")
    wait_ready(cluster, n1, n2)

    # Patroni loses etcd, and stays primary for as long as pgvigil acknowledges it (failsafe_mode).
    etcds = [Node(cluster, "etcd", 10 + number, True) for number in range(3)]
    assert [node.ip for node in etcds] == cluster.etcds.ips
    n1.cut(etcds)
    wait_for(f"{n2} has acknowledged {n1}",
             lambda: evidence.message("failsafe: acknowledged ") in n2.logs(), 30, 0.3)
    wait_for(f"{n2} is primary", lambda: n2.rest("/primary")[0] == 200, 90, 0.2)
    assert n1.sql("select pg_is_in_recovery()") == [(True,)], f"{n2} was promoted before {n1} had stepped down"
    n1.heal()
    wait_ready(cluster, n2, n1)
    consumer.wait_for_all(writer)

    os.kill(n2.postmaster(), signal.SIGKILL)
    wait_ready(cluster, n1, n2)
    wait_records_deleted(cluster, n2)
    check_archive(n1)
    context.settle()
    consumer.wait_for_all(writer)
