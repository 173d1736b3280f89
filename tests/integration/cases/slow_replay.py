"""A planned handover waits for its successor's replay while the primary still serves."""
import contextlib
import itertools
import json
import re
import threading

import psycopg2

from lab import cold_disk
from lab.cluster import Timeout, wait_for
from lab.docker import docker
from scenarios import evidence
from scenarios.members import roles, switch
from scenarios.standbys import set_delay

from . import Skip, case, now, within

READS_PER_S = 100
PAGES = 12000
PATIENCE_S = 5
METRIC = "pgvigil_promotion_replay_seconds"


class ColdStandby:
    """Replay of each update needs a read, because its page has left the standby's caches since the last checkpoint."""

    def __init__(self, context, **options):
        def edit(_, config):
            config.get("postgresql", {}).get("parameters", {}).update(shared_buffers="128MB", checkpoint_timeout="1h")
        if not cold_disk.can_limit_reads():
            raise Skip("needs the cgroup v1 controller blkio")
        cluster = context.up(edit=edit, **options)
        self.primary, self.standby = roles(cluster)
        self.standby.stop()
        config = cluster.config_of(self.standby)
        config["postgresql"]["parameters"]["shared_buffers"] = "8MB"
        self.standby.configure(config)
        cold_disk.start_with_limited_reads(self.standby, READS_PER_S, 100)
        cluster.wait_sync(120)
        self.writer = context.load()
        self.primary.sql("create table cold (n int, filler char(900)) with (fillfactor = 10, autovacuum_enabled = off);"
                         f"insert into cold select 0, '' from generate_series(1, {PAGES})", timeout=60)
        lsn, path = self.primary.sql("select pg_current_wal_lsn(), pg_relation_filepath('cold')")[0]
        wait_for("replay", lambda: self.standby.sql("select pg_last_wal_replay_lsn() >= %s", lsn)[0][0], 60, 0.1)
        cold_disk.evict_cache(self.standby.volume, f"pg/data/{path}")
        self.pages = (number * 7919 % PAGES for number in itertools.count())  # in no order that is read ahead

    def add_backlog(self, seconds):
        rows = [f"({page},1)" for page in itertools.islice(self.pages, int(seconds * READS_PER_S))]
        self.primary.sql("set enable_seqscan = off;" + "".join(
            f"update cold set n = 1 where ctid = '{row}';" for row in rows), timeout=60)

    def wait_estimate(self, seconds):
        def published():
            return json.loads(self.primary.cluster.key(f"members/{self.standby.name}")).get("pgvigil_replay_ms", 0)
        wait_for(f"an estimate above {seconds} s", lambda: published() > 1000 * seconds, 40, 0.1)

    @contextlib.contextmanager
    def overload(self):
        """Up to 2.5 times the updates that the standby can replay."""
        done = threading.Event()

        def update():
            with contextlib.suppress(psycopg2.Error):  # the handover ends it
                while not done.wait(0.2):
                    self.add_backlog(0.5)
        thread = threading.Thread(target=update)
        thread.start()
        try:
            yield
        finally:
            done.set()
            thread.join()

    def gap(self, began):
        assert self.primary.cluster.wait_leader(90, other_than=self.primary) is self.standby
        self.writer.wait_writes(90)
        return self.writer.gap(began)


def slow_failovers(node):
    checks = json.loads(node.exec("pgvigilctl", "-c", node.config_path, "doctor", "-f", "json", check=False))["checks"]
    return [found for check in checks for found in check["findings"] if found["code"] == "slow-failover"]


def finish(context):
    """Drops the table, because the comparison of the copies would read it slowly."""
    context.cluster.wait_leader().sql("drop table cold", timeout=60)
    context.settle()


@case("slow-replay-awaited")
def awaited(context):
    """A switchover waits out 15 s of replay while clients write, and doctor warns meanwhile."""
    cold = ColdStandby(context)
    assert not slow_failovers(cold.primary)
    cold.add_backlog(15)
    cold.wait_estimate(5)
    assert cold.standby.metric(METRIC) > 5 and slow_failovers(cold.primary)
    began = now()
    cold.primary.ctl("switchover", "--force")
    took, gap = now() - began, cold.gap(began)
    assert evidence.planned(cold.primary, "await replay") and gap < took / 2, (gap, took)
    finish(context)
    return f"the switchover took {took:.1f} s; " + within("write gap", gap, 1.0)


@case("slow-replay-without-estimate")
def without_estimate(context):
    """A switchover right after a burst waits for its few hundred kilobytes, for which there is no estimate yet."""
    cold = ColdStandby(context)
    cold.add_backlog(10)
    began = now()
    assert switch(cold.primary, cold.standby) == 200
    took, gap = now() - began, cold.gap(began)
    assert gap < took / 2, (gap, took)
    finish(context)
    return f"the switchover took {took:.1f} s; " + within("write gap", gap, 1.0)


