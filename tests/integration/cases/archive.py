"""The WAL archive stays complete across failovers."""
import json

from lab.cluster import DATA, wait_for

from . import case, evidence, now, within

# Like the example in the PostgreSQL manual, this refuses a file that is already archived.
ARCHIVE = ("while test -e /shared/hang; do sleep 0.1; done; test ! -e /shared/down && test ! -f /shared/%f"
           " && cp %p /shared/tmp.$(hostname).$$ && mv /shared/tmp.$(hostname).$$ /shared/%f")


def small_wal(node, config):
    if not node.witness:
        config["postgresql"]["parameters"].update(max_wal_size="64MB", min_wal_size="32MB")


def roles(cluster):
    primary = cluster.wait_leader()
    return primary, next(n for n in cluster.data if n is not primary)


def archived(cluster):
    return set(cluster.witness.exec("ls", "/shared").split())


def write_segments(primary, n):
    """Completes n segments and returns their names."""
    return {primary.sql("select pg_logical_emit_message(false, 'test', 'x'), pg_walfile_name(pg_switch_wal())",
                        timeout=30)[0][1] for _ in range(n)}


def wait_archived(cluster, names):
    wait_for(f"{sorted(names)} in the archive", lambda: names <= archived(cluster), 60, 0.3)


def wait_quiet(*nodes):
    for node in nodes:
        wait_for(f"no alarm and no backlog on {node}",
                 lambda n=node: not n.alarms() and n.metric("pgvigil_archive_pending_files") == 0, 60, 0.3)


def ledger(cluster):
    return json.loads(cluster.key("pgvigil/archive") or "{}")


def slots(node):
    return {row[0] for row in node.sql("select slot_name from pg_replication_slots")}


def archiving(context, **parameters):
    """A cluster under load whose archive is up to date; (cluster, primary, standby)."""
    parameters = {"archive_mode": "on", "archive_command": ARCHIVE, "wal_keep_size": "16MB", **parameters}
    cluster = context.up(shared=True, edit=small_wal, dcs={"postgresql": {"parameters": parameters}})
    context.load()
    primary, standby = roles(cluster)
    (name,) = write_segments(primary, 1)
    wait_for("the archiver's progress in etcd", lambda: ledger(cluster)["next"] > int(name[8:], 16), 20, 0.2)
    wait_for("the standby's archive slot", lambda: "pgvigil_archive" in slots(standby), 20, 0.2)
    return cluster, primary, standby


def backlog(context, primary):
    context.cluster.witness.exec("touch", "/shared/down")
    names = write_segments(primary, 4)
    primary.sql("checkpoint", timeout=30)
    primary.sql("create table after_backlog as select 42 as n",
                options="-c synchronous_commit=remote_apply", timeout=30)
    return names


def reinit(node):
    before = node.postmaster()
    assert node.rest("/reinitialize", "POST", {"force": True}, timeout=30)[0] == 200
    wait_for(f"{node} is cloned", lambda: node.postmaster() != before and node.rest("/sync")[0] == 200, 90, 0.3)


@case("archive-filled-by-successor", short=True)
def filled_by_successor(context):
    """The primary is lost with a backlog. Its successor fills the hole, and a restore replays across it."""
    cluster, old, new = archiving(context)
    cluster.witness.exec("pg_basebackup", "-d", f"host={old.ip} user=replicator password=demo-replication",
                         "-D", "/tmp/restore", "-c", "fast")
    wait_quiet(old)
    current = int(old.sql("select pg_walfile_name(pg_current_wal_lsn())")[0][0][8:], 16)
    wait_for("the archiver's progress in etcd", lambda: ledger(cluster)["next"] >= current, 20, 0.2)
    names = backlog(context, old)
    new.sql("checkpoint", timeout=30)  # a restartpoint would remove them without the slot
    wait_for("the early alarm", lambda: "archive-failing" in old.alarms(), 20, 0.2)
    wait_for("the backlog is counted", lambda: old.metric("pgvigil_archive_pending_files") >= 4, 20, 0.2)
    old.kill()
    cluster.wait_leader(30, other_than=old)
    wait_for("the alarm about the hole", lambda: "archive-gap" in new.alarms(), 20, 0.2)
    cluster.witness.exec("rm", "/shared/down")
    context.settle(sync=False)
    wait_archived(cluster, names | write_segments(new, 1))
    wait_quiet(new)
    wait_for("the slot is dropped", lambda: "pgvigil_archive" not in slots(new), 20, 0.2)
    cluster.witness.exec("sh", "-ec", """cd /tmp/restore; touch recovery.signal
        echo "restore_command='cp /shared/%f %p'" >>postgresql.conf
        pg_ctl start -D . -l log -o '-c archive_mode=off -c hba_file=pg_hba.conf -c ident_file=pg_ident.conf'""")
    wait_for("every acknowledged row in the restored backup",
             lambda: not context.writer.missing(cluster.witness), 60, 0.5)


