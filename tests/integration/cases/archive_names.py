"""V2, V3: no name in the archive gets two contents, and any restore reaches the latest timeline."""
from concurrent.futures import ThreadPoolExecutor

from lab import backup
from lab.cluster import wait_for
from lab.docker import docker, in_network_of
from scenarios.archive import (
    current_segment,
    hold_shared_volume,
    ledger,
    small_wal,
    wait_archived,
    wait_quiet,
    while_stopped,
    write_segments,
)
from scenarios.members import roles, wait_alarm
from scenarios.rejoin import PGDATA, catch_up, timeline
from scenarios.restore import Program, archive_all, step, switch_over, with_backups

from . import case


def archive_sums(node):
    return set(node.exec("sh", "-c", "find /shared/source/archive -type f -name '0*' | xargs md5sum").splitlines())


def plain_restore(node):
    """The table `steps`, as restored by pgBackRest and PostgreSQL alone."""
    node.exec("rm", "-rf", "/tmp/plain")
    backup.pgbackrest(node, "--pg1-path=/tmp/plain", "--archive-mode=off", "restore", timeout=120)
    node.exec("sh", "-ec", "cd /tmp/plain; echo \"unix_socket_directories='/tmp'\" >postgresql.conf;"
              " echo hot_standby=off >>postgresql.conf; echo local all all trust >pg_hba.conf;"
              " pg_ctl -D . -l /tmp/plain.log -W start")
    sql = "select string_agg(step, '' order by step) from steps"
    return wait_for("the end of recovery", lambda: node.exec("psql", "-h", "/tmp", "-Atc", sql), 90, 0.5)


def finish_segment(primary):
    (name,) = write_segments(primary, 1)
    query = "select coalesce(last_archived_wal, '') from pg_stat_archiver"
    wait_for(f"{name} is archived", lambda: primary.sql(query)[0][0] >= name, 90, 0.5)


def move_to_unused_repository(cluster):
    """The procedure of the alarm."""
    primary = cluster.wait_leader()
    wait_alarm(primary, "foreign-timeline", "repo1-path")
    for node in cluster.nodes:
        backup.configure(node, {"repo1-path": "/shared/unused"})
    wait_for("a backup there", lambda: primary.exec("ls", "/shared/unused/backup/demo/latest"), 150, 1)
    wait_quiet(*cluster.data)


def return_to_snapshots(context, archive_down):
    cluster = with_backups(context)
    holder = hold_shared_volume(cluster)
    step(cluster, "a")
    context.writer.stop()
    while_stopped(cluster, "cp -a pg etcd snapshot/")
    cluster.start()
    assert timeline(cluster.wait_healthy()) == 1
    backup.start(*cluster.data)
    switch_over(cluster)
    step(cluster, "x")
    archive_all(cluster.wait_leader())
    before = archive_sums(cluster.witness)
    while_stopped(cluster, "rm -r pg etcd; mv snapshot/* .")
    if archive_down:
        docker("exec", holder, "chmod", "0", "/shared/source")
    cluster.start()
    chosen = timeline(cluster.wait_healthy())
    assert chosen == (1 if archive_down else 3), chosen
    docker("exec", holder, "chmod", "750", "/shared/source")
    backup.start(*cluster.data)
    step(cluster, "b")
    if archive_down:
        move_to_unused_repository(cluster)
    primary = switch_over(cluster)
    step(cluster, "c")
    finish_segment(primary)
    wait_quiet(*cluster.data)
    assert before <= archive_sums(primary) and not context.writer.missing(primary)
    assert Program(cluster.witness).steps("--latest") == plain_restore(cluster.witness) == "abc"


@case("snapshots-with-backups")
def snapshots(context):
    """All volumes return to cold snapshots from before a switchover. The archived timeline 2 is left out."""
    return_to_snapshots(context, archive_down=False)


@case("snapshots-with-archive-down")
def snapshots_with_archive_down(context):
    """The same while the repository cannot be read. The timeline continues, and the conflict is reported later."""
    return_to_snapshots(context, archive_down=True)