@case("slow-replay-remedy")
def remedy(context):
    """While replay falls further behind, a switchover is refused. After the runbook's checkpoint it is quick."""
    cold = ColdStandby(context)
    with cold.overload():
        cold.wait_estimate(5)
        assert switch(cold.primary, cold.standby) == 503 and not cold.primary.alarms()
        cold.primary.ctl("edit-config", "--force", "-p", "recovery_prefetch=off")
        wait_for("the setting", lambda: cold.standby.sql("show recovery_prefetch") == [("off",)], 30, 0.2)
        cold.primary.sql("checkpoint", timeout=60)
        began = now()
        cold.primary.ctl("switchover", "--force")
    took, gap = now() - began, cold.gap(began)
    assert gap < took / 2, (gap, took)
    finish(context)
    return f"the switchover took {took:.1f} s; " + within("write gap", gap, 1.0)


@case("slow-replay-refused")
def refused(context):
    """The refusal names the option that accepts the delay, and that option works."""
    cold = ColdStandby(context)
    with cold.overload():
        cold.wait_estimate(5)
        said = cold.primary.ctl("switchover", "--force", ok=False)
        assert "--accept-delay" in said and context.cluster.leader() is cold.primary, said
        began = now()
        cold.primary.ctl("switchover", "--force", "--accept-delay")
    gap = cold.gap(began)
    finish(context)
    return f"write gap {gap:.1f} s"


@case("slow-replay-failover")
def failover(context):
    """A manual failover, which Patroni's tools can request too, does not wait and loses nothing."""
    cold = ColdStandby(context)
    cold.add_backlog(12)
    cold.wait_estimate(5)
    began = now()
    cold.primary.ctl("failover", "--force", "--candidate", cold.standby.name)
    gap = cold.gap(began)
    assert not evidence.planned(cold.primary, "await replay")
    finish(context)
    return f"write gap {gap:.1f} s"


@case("container-stop-grace-10-backlog")
def stop_in_grace(context):
    """A stop with a grace of 10 s gives up its wait for 25 s of replay in time, and nothing is killed."""
    cold = ColdStandby(context, grace=10, docker_options=["--stop-signal", "SIGINT"])
    cold.add_backlog(25)
    cold.wait_estimate(12)
    began = now()
    cold.primary.stop(10)
    took = now() - began
    assert docker("inspect", "-f", "{{.State.ExitCode}}", cold.primary.container) != "137", "it had to be killed"
    assert evidence.planned(cold.primary, "await replay")
    gap = cold.gap(began)
    evidence.assert_no_shutdown_timed_out(cold.primary)
    cold.primary.start()
    finish(context)
    evidence.assert_handed_over(cold.primary)
    return f"the stop took {took:.1f} s; write gap {gap:.1f} s"


def with_steps_in_log(_, config):
    config["log"] = {**config.get("log", {}), "level": "DEBUG"}


@case("replay-not-awaited")
def not_awaited(context):
    """The wait ends at once for a warm standby, also inside a record, and for paused or delayed replay."""
    cluster = context.up(edit=with_steps_in_log)
    waits = []

    def hand_over(name):
        primary, standby = roles(cluster)
        assert standby.metric(METRIC) == 0 and not slow_failovers(primary)
        assert switch(primary, standby) == 200
        steps = re.findall(r"step: read flush position \w+ (?:in|after) (\d+) ms.*?step: await replay \w+ \w+ (\d+) ms",
                           primary.logs(), re.DOTALL)
        took = sum(map(int, steps[-1])) / 1000
        assert took < PATIENCE_S, f"{name}: the wait was given up"
        waits.append(within(name, took, 0.05))

    def write_backlog(name):
        primary, standby = roles(cluster)
        primary.sql(f"create table {name} as select repeat('x', 900) from generate_series(1, 15000)", timeout=60)
        wait_for("the report", lambda: "pgvigil_replay_waits" in cluster.key(f"members/{standby.name}"), 30, 0.2)

    hand_over("idle")
    cluster.wait_healthy()
    primary, standby = roles(cluster)
    session = primary.connect()
    context.more.append(session.close)

    def ends_inside_record():
        session.cursor().execute("select pg_logical_emit_message(true, 'p', repeat('x', 100000))")
        with contextlib.suppress(Timeout):  # a checkpoint has flushed the rest of the record
            return wait_for("the report", lambda: standby.rest("/patroni")[1]["pgvigil"].get("awaits_wal"), 5, 0.1)
        return False
    wait_for("WAL that ends inside a record", ends_inside_record, 60)
    hand_over("open transaction")
    cluster.wait_healthy()
    context.load().wait_writes(30)
    hand_over("load")
    cluster.wait_healthy()
    roles(cluster)[1].sql("select pg_wal_replay_pause()")
    write_backlog("paused")
    hand_over("paused")
    cluster.wait_healthy()
    set_delay(*roles(cluster), "1h")
    write_backlog("delayed")
    standby = roles(cluster)[1]
    hand_over("delayed")
    set_delay(standby, standby, "0")
    context.settle()
    return "; ".join(waits)
