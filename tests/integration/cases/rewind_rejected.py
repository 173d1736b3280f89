"""pg_rewind can succeed and leave a wrong copy. Such a member is cloned, and no other (W4).

The rejoined member is read first, because a read on the leader can repair its pages."""
import signal

from lab.cluster import DATA, wait_for
from scenarios import evidence
from scenarios.file_backup import clone_by_copy, copy_files, start_backup, stop_backup
from scenarios.members import streaming
from scenarios.rejoin import catch_up, hold_checkpoints, old_directories, up, up_with_third
from scenarios.standby_cluster import hosts, standby_leader, two_sites, wait_rows, wait_site

from . import case

LOCAL = "-c synchronous_commit=local"
ARCHIVING = {"postgresql": {"parameters": {"archive_mode": "on", "archive_command": "true"}}}
TABLE = "create table t with (autovacuum_enabled = off) as select generate_series(1, 1000) n"


def fail_over(context, old, new):
    old.kill()
    assert context.cluster.wait_leader(60, other_than=old) is new
    new.heal()


def check_rejoined(node, leader, objection, dbname="postgres"):
    wait_for(f"{node} streams", lambda: node.name in streaming(leader) and node.sql("select 1"), 120, 0.5)
    catch_up(leader, node)
    assert node.sql("select count(*) from t", dbname=dbname) == [(1000,)]
    assert evidence.planned(node, "pg_rewind")
    if objection:
        assert objection in node.logs()
    else:
        assert not old_directories(node) and evidence.message("pg_rewind is rejected") not in node.logs()


def standby_ahead(context, spans_checkpoint, killed=False, subtransactions=0, prepared=None, **options):
    """A reader on the third member sees a DELETE whose commit the failover discards."""
    old, new, third = up_with_third(context, **options)
    old.sql(f"{TABLE}; create table junk ()")
    session, unfinished = old.connect(options=LOCAL), old.connect()
    context.more += [session.close, unfinished.close]
    unfinished.cursor().execute("create table unfinished ()")
    if spans_checkpoint:
        session.cursor().execute("delete from t")
    old.sql("checkpoint", timeout=60)
    session.cursor().execute("delete from t")
    session.cursor().execute("""do $$ begin for n in 1..%s loop
        begin insert into junk default values; exception when unique_violation then null; end;
        end loop; end $$""", (subtransactions,))
    context.writer.wait_writes()
    catch_up(old, new)
    new.cut_wal(old, third)
    session.commit()
    if prepared:
        old.sql(f"begin; create table named (); prepare transaction '{prepared}'", options=LOCAL)
    old.sql("drop table junk", options=LOCAL)  # its replay advances the minimum recovery point
    catch_up(old, third)
    assert third.sql("select count(*) from t") == [(0,)]
    if killed:
        third.sql("checkpoint", timeout=60)
        third.kill()
    fail_over(context, old, new)
    if killed:
        third.start()
    check_rejoined(third, new, "hint bits" if spans_checkpoint else None)
    old.start()
    check_rejoined(old, new, None)
    context.settle()


@case("rewind-standby-hint-bits")
def hint_bits(context):
    standby_ahead(context, spans_checkpoint=True)


@case("rewind-standby-hint-bits-killed")
def hint_bits_killed(context):
    standby_ahead(context, spans_checkpoint=True, killed=True)


@case("rewind-standby-long-commit-record")
def long_commit_record(context):
    """pg_waldump prints over 100 kB for the discarded commit."""
    standby_ahead(context, spans_checkpoint=True, killed=True, subtransactions=20000)


@case("rewind-standby-short-commit")
def short_commit(context):
    standby_ahead(context, spans_checkpoint=False)


@case("rewind-standby-line-break")
def line_break(context):
    """pg_waldump prints a prepared transaction's name with its line breaks. That costs no clone."""
    standby_ahead(context, spans_checkpoint=False, prepared="two\nrmgr: more\rlines\n",
                  dcs={"postgresql": {"parameters": {"max_prepared_transactions": 5}}})


@case("rewind-standby-short-commit-archiving")
def short_commit_archiving(context):
    standby_ahead(context, spans_checkpoint=False, dcs=ARCHIVING)


@case("rewind-standby-hint-bits-archiving")
def hint_bits_archiving(context):
    standby_ahead(context, spans_checkpoint=True, killed=True, dcs=ARCHIVING)


