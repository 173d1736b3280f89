"""The short lease (N1 to N5): a lost primary is replaced before its ttl ends, and nothing else is."""
import contextlib
import os
import re
import shlex
import signal
import subprocess
import threading

import psycopg2

from lab import backup, engine_api, stall
from lab.cluster import BIN, PASSWORDS, wait_for
from lab.docker import pid_of
from lab.proc import SIDECAR
from scenarios import backups
from scenarios.apart import container_of, up_apart
from scenarios.etcd import freeze_etcd, thaw_etcd, up_external, wait_failsafe
from scenarios.members import restart_sidecar, roles, wait_renewals
from scenarios.pinned import SideBySide
from scenarios.stall import holds

from . import case, now, unharmed, within

LEAST = {"short_lease": 2}
HALT = "halting all child processes"
RELEASE = "leader-lost"


def wait_short_lease(primary, seconds):
    wait_for(f"a short lease of {seconds} s", lambda: primary.metric("pgvigil_short_lease_seconds") == seconds, 40, 0.1)


def up(context, seconds, **dcs):
    cluster = context.up(ttl=10, dcs=dcs)
    context.load()
    primary, standby = roles(cluster)
    wait_short_lease(primary, seconds)
    return cluster, primary, standby


def assert_no_halt(cluster):
    for node in cluster.data:
        assert HALT not in node.logs(), f"{node} was halted"
        assert RELEASE not in node.logs(), f"{node} released its leader's key"


# ---- a lost node ----

def lose_primary(context, seconds, raft_leader_there, **dcs):
    cluster, old, new = up(context, seconds, **dcs)
    if raft_leader_there:
        cluster.pin_raft_leader(old)
    else:
        cluster.move_raft_leader(cluster.witness)
    wait_short_lease(old, seconds)
    elected, began = cluster.elections(), now()
    old.cut()
    old.kill()
    context.writer.wait_writes(30)
    gap = context.writer.gap(began - 1)
    assert RELEASE in new.logs(), "the key was left to expire"
    assert not raft_leader_there or cluster.elections() > elected, "the raft leader was moved before the node was lost"
    old.start()
    assert context.settle() is new
    wait_short_lease(new, seconds)
    return within("write gap", gap, seconds + 0.5)


@case("short-lease-node-lost")
def node_lost(context):
    """By default, a lost primary is replaced after half of ttl."""
    return lose_primary(context, 5, False)


@case("short-lease-node-lost-2s")
def node_lost_least(context):
    return lose_primary(context, 2, False, **LEAST)


@case("short-lease-node-lost-with-raft-leader")
def node_lost_with_raft_leader(context):
    return lose_primary(context, 2, True, **LEAST)


class Session:
    """Runs one statement again and again through the node's Unix socket, and notes when it last ended."""

    def __init__(self, node, statement, cancels=False):
        self.connection = psycopg2.connect(host=f"/proc/{pid_of(node.container)}/root/tmp", user="postgres",
                                           password=PASSWORDS["postgres"], dbname="postgres",
                                           options="-c pgvigil.hold_commits=off")
        self.connection.autocommit = True
        self.last = 0.0
        self.ended = threading.Event()
        threading.Thread(target=self._run, args=(statement,), daemon=True).start()
        if cancels:
            # Without the hold, a commit whose wait for the standby is canceled is reported as done.
            loop = f"while kill -INT {self.connection.get_backend_pid()}; do sleep 0.1; done"
            node.exec("sh", "-c", f"({loop}) >/dev/null 2>&1 &")
        wait_for(statement, lambda: self.last, 10)

    def _run(self, statement):
        with (contextlib.suppress(psycopg2.OperationalError, psycopg2.InterfaceError),
              self.connection.cursor() as cursor):
            while not self.ended.wait(0.01):
                with contextlib.suppress(psycopg2.errors.QueryCanceled):
                    cursor.execute(statement)
                    self.last = now()
        self.ended.set()


def partition(context, sidecar_stops):
    _, old, new = up(context, 2, **LEAST)
    both = SideBySide(context, old, new)
    sessions = {"read": Session(old, "select count(*) from pg_class"),
                "canceled wait": Session(old, "insert into pinned values ('canceled', 0)", cancels=True)}
    context.more.extend(session.ended.set for session in sessions.values())
    wait_short_lease(old, 2)
    postmaster, began = old.postmaster(), now()
    old.cut()
    if sidecar_stops:
        assert old.signal(SIDECAR, signal.SIGSTOP) == 1
    wait_for(f"{new} takes local commits", lambda: both.new.acks, 30)
    if not sidecar_stops:
        asked = old.exec("curl", "-so/dev/null", "-w%{http_code}", f"http://{old.ip}:8008/leader")
        assert asked == "503", asked
    assert RELEASE in new.logs() and HALT in old.logs()
    wait_for("the end of the old primary", lambda: old.postmaster() != postmaster, 20)
    old.signal(SIDECAR, signal.SIGCONT)
    old.heal()
    assert context.settle() is new
    for name, session in sessions.items():
        assert began < session.last < both.new.acks[0], f"{name} ended {session.last - began:.2f} s after the cut"
    return both.judge()


