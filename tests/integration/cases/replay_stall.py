"""A standby whose replay cannot progress is not ready, shows its lag and names the cause."""
import signal

from lab.cluster import BIN, DATA, wait_for
from scenarios import evidence
from scenarios.members import roles, streaming

from . import case


def up_asynchronous(context):
    cluster = context.make(ttl=5, dcs={"synchronous_mode": False, "maximum_lag_on_failover": 1 << 30})
    cluster.start()
    primary, standby = roles(cluster)
    wait_for("the standby streams", lambda: standby.name in streaming(primary), 120, 0.3)
    cluster.wait_three_voters()
    context.load()
    return cluster, primary, standby


def listed(cluster, node):
    return next(member for member in cluster.view()["members"] if member["name"] == node.name)


def stalls(cluster, standby, cause, candidate=False):
    wait_for(f"an alarm about {cause!r}", lambda: cause in standby.alarms().get("replay-stalled", ""), 90, 0.3)
    assert standby.rest("/readiness")[0] == 503
    wait_for("its lag shows", lambda: listed(cluster, standby)["lag"] != 0, 20, 0.3)
    wait_for("its tags", lambda: bool(listed(cluster, standby).get("tags", {}).get("nofailover")) != candidate, 20, 0.3)
    assert "replay-stalled" in standby.ctl("doctor", "--format", "json", ok=False)


def recovers(cluster, standby):
    wait_for("the alarm ends", lambda: not standby.alarms() and standby.rest("/readiness")[0] == 200, 90, 0.3)
    wait_for("it is a candidate", lambda: not listed(cluster, standby).get("tags"), 20, 0.3)


@case("replay-stalled", short=True)
def replay_stalled(context):
    """A refused connection, a stopped startup process and a paused replay are each reported, and heal."""
    cluster, primary, standby = up_asynchronous(context)
    primary.sql("alter role replicator nologin")
    primary.sql("select pg_terminate_backend(pid) from pg_stat_replication")
    stalls(cluster, standby, "not permitted to log in", candidate=True)
    request = {"leader": primary.name, "candidate": standby.name}
    assert primary.rest("/switchover", "POST", request, timeout=30)[0] == 412
    primary.sql("alter role replicator login")
    recovers(cluster, standby)

    assert standby.signal("startup recovering", signal.SIGSTOP) == 1
    stalls(cluster, standby, "startup process")
    standby.signal("startup recovering", signal.SIGCONT)
    recovers(cluster, standby)

    standby.sql("select pg_wal_replay_pause()")
    stalls(cluster, standby, "pg_wal_replay_resume", candidate=True)
    standby.sql("select pg_wal_replay_resume()")
    recovers(cluster, standby)
    context.settle(sync=False)
    wait_for("every acknowledged row on the standby", lambda: not context.writer.missing(standby), 60, 0.5)
    assert not evidence.planned(standby, "pg_rewind") and not evidence.planned(standby, "move data aside")


@case("replay-stalled-same-timeline")
def same_timeline(context):
    """A standby that was once run as a primary has other WAL on the same timeline. It is not promoted."""
    cluster, primary, standby = up_asynchronous(context)
    standby.kill()
    standby.on_volume(f"cd {DATA}/pg/data; rm standby.signal postmaster.pid;"
                      f"{BIN}/postgres --single -D . postgres </dev/null; touch standby.signal")
    standby.start()
    stalls(cluster, standby, f"pgvigilctl reinit {standby}")

    primary.kill()
    wait_for("the standby refuses to lead", lambda: evidence.rule(standby) == "race"
             and "stalled" in standby.rest("/patroni")[1]["pgvigil"]["reason"] and not cluster.key("leader"), 60, 0.3)
    primary.start()
    assert cluster.wait_leader(90) is primary
    primary.ctl("reinit", standby.name, "--force")
    recovers(cluster, standby)
    context.settle(sync=False)
    wait_for("every acknowledged row on the standby", lambda: not context.writer.missing(standby), 60, 0.5)
