"""V5: a promotion reads the archive if it needs it, checks its basis, and only then excludes the other members."""
import json
import signal
from concurrent.futures import ThreadPoolExecutor

from lab.cluster import DATA, wait_for
from lab.proc import SIDECAR
from scenarios import evidence
from scenarios.members import switch, wait_alarm
from scenarios.rejoin import ASYNC, PGDATA, up

from . import case

HOLD = f"{DATA}/hold"
ARCHIVE = {
    "parameters": {"archive_mode": "on", "archive_command": "cp %p /shared/%f.new && mv /shared/%f.new /shared/%f"},
    "recovery_conf": {"restore_command": "if [ -e /shared/fatal ]; then exit 255; fi; "
                                         "while [ -e /shared/hang ]; do sleep 0.2; done; cp /shared/%f %p"},
}


def write_archived_rows(primary):
    """Returns once the archive has them, and /status a later position."""
    primary.sql("insert into last select generate_series(1, 50)")
    segment, position = primary.sql("select pg_walfile_name(pg_current_wal_lsn()), pg_switch_wal() - '0/0'")[0]
    wait_for("the archive", lambda: segment in primary.exec("ls", "/shared").split(), 60, 0.2)
    wait_for("/status", lambda: json.loads(primary.cluster.key("status"))["optime"] >= position, 30, 0.2)


def is_primary(node):
    return node.sql("select pg_is_in_recovery()") == [(False,)]


@case("restore-command-fatal-new-sidecar")
def new_sidecar(context):
    """A standby that refuses to lead without the archive still does so after a restart of its sidecar."""
    dcs = {**ASYNC, "postgresql": ARCHIVE, "maximum_lag_on_failover": 1 << 30}
    primary, standby = up(context, ttl=5, shared=True, dcs=dcs)
    context.writer.stop()
    primary.sql("create table last (n int)")
    standby.cut_wal(primary)
    write_archived_rows(primary)
    primary.exec("touch", "/shared/fatal")
    primary.kill()
    standby.heal()
    wait_alarm(standby, "no-primary", "restore_command")
    refusal = evidence.message("the standby keeps exiting")
    refusals = standby.logs().count(refusal)
    assert standby.signal(SIDECAR, signal.SIGKILL)
    wait_for("its verdict", lambda: standby.logs().count(refusal) > refusals or is_primary(standby), 90, 0.3)
    assert not context.cluster.key("pgvigil/reserved"), "it was promoted without the archive"
    standby.exec("rm", "/shared/fatal")
    assert context.cluster.wait_leader(90) is standby
    assert standby.sql("select count(*) from last") == [(50,)]


@case("candidate-yields-to-last-primary")
def yields(context):
    """One outage takes the primary and the archive. The primary returns, and leads without anybody's consent."""
    primary, standby = up(context, ttl=5, shared=True, dcs={**ASYNC, "postgresql": ARCHIVE})
    primary.exec("touch", "/shared/hang")
    standby.cut_wal(primary)
    wait_for("rows that the standby lacks", lambda: len(context.writer.missing(standby)) > 20, 60, 0.3)
    primary.kill()
    standby.heal()
    wait_for("the candidate", lambda: context.cluster.key("leader") == standby.name, 60, 0.2)
    primary.start()
    assert context.cluster.wait_leader(120) is primary
    primary.exec("rm", "/shared/hang")
    context.writer.wait_writes()
    assert not context.writer.missing(primary)
    assert context.settle(sync=False) is primary


def with_pre_promote(node, config):
    if not node.witness:
        config["postgresql"]["pre_promote"] = f"sh -c 'while test -e {HOLD}; do sleep 0.2; done'"


@case("last-primary-reads-its-archived-wal")
def lost_wal(context):
    """A switchover's successor dies before S4, and the former primary's data goes back while its sidecar lives."""
    primary, standby = up(context, ttl=10, shared=True, dcs={"postgresql": ARCHIVE}, edit=with_pre_promote)
    cluster = context.cluster
    cluster.move_raft_leader(cluster.witness)
    context.writer.stop()
    primary.sql("create table last (n int)")
    primary.sql("checkpoint", timeout=60)
    primary.exec("sh", "-c", f"cp -a {PGDATA} {DATA}/snapshot; rm {DATA}/snapshot/postmaster.pid")
    write_archived_rows(primary)
    standby.exec("touch", HOLD)
    with ThreadPoolExecutor() as pool:
        pool.submit(switch, primary, standby)
        wait_for("the handover", lambda: cluster.key("leader") == standby.name and not primary.postmaster(), 60, 0.1)
        standby.kill()
        primary.exec("sh", "-c", f"touch /shared/hang; rm -r {PGDATA}/*; mv {DATA}/snapshot/* {PGDATA}")
        cluster.etcd("del", "/service/demo/pgvigil/confirmed")  # as if no renewal had followed those rows
        wait_for("its verdict", lambda: "promotion-blocked" in primary.alarms() or is_primary(primary), 90, 0.3)
        primary.exec("rm", "/shared/hang")
        assert cluster.wait_leader(90) is primary
    assert primary.sql("select count(*) from last") == [(50,)]