@case("short-lease-partition")
def partitioned(context):
    """After the successor's first commit, the old primary completes no local commit, canceled wait or read."""
    return partition(context, False)


@case("short-lease-partition-sidecar-stopped")
def partitioned_without_sidecar(context):
    return partition(context, True)


# ---- faults that must cause no failover ----

def last_for(seconds):
    began = now()
    wait_for("the fault has lasted", lambda: now() > began + seconds, seconds + 20, 0.05)


def stop_sidecar(node):
    assert node.signal(SIDECAR, signal.SIGSTOP) == 1
    last_for(3)
    node.signal(SIDECAR, signal.SIGCONT)


def cut(*pairs):
    for node, others in pairs:
        node.cut(others)
    last_for(3)
    for node, _ in pairs:
        node.heal()


def stall_disks(cluster):
    with contextlib.ExitStack() as stack:
        for node in cluster.nodes:
            stack.enter_context(stall.slow_etcd(node, 1000))
        last_for(5)


def lose_packets(cluster):
    for node in cluster.nodes:
        node.lose(20)
    last_for(5)
    for node in cluster.nodes:
        node.heal()


def lose_witness(cluster):
    cluster.witness.cut()
    last_for(5)
    cluster.witness.heal()


@case("short-lease-harmless-faults")
def harmless_faults(context):
    """With the least short lease, none of these causes a failover or ends a session."""
    cluster, primary, standby = up(context, 2, **LEAST)
    session, postmaster = primary.connect(), primary.postmaster()
    context.more.append(session.close)
    cluster.move_raft_leader(cluster.witness)
    faults = {
        "the standby's sidecar stopped": lambda: stop_sidecar(standby),
        "the standby's sidecar killed": lambda: restart_sidecar(standby),
        "the primary's sidecar stopped": lambda: stop_sidecar(primary),
        "etcd's disks stalled": lambda: stall_disks(cluster),
        "one link cut": lambda: cut((primary, [standby])),
        "the whole network cut": lambda: cut((primary, [standby, cluster.witness]), (standby, [cluster.witness])),
        "packets lost": lambda: lose_packets(cluster),
        "the witness lost": lambda: lose_witness(cluster),
    }
    halted = []
    for name, fault in faults.items():
        cluster.wait_sync()
        restart_sidecar(primary)  # a new one knows of no earlier noise (N5)
        wait_short_lease(primary, 2)
        wait_renewals(primary, 1)
        halts = primary.logs().count(HALT)
        fault()
        context.writer.wait_writes(30)
        wait_renewals(primary, 1)
        session.cursor().execute("select")
        assert primary.postmaster() == postmaster and RELEASE not in standby.logs(), name
        halted += [name] * (primary.logs().count(HALT) > halts)
    assert context.settle() is primary
    assert not {"the standby's sidecar stopped", "the standby's sidecar killed", "the witness lost"} & set(halted)
    return f"halted by: {', '.join(halted)}"


@case("short-lease-halt-alarm")
def halt_alarm(context):
    """A halt is reported and turns the short lease off for a while. The alarm's command prevents the next one."""
    cluster, primary, standby = up(context, 2, **LEAST)
    postmaster = primary.postmaster()
    stop_sidecar(primary)
    context.writer.wait_writes(10)
    message = wait_for("the alarm", lambda: primary.alarms().get("postgres-halted"), 10, 0.2)
    holds("no short lease", 3, lambda: primary.metric("pgvigil_short_lease_seconds") == 0)
    assert set(primary.alarms()) == {"postgres-halted"} and cluster.sync_standbys() == [standby.name]
    primary.ctl(*shlex.split(re.search(r'"pgvigilctl (.*?)"', message).group(1)), "--force")
    restart_sidecar(primary)
    wait_renewals(primary, 1)
    stop_sidecar(primary)
    assert primary.logs().count(HALT) == 1 and primary.postmaster() == postmaster
    assert context.settle() is primary