def return_to_expired_snapshots(context, archive_down):
    cluster = with_backups(context)
    holder = hold_shared_volume(cluster)
    step(cluster, "a")
    context.writer.stop()
    last = current_segment(cluster.wait_leader())
    while_stopped(cluster, "cp -a pg etcd snapshot/")
    cluster.start()
    primary = cluster.wait_healthy()
    assert timeline(primary) == 1
    backup.start(*cluster.data)
    step(cluster, "x")
    write_segments(primary, 3)
    backup.take(cluster, "full")
    backup.pgbackrest(primary, "--repo1-retention-full=1", "expire", timeout=60)
    assert not primary.exec("find", "/shared/source/archive", "-name", f"{last}*")
    while_stopped(cluster, "rm -r pg etcd; mv snapshot/* .")
    docker("exec", holder, "chmod", "0" if archive_down else "750", "/shared/source")
    cluster.start()
    primary = cluster.wait_healthy()
    assert timeline(primary) == (1 if archive_down else 2)
    docker("exec", holder, "chmod", "750", "/shared/source")
    backup.start(*cluster.data)
    if archive_down:
        move_to_unused_repository(cluster)
    else:
        backup.wait_backups(primary, ["full", "incr"])
    step(cluster, "b")
    finish_segment(primary)
    assert not context.writer.missing(primary)
    assert Program(cluster.witness).steps("--latest") == plain_restore(cluster.witness) == "ab"


@case("snapshots-older-than-backups")
def older_than_backups(context):
    """The timeline went on after the snapshots, and the segment of their shutdown has expired."""
    return_to_expired_snapshots(context, archive_down=False)


@case("snapshots-older-with-archive-down")
def older_with_archive_down(context):
    """The same while the repository cannot be read. The alarm does not wait for two segments to collide."""
    return_to_expired_snapshots(context, archive_down=True)


@case("snapshots-with-own-archive")
def snapshots_with_own_archive(context):
    """The same with commands that overwrite. If they fail at the start, the conflict is reported later."""
    cluster = context.up(shared=True, ttl=5, dcs={"postgresql": {
        "parameters": {"archive_mode": "on", "archive_command": "test ! -e /shared/down && cp %p /shared/%f"},
        "recovery_conf": {"restore_command": "test ! -e /shared/down && cp /shared/%f %p"}}})
    holder = hold_shared_volume(cluster)
    context.load(pause=0.02)
    context.writer.stop()
    wait_archived(cluster, write_segments(cluster.wait_leader(), 1))
    wait_for("the archiver's progress in etcd", lambda: ledger(cluster), 30)
    while_stopped(cluster, "cp -a pg etcd snapshot/")
    cluster.start()
    cluster.wait_healthy()
    wait_archived(cluster, write_segments(switch_over(cluster), 1))
    for down in (False, True):
        while_stopped(cluster, "rm -r pg etcd; cp -a snapshot/* .")
        docker("exec", holder, "sh", "-c", "md5sum /shared/0000000[23]* >/shared/sums")
        if down:
            docker("exec", holder, "touch", "/shared/down")
        cluster.start()
        primary = cluster.wait_healthy()
        chosen = timeline(primary)
        assert chosen == (1 if down else 3), chosen
        primary.exec("rm", "-f", "/shared/down")
        wait_archived(cluster, write_segments(primary, 1) | {f"{n:08X}.history" for n in range(2, chosen + 1)})
        primary.exec("md5sum", "-c", "/shared/sums")
        assert not context.writer.missing(primary)
    wait_alarm(primary, "foreign-timeline", "archive_command")
    primary.exec("mkdir", "/shared/unused")
    primary.ctl("edit-config", "--force", "-p", "archive_command=cp %p /shared/unused/%f",
                "-s", "postgresql.recovery_conf.restore_command=cp /shared/unused/%f %p")
    wait_quiet(*cluster.data)


@case("snapshots-with-slow-archive")
def snapshots_with_slow_archive(context):
    """The later history files take more than 10 s to fetch, and archive_command is in postgresql.auto.conf."""
    restore = "case %f in *.history) test ! -e /shared/%f || sleep 0.4;; esac; cp /shared/%f %p"
    cluster = context.up(shared=True, dcs={"postgresql": {"parameters": {"archive_mode": "on"},
                                                          "recovery_conf": {"restore_command": restore}}})
    holder = hold_shared_volume(cluster)
    for node in cluster.data:
        node.exec("tee", "-a", f"{PGDATA}/postgresql.auto.conf", stdin="archive_command = 'cp %p /shared/%f'\n")
        node.sql("select pg_reload_conf()")
    context.load(pause=0.02).stop()
    wait_archived(cluster, write_segments(cluster.wait_leader(), 1))
    wait_for("the archiver's progress in etcd", lambda: ledger(cluster), 30)
    while_stopped(cluster, "true")
    docker("exec", holder, "sh", "-c", "for n in $(seq 2 35); do"
           " printf '1\\t0/1000000\\tabandoned\\n' >/shared/$(printf %08X $n).history; done")
    cluster.start()
    primary = cluster.wait_leader(timeout=180)
    assert timeline(primary) == 36
    assert not context.writer.missing(primary)