def two_failovers(context, commits):
    """The second primary is lost before its first checkpoint has reached the third."""
    first, second, third = up_with_third(context, dcs={"synchronous_mode_strict": True, "postgresql": {
        "parameters": {"bgwriter_lru_maxpages": 0, "max_prepared_transactions": 5}}})
    first.sql(TABLE)
    first.sql("begin; delete from t; prepare transaction 'open'")
    first.sql("checkpoint", timeout=60)
    catch_up(first, second)
    third.cut_wal(first)
    release = hold_checkpoints(context, second)
    fail_over(context, first, second)
    third.heal()
    wait_for(f"{third} is in /sync", lambda: context.cluster.sync_standbys() == [third.name], 60, 0.2)
    first.start()
    wait_for(f"{first} is back", lambda: first.rest("/patroni"), 60, 0.2)
    for node in (first, third):
        node.cut_wal(second)
    second.sql("commit prepared 'open'" if commits else "create table lonely ()", options=LOCAL)
    assert second.sql("select count(*) from t") == [(0 if commits else 1000,)]
    release()
    second.sql("checkpoint", timeout=60)
    fail_over(context, second, third)
    first.heal()
    third.sql("rollback prepared 'open'", timeout=60)
    second.start()
    check_rejoined(second, third, "hint bits" if commits else None)
    context.settle()


@case("rewind-promoted-hint-bits")
def promoted_hint_bits(context):
    two_failovers(context, commits=True)


@case("rewind-promoted-still-prepared")
def promoted_still_prepared(context):
    two_failovers(context, commits=False)


def try_site(context, spans_checkpoint, reclone=True):
    """A standby cluster is promoted for a test, takes an open INSERT for aborted, and is demoted again."""
    cluster, a, b = two_sites(context)
    writer = context.load()
    primary, leader = cluster.leader(), standby_leader(b)
    if not reclone:
        leader.ctl("edit-config", "--force", "-s", "postgresql.auto_reclone=false")
    primary.sql(f"{TABLE} limit 0")
    session = primary.connect()
    context.more.append(session.close)
    writer.stop()  # none of its commits may span the checkpoint
    if not spans_checkpoint:
        primary.sql("checkpoint", timeout=60)
    session.cursor().execute("insert into t select generate_series(1, 1000)")
    primary.sql("checkpoint" if spans_checkpoint else "create table junk ()", timeout=60)
    catch_up(primary, leader)
    leader.ctl("promote-cluster", "--force")
    leader.sql("create table tried ()", timeout=60)
    catch_up(leader, next(node for node in b if node is not leader))
    for node in b:
        assert node.sql("select count(*) from t") == [(0,)]
    session.commit()
    primary.sql("create table afterwards ()")
    leader.ctl("demote-cluster", "--force", "--host", hosts(a))
    if not reclone:
        wait_for("both rewinds are rejected",
                 lambda: all(evidence.message("hint bits") in node.logs() for node in b), 120, 0.5)
        for node in b:
            wait_for(f"the command for {node}", lambda n=node: any(
                f'"pgvigilctl reinit {n.name}"' in text for text in n.alarms().values()), 120, 0.5)
            node.ctl("reinit", node.name, "--force", "--wait")
    for node in b:
        wait_for(f"{node} follows", lambda n=node: n.sql("select count(*) from afterwards"), 120, 0.5)
        assert node.sql("select count(*) from t") == [(1000,)]
        assert (evidence.message("hint bits") in node.logs()) == spans_checkpoint
        assert not reclone or bool(old_directories(node)) == spans_checkpoint
    wait_site(b)
    wait_rows(writer, b)


@case("rewind-standby-site-open-transaction")
def site_open_transaction(context):
    try_site(context, spans_checkpoint=True)


@case("rewind-standby-site-without-reclone")
def site_without_reclone(context):
    """No member of the site can start or lead, until the alarms' commands are run."""
    try_site(context, spans_checkpoint=True, reclone=False)


@case("rewind-standby-site-short-transaction")
def site_short_transaction(context):
    try_site(context, spans_checkpoint=False)


@case("rewind-standby-recovery-unfinished")
def recovery_unfinished(context):
    """A crashed standby has lost a dirty page, and is stopped for its rewind before it has replayed that again.
    The crash recovery before the rewind rebuilds the page."""
    def edit(node, config):
        if not node.witness:
            config["postgresql"]["recovery_conf"] = {"restore_command": f"test -e {DATA}/slow-%f && sleep 600; false"}
    old, new, third = up_with_third(context, edit=edit, dcs={
        "postgresql": {"parameters": {"bgwriter_lru_maxpages": 0}}})
    old.sql("create table junk (); select pg_switch_wal()")
    old.sql(TABLE)
    segment = old.sql("select pg_walfile_name(pg_current_wal_lsn())")[0][0]
    old.sql("checkpoint", timeout=60)
    catch_up(old, new)
    new.cut_wal(old, third)
    old.sql("drop table junk", options=LOCAL)
    catch_up(old, third)
    third.exec("touch", f"{DATA}/slow-{segment}")
    third.signal("^postgres: .*checkpointer", signal.SIGKILL)
    wait_for("recovery waits", lambda: third.pids("^sleep 600"), 60, 0.2)
    third.exec("rm", f"{DATA}/slow-{segment}")
    fail_over(context, old, new)
    check_rejoined(third, new, None)
    old.start()
    context.settle()


