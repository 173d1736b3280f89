"""The Services and the chart's proxy as applications meet them, while another Service changes every second."""
import contextlib
import itertools
import threading
import time

import yaml

from kubelab.checkout import block_of
from kubelab.client import IMAGE, Client, Writer
from kubelab.cluster import wait_for
from kubelab.release import container_status
from kubelab.tls import wait_rollout
from lab.docker import CommandFailed, docker
from suite.speed import within

from . import case

WAL_MB_A_SECOND = 50


@contextlib.contextmanager
def every_second(action):
    def repeat():
        for turn in itertools.count():
            began = time.monotonic()
            with contextlib.suppress(CommandFailed):
                action(turn)
            if ended.wait(max(0.0, began + 1 - time.monotonic())):
                return
    ended = threading.Event()
    thread = threading.Thread(target=repeat)
    thread.start()
    try:
        yield
    finally:
        ended.set()
        thread.join()


def changing_service(release):
    """kube-proxy then applies each change only after its minimum sync period."""
    return every_second(lambda turn: release.apply({
        "apiVersion": "v1", "kind": "Service", "metadata": {"name": "other"},
        "spec": {"ports": [{"name": "any", "port": 1000 + turn}]}}))


def switch_over(release, primary):
    release.in_container(primary, "sidecar", "pgvigilctl", "switchover", "--force")
    return release.wait_primary(other_than=primary)


def wait_every_lane(writer, lanes):
    since = writer.now()
    wait_for("a commit on every connection",
             lambda: len({line[2] for line in writer.lines(since) if line[0] == "A"}) == lanes, 30, 0.5)


@case("no-session-stays-on-a-standby")
def strays(context):
    """Connections that reach the former primary after a switchover end by themselves, also if no controller saw it."""
    release, primary = context.up()
    writer = context.writer = Writer(release, release.free_node(), lanes=4, pool="db-primary").start()
    began = writer.now()
    with changing_service(release):
        for _ in range(3):
            switch_over(release, primary)
            wait_every_lane(writer, 4)
            primary = release.wait_healthy()
        refused = [float(line[1]) for line in writer.lines(began) if line[0] == "O"]
        moves = [moment for moment, kind, names in context.watch.changes if kind == "slices" and names]
        late = max((moment - max(move for move in moves if move <= moment + 1) for moment in refused), default=0)

        release.kubectl("scale", "deployment/db-controller", "--replicas=0")
        wait_for("the controllers' end", lambda: not release.pods("controller"), 60)
        unattended = writer.now()
        release.in_container(primary, "sidecar", "pgvigilctl", "switchover", "--force")
        wait_for("a session on the standby", lambda: any(line[0] == "O" for line in writer.lines(unattended)), 60)
        release.kubectl("scale", "deployment/db-controller", "--replicas=2")
        wait_every_lane(writer, 4)
    context.settle(began, 60, moves=4)
    return within(f"{len(refused)} refused statements; the last after the Service's move", late, 5)


@case("reads-under-bulk-load")
def bulk_load(context):
    """No read is refused under a bulk load, nor when the standby then really lags. A rollout completes under it."""
    release, primary = context.up()
    standby = release.sync_standby()
    reader = Client(release, release.free_node(), {"reader": ["reader.py", "db-reads"]}).start()

    def wait_reads(kind):
        since = time.time()
        wait_for(f"a read of kind {kind}", lambda: any(line[0] == kind for line in reader.notes("reads", since)), 60, 1)

    def write_wal(_):
        reader.exec("psql", "-h", "db-primary", "-c",
                    "select pg_logical_emit_message(true, 'load', repeat('x', 1000000))"
                    f" from generate_series(1, {WAL_MB_A_SECOND})")

    def roll(value):
        start = time.monotonic()
        release.upgrade(**{"podAnnotations.roll": value})
        wait_rollout(release)
        assert release.sync_standby(), "the rollout was complete before there was a second copy"
        return time.monotonic() - start

    wait_reads("S")
    with changing_service(release), every_second(write_wal):
        began, first = time.time(), release.sql("select pg_current_wal_lsn()")[0]
        wait_for("1 GB of WAL", lambda: release.sql(f"select pg_current_wal_lsn() - '{first}' > 1e9") == ["t"], 180, 2)
        rate = 1000 / (time.time() - began)
        assert {line[0] for line in reader.notes("reads", began)} == {"S"}
        release.sql("select pg_wal_replay_pause()", standby)
        wait_reads("P")
        release.sql("select pg_wal_replay_resume()", standby)
        wait_reads("S")
        refused = [line for line in reader.notes("reads", began) if line[0] == "E"]
        assert not refused, refused
        assert release.wait_healthy() == primary
        loaded = roll("loaded")
    idle = roll("idle")
    reader.remove()
    return within(f"{rate:.0f} MB/s; an idle rollout took {idle:.0f} s, and a loaded one", loaded, 1.5 * idle)


def proxy_of_the_manual(release):
    more = yaml.safe_load(block_of("configure/applications.md", "haproxy.cfg").replace("NAMESPACE", release.namespace))
    more["initContainers"][0].update(image=IMAGE, securityContext={"allowPrivilegeEscalation": False,
                                                                   "capabilities": {"drop": ["ALL"]}})
    return more


@case("proxy-in-the-pod", own=True)
def proxy(context):
    """A client without timeouts outlives a rollout and a lost node. A new sidecar or a DNS outage ends no session."""
    release, _ = context.up()
    context.installed = None
    host = f"db-primary.{release.namespace}.svc"
    writer = context.writer = Writer(release, release.free_node(), pool=host).start(proxy_of_the_manual(release))
    assert writer.exec("psql", "-Atc", "select 1", f"host={host} sslmode=verify-full sslrootcert=/tls/ca.crt") == "1"
    began = writer.now()
    with changing_service(release):
        release.upgrade(**{"podAnnotations.roll": "once"})
        wait_rollout(release)
        wait_every_lane(writer, 2)
        primary = release.wait_healthy()
        switched = writer.gap(began)

        since = writer.now()
        sidecar = container_status(release.pod(primary), "sidecar")
        context.machine.container_task(release.node_of(primary), sidecar, "kill", "-s", "SIGKILL")
        wait_for("a new sidecar",
                 lambda: container_status(release.pod(primary), "sidecar")["restartCount"] > sidecar["restartCount"],
                 30)
        release.wait_healthy()
        dns = ("-n", "kube-system", "scale", "deployment/coredns")
        replicas = release.get("-n", "kube-system", "deployment/coredns")["spec"]["replicas"]
        release.kubectl(*dns, "--replicas=0")
        try:
            writer.wait_writes(90, after=writer.now() + 45)  # longer than HAProxy's default hold
        finally:
            release.kubectl(*dns, f"--replicas={replicas}")
        assert {line[0] for line in writer.lines(since)} == {"A"}
        release.kubectl("-n", "kube-system", "rollout", "status", "deployment/coredns", "--timeout=60s", timeout=70)

        node, survivor, since = release.node_of(primary), release.sync_standby(), writer.now()
        try:
            context.machine.cut(node)
            docker("kill", context.machine.container(node))
            wait_every_lane(writer, 2)
            writer.stop()
            lost = writer.gap(since)
            assert not writer.missing(survivor)
        finally:
            docker("start", context.machine.container(node))
    return within(f"write gaps: rollout {switched[1] - switched[0]:.1f} s, lost node", lost[1] - lost[0], 7.5)