def lose_second_timeline(context, path, end_first):
    cluster = with_backups(context)
    first, second = roles(cluster)
    step(cluster, "a")
    context.writer.stop()
    backup.configure(second, {"repo1-path": path})
    end_first(first)
    cluster.wait_leader(other_than=first)
    wait_for("timeline 2 in etcd", lambda: ledger(cluster)["timeline"] == 2 and cluster.key("history"), 30)
    step(cluster, "x")
    write_segments(second, 1)
    if path != "/nowhere":
        wait_for("archiving to the wrong place", lambda: not ledger(cluster)["history_pending"], 90, 0.5)
    second.kill()
    first.start()
    backup.start(first)
    wait_alarm(first, "no-primary", "pgvigilctl failover")
    first.ctl("failover", "--candidate", first.name, "--force")
    assert timeline(first) == 3
    step(cluster, "b")
    archive_all(first)
    wait_for("the skipped timeline", lambda: ledger(cluster).get("histories") == 2, 30)
    assert plain_restore(cluster.witness) == "ab"
    assert "new base backup" in first.logs()
    before = archive_sums(first)
    backup.configure(second, {"repo1-path": "/shared/source"})
    second.start()
    backup.start(second)
    cluster.wait_sync(120, standby=second)
    wait_quiet(first, second)
    assert before <= archive_sums(first) and not context.writer.missing(second)
    assert Program(cluster.witness).steps("--latest") == "ab"


@case("failover-reads-repository")
def failover_reads_repository(context):
    """A member outside /sync leaves the repository alone until a failover names it, and then gets its commits."""
    cluster = with_backups(context)
    primary, standby = roles(cluster)
    hold_shared_volume(cluster)
    standby.stop()
    context.writer.wait_writes()
    context.writer.stop()
    archive_all(primary)
    cluster.wait_published(primary.sql("select (pg_current_wal_flush_lsn() - '0/0')::bigint")[0][0])
    primary.kill()
    standby.start()
    wait_alarm(standby, "no-primary", "pgvigilctl failover")
    assert context.writer.missing(standby)
    standby.ctl("failover", "--candidate", standby.name, "--force")
    assert not context.writer.missing(standby)


def lose_primary_of_second_timeline(context, paused, **settings):
    """Returns the standby, which was stopped on timeline 1. Only the repository has the commits since."""
    cluster = with_backups(context)
    primary, standby = roles(cluster)
    hold_shared_volume(cluster)
    standby.stop()
    context.writer.wait_writes()
    write_segments(primary, 20)  # fetching them outlasts the steps before a promotion
    archive_all(primary)
    primary.kill()  # after a clean stop, it would continue timeline 1
    primary.start()
    wait_for("timeline 2 in the repository", lambda: ledger(cluster)["timeline"] == 2
             and not ledger(cluster)["history_pending"], 90, 0.3)
    context.writer.wait_writes()
    context.writer.stop()
    archive_all(primary)
    cluster.wait_published(primary.sql("select (pg_current_wal_flush_lsn() - '0/0')::bigint")[0][0])
    for name, value in settings.items():
        primary.ctl("edit-config", "--force", "-s", f"{name}={value}")
    if paused:
        primary.ctl("pause", "--wait")
    primary.kill()
    standby.start()
    wait_for("the leader key to expire", lambda: not cluster.key("leader"), 60, 0.3)
    return standby


@case("failover-reads-later-timeline")
def failover_reads_later_timeline(context):
    """A member on timeline 1 replays timeline 2 from the repository without a request."""
    standby = lose_primary_of_second_timeline(context, paused=False)
    wait_for("every row", lambda: not context.writer.missing(standby), 90, 0.3)
    standby.ctl("failover", "--candidate", standby.name, "--force")
    assert timeline(standby) == 3 and not context.writer.missing(standby)