def hole(context):
    """Only the lost primary has four segments, because its standby was cloned after they were written."""
    cluster, old, new = archiving(context)
    names = backlog(context, old)
    reinit(new)
    old.kill()
    cluster.wait_leader(30, other_than=old)
    wait_for("the alarm about the hole", lambda: "archive-gap" in new.alarms(), 20, 0.2)
    return cluster, old, new, names


@case("archive-before-rewind")
def before_rewind(context):
    """The archive recovers and the old primary returns: it archives its backlog before it is rewound."""
    cluster, old, new, names = hole(context)
    cluster.witness.exec("rm", "/shared/down")
    old.start()
    wait_for("the old primary starts", old.postmaster, 60, 0.2)
    context.settle()
    wait_archived(cluster, names | write_segments(new, 1))
    wait_quiet(old, new)


@case("archive-down-during-reclone")
def down_during_reclone(context):
    """The old primary is rewound and recloned while the archive is down. Its backlog survives both."""
    cluster, old, new, names = hole(context)
    old.start()
    cluster.wait_sync(90, standby=old)
    wait_for("the alarm about the saved files", lambda: "archive-failing" in old.alarms(), 20, 0.2)
    reinit(old)
    cluster.witness.exec("rm", "/shared/down")
    wait_archived(cluster, names | write_segments(new, 1))
    wait_quiet(old, new)
    old.exec("test", "!", "-e", f"{DATA}/pg/data.unarchived")
    context.settle()


@case("archive-hole-acknowledged")
def hole_acknowledged(context):
    """A permanent hole stays alarmed across a restart until the command in the alarm is run."""
    cluster, _, new, _ = hole(context)
    cluster.witness.exec("rm", "/shared/down")
    new.signal("^pgvigil-sidecar", 9)
    message = wait_for("the alarm after the restart", lambda: new.alarms().get("archive-gap"), 20, 0.2)
    assert "WAL segment" in new.ctl("edit-config", "-s", "archive_ignore_before=yesterday", "--force", ok=False)
    new.ctl(*message.split('"')[1].split()[1:], "--force")
    wait_for("the alarm is cleared", lambda: "archive-gap" not in new.alarms(), 20, 0.2)
    context.settle(sync=False)


def quick_switchover(context, old, new):
    """Status 200, a write gap of at most 2 s, and no rewind."""
    data_id = context.cluster.key(f"pgvigil/data/{old}")
    began = now()
    status, body = old.rest("/switchover", "POST", {"leader": old.name, "candidate": new.name}, timeout=60)
    assert status == 200, (status, body)
    context.writer.wait_writes(30)
    evidence.assert_handed_over(old)
    words = within("write gap", context.writer.gap(began), 2.0)
    context.cluster.wait_sync(60, standby=old)
    assert context.cluster.key(f"pgvigil/data/{old}") == data_id, f"{old} was rewound or cloned"
    return words


@case("switchover-archiver-hung", short=True)
def archiver_hung(context):
    """A hung archiver does not delay a switchover, and its files are archived afterwards."""
    cluster, old, new = archiving(context)
    cluster.witness.exec("touch", "/shared/hang")
    names = write_segments(old, 2)
    words = quick_switchover(context, old, new)
    cluster.witness.exec("rm", "/shared/hang")
    wait_archived(cluster, names)
    wait_quiet(old, new)
    quick_switchover(context, new, old)
    wait_archived(cluster, write_segments(old, 1))
    wait_quiet(old, new)
    numbers = {int(name[8:], 16) for name in archived(cluster) if len(name) == 24}
    assert numbers == set(range(1, max(numbers) + 1)), sorted(numbers)
    context.settle()
    return words
