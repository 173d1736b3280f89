"""W3: a former primary stays on its own timeline until its files are proven or replaced."""
import signal

from lab import copies, released
from lab.cluster import BIN, DATA, IMAGE, PG, wait_for
from lab.proc import SIDECAR
from scenarios import evidence
from scenarios.archive import ARCHIVE, wait_archived, wait_first_checkpoint, write_segments
from scenarios.leftovers import CLUSTER, TABLE, assert_equal_copies, crash_in, use_up_reserved_oids, with_table
from scenarios.members import roles, streaming, wait_alarm
from scenarios.rejoin import PGDATA, catch_up, hold_checkpoints, old_directories, timeline
from scenarios.stall import STREAMING_SENDER
from scenarios.standby_cluster import hosts, standby_leader, two_sites, wait_rows, wait_site

from . import case

RESTORE = "cp /shared/%f %p"
ARCHIVING = {"parameters": {"archive_mode": "on", "archive_command": ARCHIVE}}
NO_REWIND = {"postgresql": {"use_pg_rewind": False, "remove_data_directory_on_diverged_timelines": True}}
# Writes the pages of t without the checkpointer. Before PostgreSQL 17, only other pages can displace them.
EVICT = ("select pg_buffercache_evict(bufferid) from pg_buffercache where relfilenode = pg_relation_filenode('t')"
         if int(PG) >= 17 else
         "select (select sum(pg_prewarm(oid)) + pass from pg_class where relkind in ('r', 'i') and oid < 16384)"
         " from generate_series(1, 10) pass")


def allow_eviction(node, config):
    if int(PG) < 17 and not node.witness:
        config["postgresql"]["parameters"]["shared_buffers"] = "2MB"


def target(node):
    return node.sql("show recovery_target_timeline")[0][0]


def reset(node):
    node.kill()
    node.start()


def lose_before_first_checkpoint(context, synchronous):
    """B is left with pages from past the fork. A has led a later timeline, which is archived, and is stopped."""
    a, b = with_table(context, shared=True, edit=allow_eviction, dcs={
        "synchronous_mode": synchronous, "postgresql": {**ARCHIVING, "recovery_conf": {"restore_command": RESTORE}}})
    cluster = context.cluster
    a.sql("create extension pg_buffercache; create extension pg_prewarm; checkpoint", timeout=60)
    catch_up(a, b)
    hold_checkpoints(context, b)
    a.stop()
    assert cluster.wait_leader(90, other_than=a) is b
    a.start()
    wait_for("the stream", lambda: a.name in streaming(b), 90, 0.3)
    catch_up(b, a)
    assert b.signal(SIDECAR, signal.SIGSTOP) and b.signal(STREAMING_SENDER, signal.SIGSTOP)
    session = b.connect(timeout=30)
    context.more.append(session.close)
    session.cursor().execute(f"delete from t; {EVICT}")
    b.kill()
    b.on_volume(f"{BIN}/pg_controldata {PGDATA} | grep \"checkpoint's TimeLineID: *1$\"")
    if synchronous:  # without its checkpointer, B could not add a synchronous standby
        wait_for("the end of the lease", lambda: cluster.key("leader") is None, 60, 0.3)
        a.ctl("failover", "--candidate", a.name, "--force")
    assert cluster.wait_leader(90) is a
    a.sql("create table later (n int)", timeout=30)
    a.sql("do $$ begin for n in 1..20 loop insert into later values (n); commit; end loop; end $$", timeout=30)
    wait_archived(cluster, write_segments(a, 1) | {"00000003.history"})
    a.stop()
    return a, b


def return_without_leader(context, synchronous):
    a, b = lose_before_first_checkpoint(context, synchronous)
    if synchronous:
        b.on_volume(f"touch {PGDATA}/standby.signal")
    b.start()
    wait_for("a standby", lambda: b.sql("select 1"), 90, 0.3)
    reset(b)  # this start finds the control file of a standby
    wait_for("the alarm", lambda: "restore a backup" in b.alarms().get("no-primary", ""), 90, 0.3)
    assert b.sql("select count(*) from t") == [(1000,)] and timeline(b) == 2
    return a, b


def rejoin(context, a, b):
    a.start()
    assert context.cluster.wait_leader(90) is a
    assert_equal_copies(context, a, b)
    assert b.sql("select count(*), (select count(*) from later) from t") == [(1000, 20)]
    assert target(b) == "latest"


@case("held-with-archive", short=True)
def held_with_archive(context):
    """A primary that was lost before its first checkpoint returns without a leader, and with a user's signal file."""
    rejoin(context, *return_without_leader(context, True))


@case("held-with-archive-async")
def held_with_archive_async(context):
    """The same in asynchronous mode, where it does not lead without the archive's commits."""
    rejoin(context, *return_without_leader(context, False))