def restart_in_pause(context, **settings):
    """Returns the standby, which begins to read only after a request."""
    standby = lose_primary_of_second_timeline(context, paused=True, **settings)
    # A promotion that interrupts an attempt to connect would make recovery look for a timeline.
    in_network_of(standby.container, "nft", "-f", "-", stdin=(
        "add table inet cut\nadd chain inet cut out { type filter hook output priority 0; }\n"
        "add rule inet cut out oifname != lo tcp dport 5432 reject with tcp reset\n"))
    standby.ctl("restart", standby.name, "--force")
    assert context.writer.missing(standby)
    return standby


def fail_over_in_pause(context, **settings):
    standby = restart_in_pause(context, **settings)
    standby.ctl("failover", "--candidate", standby.name, "--force")
    assert timeline(standby) == 3 and not context.writer.missing(standby)


@case("failover-awaits-later-timeline")
def failover_awaits_later_timeline(context):
    """The promotion waits for timeline 2, also beyond primary_start_timeout."""
    fail_over_in_pause(context, primary_start_timeout=1)


@case("failover-awaits-later-timeline-delayed")
def failover_awaits_later_timeline_delayed(context):
    """It does not wait for recovery_min_apply_delay."""
    fail_over_in_pause(context, **{"postgresql.recovery_conf.recovery_min_apply_delay": "1h"})


def block_failover(context, statements, advice, remedy):
    """Returns the standby after `remedy` has made it the primary."""
    standby = restart_in_pause(context, **{"postgresql.parameters.allow_alter_system": "on"})
    for statement in statements:
        standby.sql(statement)
    with ThreadPoolExecutor() as pool:
        pool.submit(standby.ctl, "failover", "--candidate", standby.name, "--force")
        wait_alarm(standby, "promotion-blocked", advice)
        assert standby.sql("select pg_is_in_recovery()") == [(True,)]
        remedy(standby)
        wait_for("the promotion", lambda: timeline(standby) == 3, 90, 0.3)
    wait_for("the end of the alarm", lambda: "promotion-blocked" not in standby.alarms(), 30, 0.3)
    return standby


@case("failover-awaits-paused-replay")
def failover_awaits_paused_replay(context):
    """The alarm's statement saves the commits of timeline 2."""
    resume = "SELECT pg_wal_replay_resume()"
    standby = block_failover(context, ["select pg_wal_replay_pause()"], resume, lambda node: node.sql(resume))
    assert not context.writer.missing(standby)


@case("failover-awaits-delayed-replay")
def failover_awaits_delayed_replay(context):
    """The alarm's steps save the commits of timeline 2 without ALTER SYSTEM, which is off by default."""
    def remedy(node):
        node.exec("sed", "-i", "/recovery_min_apply_delay/d", f"{PGDATA}/postgresql.auto.conf")
        node.sql("select pg_reload_conf()")
    delay = ["alter system set recovery_min_apply_delay = '1h'", "select pg_reload_conf()"]
    standby = block_failover(context, delay, "delete recovery_min_apply_delay from postgresql.auto.conf", remedy)
    assert not context.writer.missing(standby)


@case("failover-gives-up-delayed-replay")
def failover_gives_up_delayed_replay(context):
    """The alarm's other command ends the wait."""
    delay = ["alter system set recovery_min_apply_delay = '1h'", "select pg_reload_conf()"]
    block_failover(context, delay, "from postgresql.auto.conf",
                   lambda node: node.ctl("promote-cluster", "--accept-loss", "--force"))


@case("failover-without-later-timeline")
def failover_without_later_timeline(context):
    """A slow archive that lacks timeline 2 does not hold the promotion, which is planned again meanwhile."""
    slow = "test ! -e /tmp/slow || sleep 3; false"
    cluster = context.up(dcs={"postgresql": {"recovery_conf": {"restore_command": slow}}})
    primary, standby = roles(cluster)
    context.load().wait_writes()
    context.writer.stop()
    standby.stop()
    primary.kill()
    primary.start()
    wait_for("timeline 2", lambda: cluster.key("history") and timeline(primary) == 2, 90, 0.3)
    primary.sql("create table lost as select 1", timeout=60)
    cluster.wait_published(primary.sql("select (pg_current_wal_flush_lsn() - '0/0')::bigint")[0][0])
    primary.ctl("edit-config", "--force", "-s", "primary_start_timeout=1", "-s", "synchronous_mode_strict=true")
    primary.kill()
    standby.start()
    wait_alarm(standby, "no-primary", "pgvigilctl failover")
    standby.exec("touch", "/tmp/slow")
    standby.ctl("failover", "--candidate", standby.name, "--force", ok=None)  # the promotion outlasts its wait
    wait_for("the new primary to clear the request", lambda: standby.name not in (cluster.key("failover") or ""), 120)
    assert timeline(standby) == 3 and "replay the archive" in standby.logs()
    assert standby.sql("show synchronous_standby_names") != [("",)]
    as_primary = standby.logs().rpartition("received promote request")[2]
    assert 'parameter "synchronous_standby_names"' not in as_primary, "strict mode was lifted"
    assert not context.writer.missing(standby)