@case("short-lease-ordinary-day")
def ordinary_day(context):
    """At the default, restarts of the sidecars, a pause and a new length halt nothing and cost clients nothing."""
    cluster = up_apart(context, ttl=10)
    context.load()
    primary, standby = roles(cluster)
    wait_short_lease(primary, 5)
    started, began = primary.sql("select pg_postmaster_start_time()"), now()
    for node in primary, standby:
        restart_sidecar(node)
        wait_for("the next short lease",
                 lambda n=node: primary.logs().count("short lease: granted") > (n is standby) + 1, 30, 0.2)
    primary.ctl("pause", "--wait")
    wait_for("suspended fencing", lambda: "lifted" in cluster.key("pgvigil/release"), 20, 0.2)
    wait_short_lease(primary, 0)
    primary.ctl("resume", "--wait")
    wait_short_lease(primary, 5)
    primary.ctl("edit-config", "--force", "-s", "short_lease=3")
    wait_short_lease(primary, 3)
    # A sidecar that exits in order leaves its successor the rest of the ttl. The supervisor would stop the container.
    (command,) = (line for _, line in primary.processes() if re.search(SIDECAR, line))
    assert primary.signal(r"^\S*pgvigil-guard --supervise", signal.SIGSTOP) >= 1
    wait_renewals(primary, 1)
    assert primary.signal(SIDECAR, signal.SIGTERM) == 1
    last_for(4)
    primary.exec("sh", "-c", f"{command} >/dev/null 2>&1 &")
    wait_short_lease(primary, 3)
    assert standby.rest("/pgvigil/short-lease", "POST", {"ask": "grant"})[0] == 400
    assert standby.rest("/pgvigil/short-lease", "POST", {"ask": "identify"}, auth=False)[0] == 401
    words = unharmed(context.writer, primary, None, began)  # the postmaster is in another container
    assert context.settle() is primary
    assert primary.sql("select pg_postmaster_start_time()") == started
    guard_log = engine_api.logs(container_of(primary))
    assert "guard: started" in guard_log and HALT not in guard_log
    return words


# ---- an etcd that accepts no rewrite ----

def restart_grantor(context, primary, standby, seconds):
    postmaster, began = primary.postmaster(), now()
    wait_short_lease(primary, 0)
    assert standby.signal(SIDECAR, signal.SIGKILL) == 1
    context.writer.wait_writes(30, after=now() + seconds + 1)
    assert_no_halt(context.cluster)
    return unharmed(context.writer, primary, postmaster, began)


@case("short-lease-etcd-down")
def etcd_down(context):
    """In failsafe mode, the leader returns its short lease, so the standby's sidecar can restart without etcd."""
    cluster, primary, standby = up(context, 2, failsafe_mode=True, **LEAST)
    wait_failsafe(cluster)
    freeze_etcd(cluster)
    words = restart_grantor(context, primary, standby, 2)
    thaw_etcd(cluster)
    assert context.settle() is primary
    wait_short_lease(primary, 2)
    return words


@case("short-lease-etcd-full")
def etcd_full(context):
    cluster, etcd = up_external(context, quota=4 << 20, ttl=10)
    context.load()
    primary, standby = roles(cluster)
    wait_short_lease(primary, 5)
    etcd.fill()
    return restart_grantor(context, primary, standby, 5)


# ---- load ----

@case("short-lease-load", soak=True)
def load(context):
    """An hour of pgbench with full backups and clones causes no halt at the default."""
    cluster = context.make(data=3, ttl=10, shared=True)
    primary, _ = backups.begin(context, {**backups.VOLUME, "repo1-retention-full": "1"})
    cloned = next(node for node in cluster.data if node is not primary and node.name not in cluster.sync_standbys())
    environment = {**os.environ, "PGHOST": primary.ip, "PGUSER": "postgres", "PGPASSWORD": PASSWORDS["postgres"]}
    subprocess.run([f"{BIN}/pgbench", "-iqs20"], env=environment, check=True, capture_output=True, timeout=600)
    ends, rounds, samples = now() + 3600, 0, []
    with subprocess.Popen([f"{BIN}/pgbench", "-c8", "-R150", "-T4000"], env=environment,
                          stdout=subprocess.DEVNULL) as bench:
        context.more.append(bench.kill)
        try:
            while now() < ends:
                backup.take(cluster, "full")
                cloned.ctl("reinit", cloned.name, "--force", "--wait", timeout=600)
                rest = now() + 60
                while now() < rest:
                    samples.append(primary.metric("pgvigil_short_lease_seconds") == 5)
                    last_for(1)
                assert bench.poll() is None, "pgbench has failed"
                assert_no_halt(cluster)
                rounds += 1
        finally:
            bench.kill()
    assert context.settle(timeout=600) is primary
    held = sum(samples) / len(samples)
    assert held > 0.9, f"the short lease was held for only {held:.0%} of the time"
    late = primary.logs().count("has not renewed it in time")
    return f"{rounds} backups and clones, {late} late grants, held for {held:.1%} of the time"