@case("held-promoted")
def held_promoted(context):
    """The alarm's command promotes it. No restart is pending, and no backup inherits the hold."""
    a, b = return_without_leader(context, False)
    b.ctl("failover", "--candidate", b.name, "--force")
    a.start()
    assert_equal_copies(context, b, a)
    assert "recovery_target_timeline" not in b.exec("cat", f"{PGDATA}/postgresql.conf")
    assert not b.sql("select from pg_file_settings where error is not null and name like 'recovery%'")
    assert a.sql("select count(*) from t") == [(1000,)] and not b.rest("/patroni")[1].get("pending_restart")


@case("sound-copy-follows", short=True)
def sound_copy_follows(context):
    """Without pg_rewind, OIDs from after the checkpoint are no divergence, and a doubt deletes nothing."""
    old, new = with_table(context, dcs=NO_REWIND)
    cluster = context.cluster
    old.sql("checkpoint", timeout=60)
    old.sql("create table big (t text storage external) with (autovacuum_enabled = off);"
            " insert into big select repeat('x', 2500) from generate_series(1, 9000);"
            " create table newest as select 1", timeout=120)
    catch_up(old, new)
    reset(old)
    assert cluster.wait_leader(90) is new
    assert_equal_copies(context, new, old)
    cluster.wait_sync(standby=old)

    old, new = new, old
    old.sql("create table doubt as select 1", timeout=30)
    catch_up(old, new)
    old.kill()
    cluster.wait_leader(90).sql("drop table doubt", timeout=30)
    new.sql("checkpoint", timeout=60)
    old.start()
    assert "may have" in wait_for("the alarm", lambda: old.alarms().get("reinit-required"), 90, 0.3)
    assert not any(evidence.planned(node, "remove data") or old_directories(node) for node in cluster.data)
    old.ctl("reinit", old.name, "--force", "--wait")
    assert_equal_copies(context, new, old)


@case("sound-copy-just-promoted")
def sound_copy_just_promoted(context):
    """Without pg_rewind, a primary that is lost before its first checkpoint replays its own WAL, and follows."""
    a, b = with_table(context, dcs={**NO_REWIND, "synchronous_mode": False})
    hold_checkpoints(context, b)
    a.ctl("switchover", "--force", "--candidate", b.name)
    b.sql("create table newest as select 1", timeout=30)
    catch_up(b, a)
    b.kill()
    assert context.cluster.wait_leader(90) is a
    b.start()
    assert_equal_copies(context, a, b)
    assert evidence.decided(b, "stop-uncompared") and not evidence.planned(b, "remove data")


@case("held-snapshot")
def held_snapshot(context):
    """A primary's snapshot with a doubtful file catches up with the fork, and is rewound only then."""
    old, new = with_table(context)
    old.sql("create table doubt as select 1", timeout=30)
    old.sql("checkpoint", timeout=60)
    old.exec("cp", "-a", PGDATA, f"{DATA}/snapshot")
    old.sql("insert into t values (0)", timeout=30)
    old.stop()
    context.cluster.wait_leader(90).sql("drop table doubt", timeout=30)
    new.sql("checkpoint", timeout=60)
    old.on_volume(f"rm -r {PGDATA}; mv {DATA}/snapshot {PGDATA}")
    old.start()
    wait_for("the admission", lambda: target(old) == "latest", 120, 0.3)
    assert_equal_copies(context, new, old)
    assert evidence.planned(old, "pg_rewind") == 1 and not old_directories(old)


@case("held-by-0.6.0")
def held_by_release(context):
    """The mark that 0.6.0 left in postgresql.conf holds the former primary, and the leftover is still found."""
    previous = released.node_image(IMAGE, released.V0_6_0)
    cluster = context.up()
    context.load().stop()
    old, new = roles(cluster)
    old.sql(TABLE, timeout=30)
    use_up_reserved_oids(old)
    catch_up(old, new)
    assert old.signal(SIDECAR, signal.SIGSTOP) and new.signal(SIDECAR, signal.SIGSTOP)
    path = crash_in(context, old, CLUSTER)
    new.kill()
    cluster.edit = lambda node, config: config.update(tags={"nofailover": node is old})
    for cluster.image, expected in ((previous, "latest"), (IMAGE, "current")):
        old.recreate()
        assert wait_for("a standby", lambda: target(old), 90, 0.3) == expected
    new.start()
    assert cluster.wait_leader(90) is new
    wait_for("the admission", lambda: target(old) == "latest", 120, 0.3)
    assert_equal_copies(context, new, old)
    assert evidence.planned(old, "pg_rewind") and not old.exec("sh", "-c", f"ls {path} 2>&-; true")


