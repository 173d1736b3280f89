"""The short cuts that keep a takeover quick on a large server (design part 6)."""
import os
import signal

from lab.cluster import PASSWORDS, wait_for
from lab.docker import docker
from scenarios import evidence
from scenarios.rejoin import timeline_of

from . import case


def checkpointed(cluster):
    """The primary, once it has a checkpoint on its own timeline."""
    primary = cluster.leader()
    primary.sql("checkpoint", timeout=30)
    return primary


@case("crash-without-divergence", short=True)
def crash_without_divergence(context):
    """A crashed primary whose standby had all of its WAL follows as it is. With one record more it is rewound."""
    cluster = context.up(dcs={"postgresql": {"parameters": {"autovacuum": "off", "bgwriter_delay": "10s"}}})
    old = checkpointed(cluster)
    old.sql("create table kept as select generate_series(1, 1000) as n")
    os.kill(old.postmaster(), signal.SIGKILL)
    new = cluster.wait_leader(30, other_than=old)
    cluster.wait_sync(60, old)
    assert evidence.planned(old, "find end of WAL") and not evidence.planned(old, "pg_rewind"), f"{old} was rewound"
    assert old.sql("select count(*) from kept") == [(1000,)]

    context.load()
    assert checkpointed(cluster) is new
    old.cut_wal(new)
    new.sql("delete from kept", options="-c synchronous_commit=local")
    os.kill(new.postmaster(), signal.SIGKILL)
    cluster.wait_leader(30, other_than=new)
    old.heal()
    context.settle()
    assert evidence.planned(new, "pg_rewind"), f"{new} was not rewound"
    assert new.sql("select count(*) from kept") == [(1000,)]
    return "followed without a rewind, then rewound"


@case("switchover-before-exit")
def switchover_before_exit(context):
    """The successor is promoted after the shutdown checkpoint, while the old postmaster has not exited."""
    cluster = context.up(edit=lambda node, config: config.update(log={"level": "debug"}))
    context.load()
    old = cluster.leader()
    new = next(node for node in cluster.data if node is not old)
    timeline, postmaster = timeline_of(old), old.postmaster()
    docker("exec", "-d", cluster.witness.container, "pg_receivewal", "-D", "/tmp", "-d",
           f"host={old.ip} user=postgres password={PASSWORDS['postgres']}")
    wait_for("the consumer streams",
             lambda: len(old.sql("select pid from pg_stat_replication where state = 'streaming'")) == 2, 20)
    assert cluster.witness.signal(r"^\S*pg_receivewal", signal.SIGSTOP) == 1  # its WAL sender keeps the postmaster
    assert old.rest("/switchover", "POST", {"leader": old.name, "candidate": new.name}, timeout=30)[0] == 200
    context.settle()
    assert old.postmaster() != postmaster and timeline_of(new) == timeline + 1
    log = old.logs()
    assert log.index("step: release key completed") < log.rindex("database system is shut down"), "released late"
    assert not evidence.planned(old, "pg_rewind"), f"{old} was rewound"
    return "promoted, and the old primary shut down cleanly"