@case("skipped-timeline-restored")
def skipped_timeline(context):
    """The leader of timeline 2 is lost before it archives. Plain pgBackRest finds timeline 3, also after its return."""
    lose_second_timeline(context, "/nowhere", lambda node: node.kill())


@case("skipped-timeline-archived-elsewhere")
def skipped_archived_elsewhere(context):
    """The leader of timeline 2 had an empty directory in place of the repository, and reported success."""
    lose_second_timeline(context, "/tmp/unmounted", lambda node: node.stop())


@case("skipped-timeline-archive-library")
def skipped_with_library(context):
    """A member was lost between its reservation and its promotion. The archive gets that history file too."""
    parameters = {"archive_mode": "on", "archive_library": "basic_archive",
                  "basic_archive.archive_directory": "/shared"}
    cluster = context.up(shared=True, dcs={"postgresql": {"parameters": parameters,
                                                          "recovery_conf": {"restore_command": "cp /shared/%f %p"}}})
    writer = context.load(pause=0.02)
    cluster.etcd("put", "/service/demo/pgvigil/reserved", '{"member": "lost", "timeline": 2}')
    new = switch_over(cluster)
    assert timeline(new) == 3
    wanted = {"00000002.history", "00000003.history"} | write_segments(new, 1)
    wait_for("both history files", lambda: wanted <= set(new.exec("ls", "/shared").split()), 150, 0.5)
    wait_for("that is recorded", lambda: ledger(cluster).get("histories") == 2, 30)
    assert not writer.stop().missing(new)
    context.compare_copies()


@case("switch-padding-in-recycled-file")
def switch_padding(context):
    """The stream breaks in the padding after a switch record. The successor's copy of that segment is the same."""
    cluster = with_backups(context, edit=small_wal, dcs={"postgresql": {"parameters": {"wal_keep_size": "16MB"}}})
    old, new = roles(cluster)
    context.writer.stop()

    def ends_with_old_page(name):
        return any(bytes(new.sql("select pg_read_binary_file(%s, 16777216 - 8192, 24)", f"pg_wal/{name}")[0][0]))

    def writes_recycled_file():
        old.sql("select pg_logical_emit_message(true, 'test', repeat('x', 16800000))", timeout=60)
        old.sql("checkpoint", timeout=60)
        catch_up(old, new)
        new.sql("checkpoint", timeout=60)
        return ends_with_old_page(current_segment(old))
    wait_for("a recycled segment on the standby", writes_recycled_file, 120)
    step(cluster, "a")
    in_network_of(new.container, "nft", "-f", "-", stdin=(
        "add table inet cut\nadd chain inet cut in { type filter hook input priority 0; }\n"
        "add rule inet cut in tcp sport 5432 quota over 1 mbytes drop\n"))
    (name,) = write_segments(old, 1)
    archived = wait_for("the segment in the archive", lambda: old.exec("find", "/shared", "-name", f"{name}-*.zst"), 30)
    old.kill()
    assert ends_with_old_page(name)
    new.heal()
    cluster.wait_leader(other_than=old)
    assert current_segment(new)[8:] > name[8:], "the standby did not have the switch record"
    wait_for("equal copies", lambda: new.exec("sha1sum", f"{PGDATA}/pg_wal/{name}").split()[0] in archived, 30, 0.3)
    old.start()
    cluster.wait_sync(120, standby=old)
    step(cluster, "b")

    def is_removed():
        archive_all(new)
        new.sql("checkpoint", timeout=60)
        return not new.sql("select 1 from pg_ls_waldir() where name = %s", name)
    wait_for("a checkpoint removes the segment", is_removed, 90, 1)
    wait_quiet(old, new)
    assert Program(cluster.witness).steps("--latest") == "ab"