def crash_site(context, sql, source):
    """Site A's primary crashes in `sql`, B is promoted, and that primary alone returns to a standby cluster."""
    cluster, a, b = two_sites(context, shared=True, dcs={"postgresql": ARCHIVING})
    context.load().stop()
    old = cluster.wait_leader()
    other = next(node for node in a if node is not old)
    old.sql(TABLE, timeout=30)
    wait_first_checkpoint(old)
    use_up_reserved_oids(old)
    other.ctl("pause", "--wait")
    catch_up(old, standby_leader(b))
    path = crash_in(context, old, sql)
    b[0].ctl("promote-cluster", "--force")
    new = cluster.wait_leader(other_than=old)
    new.sql("create table one as select 1", timeout=30)
    other.stop()
    assert old.rest("/config", "PATCH", {"standby_cluster": source(b), "pause": None}, timeout=30)[0] == 200
    return old, other, new, path


def return_to_standby_cluster(context, leftover):
    old, other, new, path = crash_site(context, CLUSTER if leftover else "select", lambda b: {"host": hosts(b)})
    wait_for("the remote's rows", lambda: old.sql("table one") == [(1,)], 120, 0.3)
    assert bool(evidence.planned(old, "pg_rewind")) == leftover
    assert not leftover or not old.exec("sh", "-c", f"ls {path} 2>&-; true")
    other.start()
    wait_site([old, other])
    wait_rows(context.writer, [old, other])
    copies.insist(lambda: new, [new, old, other], 90)


@case("held-in-standby-cluster")
def held_in_standby_cluster(context):
    """A crashed primary returns as a standby leader. Its leftover is found, although the remote has all its WAL."""
    return_to_standby_cluster(context, True)


@case("held-in-standby-cluster-sound")
def held_in_standby_cluster_sound(context):
    """Without a leftover, it follows the remote without a rewind."""
    return_to_standby_cluster(context, False)


@case("held-in-standby-cluster-refused")
def held_in_standby_cluster_refused(context):
    """The remote refuses the comparison. The sound copy is left alone, and follows once the superuser may log in."""
    def set_first_rules(node, rules):
        config = node.cluster.config_of(node)
        config["postgresql"]["pg_hba"][:0] = rules
        node.configure(config)
        node.ctl("reload", "--force", node.name)
        rejections = "select count(*) from pg_hba_file_rules where auth_method = 'reject'"
        wait_for("the rules", lambda: node.sql(rejections) == [(len(rules),)], 30)

    def refusing(b):
        for node in b:
            set_first_rules(node, [f"host all all {n.ip}/32 reject" for n in node.cluster.nodes if n not in b])
        return {"host": hosts(b)}
    old, _, new, _ = crash_site(context, "select", refusing)
    wait_alarm(old, "operation-failed", "could not compare")
    set_first_rules(new, [f"host all rewinder {old.ip}/32 reject"])
    wait_for("the remote's rows", lambda: old.sql("table one") == [(1,)], 120, 0.3)
    assert not evidence.planned(old, "pg_rewind")


@case("held-in-standby-cluster-cloned")
def held_in_standby_cluster_cloned(context):
    """The clone of a held standby leader has its leftover and its hold. Both lose them once the remote responds."""
    old, other, new, path = crash_site(context, CLUSTER, lambda b: {"host": "127.0.0.1", "port": 1})
    wait_for("the standby leader", lambda: old.rest("/standby-leader")[0] == 200, 90, 0.3)
    other.wipe("pg")
    other.start()
    assert wait_for("the clone", lambda: target(other), 120, 0.3) == "current" and other.exec("ls", path)
    assert old.rest("/config", "PATCH", {"standby_cluster": {"host": new.ip, "port": 5432}}, timeout=30)[0] == 200
    for node in (old, other):
        wait_for("the remote's rows", lambda n=node: n.sql("table one") == [(1,)], 180, 0.3)
        assert target(node) == "latest" and not node.exec("sh", "-c", f"ls {path} 2>&-; true")
    copies.insist(lambda: new, [new, old, other], 90)


@case("held-in-standby-cluster-archive")
def held_in_standby_cluster_archive(context):
    """An archive allows no comparison, so an alarm is raised. The runbook's commands end the hold."""
    old, _, new, _ = crash_site(context, "select", lambda b: {"restore_command": RESTORE})
    wait_archived(context.cluster, write_segments(new, 1))
    wait_for("the alarm", lambda: "reinit-required" in old.alarms(), 90, 0.3)
    assert timeline(old) == 1
    old.exec("truncate", "-s", "0", f"{PGDATA}/standby.signal")
    old.ctl("restart", old.name, "--force")
    wait_for("the remote's rows", lambda: old.sql("table one") == [(1,)] and not old.alarms(), 120, 0.3)
