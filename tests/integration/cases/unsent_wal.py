"""A former primary is back soon: its successor fetches its unsent WAL (W1), or recycles no segments meanwhile (W2)."""
import os
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor

from lab.cluster import wait_for
from lab.docker import docker
from lab.proc import SIDECAR
from lab.tls import put_files
from scenarios import evidence
from scenarios.apart import container_of, up_apart
from scenarios.archive import (
    archiving,
    current_segment,
    wait_archived,
    wait_first_checkpoint,
    wait_quiet,
    write_segments,
)
from scenarios.certificates import Authority, assert_secure, use_mode, use_tls_in_test, wait_ready
from scenarios.members import roles
from scenarios.rejoin import PGDATA, catch_up, up

from . import case

LOCAL = "-c synchronous_commit=local"


def crash_with_unsent(context, primary, sql):
    """Returns once the standby is the primary."""
    assert primary.signal("walsender replicator", signal.SIGSTOP)
    primary.sql(sql, options=LOCAL, timeout=30)
    os.kill(primary.postmaster(), signal.SIGKILL)
    return context.cluster.wait_leader(60, other_than=primary)


def recycles(node):
    return node.sql("show wal_recycle") == [("on",)]


@case("unsent-wal", short=True)
def unsent_wal(context):
    """The successor has what the primary never sent, although a reader blocks its replay. Nothing is rewound."""
    old, new = up(context, dcs={"postgresql": {"parameters": {"max_standby_archive_delay": -1,
                                                            "max_standby_streaming_delay": -1}}})
    old.sql("create table kept (n int)")
    catch_up(old, new)
    reader = new.connect()
    context.more.append(reader.close)
    reader.cursor().execute("select from kept")
    request = {"timeline": 1, "lsn": 1 << 24, "proof": "A" * 40}
    assert old.rest("/pgvigil/wal", "POST", request)[0] == 409
    crash_with_unsent(context, old, "truncate kept; insert into kept select generate_series(1, 1000)")
    context.cluster.wait_sync(standby=old)
    assert old.sql("select count(*) from kept") == [(1000,)] and not evidence.planned(old, "pg_rewind")
    assert evidence.message("wal_recycle") not in new.logs()
    wait_first_checkpoint(new)
    checkpoints = evidence.planned(old, "checkpoint")
    new.ctl("switchover", "--force")
    assert context.settle() is old
    wait_first_checkpoint(old)
    assert not evidence.planned(old, "fetch unsent WAL") and evidence.planned(old, "checkpoint") <= checkpoints + 1


@case("unsent-wal-container")
def container_dies(context):
    """The same when PostgreSQL's container dies, on a primary that began as a clone."""
    cluster = up_apart(context)
    context.load(pause=0.02)
    first = cluster.leader()
    first.ctl("switchover", "--force")
    old = cluster.wait_leader(60, other_than=first)
    cluster.wait_sync(standby=first)
    wait_first_checkpoint(old)
    (sender,) = (line for line in docker("top", container_of(old)).splitlines() if "walsender replicator" in line)
    os.kill(int(sender.split()[1]), signal.SIGSTOP)
    old.sql("create table kept as select 1", options=LOCAL)
    docker("kill", container_of(old))
    cluster.wait_leader(60, other_than=old)
    docker("start", container_of(old))
    context.settle()
    assert old.sql("table kept") == [(1,)] and not evidence.planned(old, "pg_rewind")


@case("unsent-wal-in-switchover")
def crash_in_switchover(context):
    """The same when the postmaster dies during the checkpoint that precedes a switchover."""
    old, new = up(context)
    wait_for("an idle checkpointer",
             lambda: old.sql("select 1 from pg_stat_activity where wait_event = 'CheckpointerMain'"), 60, 0.3)
    assert old.signal(r"^postgres: .*checkpointer", signal.SIGSTOP) == 1
    with ThreadPoolExecutor() as pool:
        asked = pool.submit(old.rest, "/switchover", "POST", {"leader": old.name, "candidate": new.name}, 60)
        wait_for("the handover's checkpoint",
                 lambda: old.sql("select 1 from pg_stat_activity where wait_event = 'CheckpointStart'"), 30)
        crash_with_unsent(context, old, "create table kept as select 1")
        assert asked.result()[0] == 200
    context.settle()
    assert old.sql("table kept") == [(1,)] and not evidence.planned(old, "pg_rewind")


@case("unsent-wal-unreplayable")
def unreplayable(context):
    """WAL on which the primary's own crash recovery has failed is not passed on."""
    old, new = up(context)
    old.sql("checkpoint", timeout=60)
    old.exec("mkdir", "/tmp/space")
    assert old.signal("walsender replicator", signal.SIGSTOP)
    old.sql("create tablespace space location '/tmp/space'", options=LOCAL, timeout=30)
    old.exec("rm", "-r", "/tmp/space")
    assert old.signal("walsender replicator", signal.SIGKILL)
    assert context.cluster.wait_leader(60, other_than=old) is new
    assert not evidence.planned(new, "fetch unsent WAL")
    assert context.settle() is new
    assert not old.sql("select 1 from pg_tablespace where spcname = 'space'")