def restore_after_failover(context, old, new, cursor):
    stop_backup(old, cursor)
    fail_over(context, old, new)
    old.wipe("pg/data")
    old.start()
    wait_for("the alarm", lambda: "--from-leader" in old.alarms().get("reinit-required", ""), 90, 0.5)


@case("rewind-backup-unfinished")
def backup_unfinished(context):
    """A replica method restores a backup that began before the fork, and ended after it."""
    old, new = up(context, ttl=5, edit=clone_by_copy, dcs={
        "synchronous_mode_strict": True, "postgresql": {"remove_data_directory_on_rewind_failure": True}})
    old.sql(TABLE)
    cursor = start_backup(context, old)
    catch_up(old, new)
    new.cut_wal(old)
    old.sql("delete from t", options=LOCAL)
    old.sql("checkpoint", timeout=60)
    copy_files(old)
    restore_after_failover(context, old, new, cursor)
    new.ctl("reinit", old.name, "--force", "--from-leader")
    check_rejoined(old, new, "not consistent yet")
    context.settle()


@case("rejoin-backup-end-lost")
def backup_end_lost(context):
    """All files of the backup are from before the fork, and its last WAL record is not."""
    old, new = up(context, ttl=5, edit=clone_by_copy, dcs={
        "synchronous_mode_strict": True, "postgresql": {"parameters": {"checkpoint_timeout": "30s"}}})
    cursor = start_backup(context, old)
    copy_files(old)
    catch_up(old, new)
    new.cut_wal(old)
    restore_after_failover(context, old, new, cursor)
    assert "discarded the end of its backup" in old.alarms()["reinit-required"]
    assert not context.cluster.sync_standbys(), "a copy that cannot be promoted confirms commits"
    new.ctl("reinit", old.name, "--force", "--from-leader")
    context.cluster.wait_healthy()
    context.settle()


def lose_primary(context, **postgresql):
    old, new = up(context, ttl=5, dcs={"postgresql": postgresql})
    for node in (old, new):
        node.exec("mkdir", f"{DATA}/space")
    old.sql(f"create tablespace space location '{DATA}/space'")
    old.sql("create database app", timeout=60)
    old.sql(TABLE, dbname="app")
    old.sql("checkpoint", timeout=60)
    catch_up(old, new)
    new.cut_wal(old)
    old.sql("create table lonely ()", options=LOCAL)
    fail_over(context, old, new)
    return old, new


def copy_template(context, strategy, objection):
    old, new = lose_primary(context)
    new.sql(f"create database kept template app strategy {strategy}", timeout=60)
    for statement in ("delete from t where n > 10", "vacuum t", "checkpoint"):
        new.sql(statement, dbname="app", timeout=60)
    old.start()
    check_rejoined(old, new, objection, "kept")
    context.settle()


@case("rewind-database-copied")
def database_copied(context):
    copy_template(context, "file_copy", "STRATEGY FILE_COPY")


@case("rewind-database-created")
def database_created(context):
    copy_template(context, "wal_log", None)


@case("rewind-database-moved")
def database_moved(context):
    """Without auto_reclone, the member stays down across a restart, until the alarm's command is run."""
    old, new = lose_primary(context, auto_reclone=False)
    new.sql("alter database app set tablespace space", timeout=60)
    for _ in range(2):
        old.start()
        wait_for("the alarm",
                 lambda: f"pgvigilctl reinit {old.name}" in old.alarms().get("reinit-required", ""), 90, 0.5)
        old.kill()
    old.start()
    wait_for("the reinit", lambda: new.ctl("reinit", old.name, "--force"), 60, 1)
    check_rejoined(old, new, "moved a database", "app")
    context.settle()


def discard_spgist_entries(context, entries, objection):
    """The former primary has written its index's metapage after the fork, and later leads again."""
    insert = "insert into words select md5(random()::text) from generate_series(1, %s)"
    old, new = up(context, ttl=5, dcs={"synchronous_mode_strict": True})
    old.sql(f"{TABLE}; create table words (word text); create index on words using spgist (word)")
    old.sql(insert, 1000)
    old.sql("checkpoint", timeout=60)
    catch_up(old, new)
    new.cut_wal(old)
    old.sql(insert, entries, options=LOCAL, timeout=60)
    old.sql("checkpoint", timeout=60)
    fail_over(context, old, new)
    new.sql(insert, 1000, options=LOCAL, timeout=60)
    old.start()
    check_rejoined(old, new, objection)
    context.cluster.wait_sync(60, standby=old)
    new.ctl("switchover", "--force", "--candidate", old.name)
    assert context.cluster.wait_leader(60, other_than=new) is old
    for _ in range(10):
        old.sql(insert, 500, timeout=60)
    context.settle()


@case("rewind-spgist-truncated")
def spgist_truncated(context):
    discard_spgist_entries(context, 10000, "SP-GiST")


@case("rewind-spgist-sound")
def spgist_sound(context):
    discard_spgist_entries(context, 10, None)