@case("unsent-wal-tls")
def with_tls(context):
    """The same with pgvigil.tls, whose REST API stays plain HTTP."""
    cluster = context.make()
    authority = Authority(context)
    use_mode(cluster, "require")
    use_tls_in_test(cluster)
    for node in cluster.nodes:
        node.configure(cluster.config_of(node))
        put_files(node.container, authority.issue(f"IP:{node.ip}"))
    cluster.start()
    wait_ready(cluster)
    old = assert_secure(cluster)
    context.load(pause=0.02)
    crash_with_unsent(context, old, "create table kept as select 1")
    context.settle()
    assert old.sql("table kept") == [(1,)] and not evidence.planned(old, "pg_rewind")


@case("unsent-wal-next-segment")
def next_segment(context):
    """The unsent WAL completes a segment, which reaches the archive with the same bytes."""
    cluster, old, new = archiving(context)

    def standby_has_spare():
        wait_archived(cluster, write_segments(old, 2))
        old.sql("checkpoint", timeout=60)
        catch_up(old, new)
        new.sql("checkpoint", timeout=60)
        return new.sql("select 1 from pg_ls_waldir() where length(name) = 24 and name > %s", current_segment(old))
    wait_for("a recycled segment on the standby", standby_has_spare, 120)
    old.sql("select pg_logical_emit_message(true, 'test', repeat('x', 16500000 - file_offset))"
            " from pg_walfile_name_offset(pg_current_wal_insert_lsn())", timeout=60)
    segment = current_segment(old)
    cluster.witness.exec("touch", "/shared/down")
    crash_with_unsent(context, old, "create table kept as select generate_series(1, 8000)")
    copies = {node.exec("sh", "-c", f"md5sum <{PGDATA}/pg_wal/{segment}") for node in (old, new)}
    cluster.witness.exec("rm", "/shared/down")
    context.settle()
    assert old.sql("select count(*) from kept") == [(8000,)] and not evidence.planned(old, "pg_rewind")
    wait_archived(cluster, {segment} | write_segments(new, 1))
    assert copies == {new.exec("sh", "-c", f"md5sum </shared/{segment}")}

    def is_removed():
        wait_archived(cluster, write_segments(new, 1))
        new.sql("checkpoint", timeout=60)
        return not new.sql("select 1 from pg_ls_waldir() where name = %s", segment)
    wait_for("a checkpoint removes the segment", is_removed, 90, 2)
    wait_quiet(old, new)


def interfere(context, node, segment, call, fault):
    """Injects `fault` into the sidecar's first such system call on the segment."""
    (pid,) = node.pids(SIDECAR)
    tracer = subprocess.Popen(["strace", "-f", "-p", str(pid), "-P", f"{PGDATA}/pg_wal/{segment}", "-e", "signal=none",
                               "-e", f"trace={call}", "-e", f"inject={call}:{fault}:when=1"],
                              stderr=subprocess.PIPE, text=True)
    context.more.append(tracer.kill)
    assert "attached" in tracer.stderr.readline()
    return tracer


def crash_with_fault(context, side, call, fault):
    """Returns whether the fault was injected. On a busy machine, the step can time out before that."""
    old, new = roles(context.cluster)
    tracer = interfere(context, old if side == "sender" else new, current_segment(old), call, fault)
    crash_with_unsent(context, old, "insert into unsent select generate_series(1, 1000)")
    tracer.terminate()
    traced = tracer.communicate(timeout=30)[1]
    context.cluster.wait_sync(120, old)
    context.writer.wait_writes()
    catch_up(new, old)
    assert old.sql("select count(*) from unsent") == new.sql("select count(*) from unsent")
    return f"{call}(" in traced


def survives(context, faults):
    up(context)[0].sql("create table unsent (n int)")
    for fault in faults:
        assert any(crash_with_fault(context, *fault) for _ in range(3)), f"could not inject {fault}"
    context.settle()


@case("unsent-wal-sender-fails")
def sender_fails(context):
    """The former primary's sidecar is killed while it reads or syncs the WAL, or its disk hangs."""
    survives(context, [("sender", "pread64", "signal=KILL"), ("sender", "fdatasync", "signal=KILL"),
                       ("sender", "fdatasync", "delay_enter=3s")])


@case("unsent-wal-receiver-fails")
def receiver_fails(context):
    """The successor's sidecar is killed while it compares or writes the WAL, or the write fails or is slow."""
    survives(context, [("receiver", "pread64", "signal=KILL"), ("receiver", "pwrite64", "signal=KILL"),
                       ("receiver", "pwrite64", "error=EIO"), ("receiver", "pwrite64", "delay_enter=2s")])


@case("recycling-suspended")
def recycling_suspended(context):
    """wal_recycle is off from the loss of the primary until it streams again, unless the user has set it."""
    old, new = up(context, ttl=5)
    old.kill()
    assert context.cluster.wait_leader(60, other_than=old) is new
    wait_for("recycling is off", lambda: not recycles(new), 30, 0.2)
    base = f"{PGDATA}/postgresql.base.conf"
    for edit, expected in (("$a wal_recycle = on", True), ("$d", False)):
        new.exec("sed", "-i", edit, base)
        assert new.rest("/reload", "POST")[0] == 202
        wait_for("the user's setting decides", lambda on=expected: recycles(new) == on, 30, 0.2)
    old.start()
    context.settle()
    wait_for("recycling is on", lambda: recycles(new) and recycles(old), 30, 0.2)
    assert not new.alarms()
