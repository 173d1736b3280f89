"""V2, V3: an archive that does not respond at a start changes neither the timeline nor the data."""
import signal
import time

from lab import backup
from lab.cluster import wait_for
from lab.docker import docker
from lab.proc import SIDECAR
from scenarios import evidence
from scenarios.archive import hold_shared_volume, ledger, wait_archived, wait_quiet, while_stopped, write_segments
from scenarios.members import roles
from scenarios.rejoin import PGDATA, timeline
from scenarios.restore import Program, archive_all, step, with_backups
from suite.speed import within

from . import case

TTL = 10
AWAY = "if [ -e /shared/away ]; then sleep $(cat /shared/away); exit 1; fi; "


def with_own_archive(context):
    cluster = context.up(shared=True, ttl=TTL, dcs={"postgresql": {
        "parameters": {"archive_mode": "on", "archive_command": "test ! -e /shared/away && cp %p /shared/%f"},
        "recovery_conf": {"restore_command": AWAY + "cp /shared/%f %p"}}})
    hold_shared_volume(cluster)
    context.load(lanes=1, pause=0.05)
    wait_archived(cluster, write_segments(cluster.wait_leader(), 1))
    wait_for("the archiver's progress in etcd", lambda: ledger(cluster), 30)
    return cluster


def restart_cleanly(cluster, script):
    """Runs the script before the start, and returns the seconds until there is a primary."""
    primary = cluster.wait_leader()
    primary.sql("create unlogged table if not exists cache as select generate_series(1, 500)", timeout=30)
    holder = hold_shared_volume(cluster)
    while_stopped(cluster, "true")
    docker("exec", holder, "sh", "-ec", script)
    cluster.start()
    began = time.monotonic()
    assert cluster.wait_leader() is primary and timeline(primary) == 1
    seconds = time.monotonic() - began
    assert primary.sql("select count(*) from cache") == [(500,)]
    return seconds


@case("archive-away-second-archive")
def second_archive(context):
    """An archive that pg_receivewal feeds, as Barman's is, restores what was written after such a start."""
    cluster = with_own_archive(context)
    primary = cluster.wait_leader()
    client = f"-d 'host={primary.ip} user=replicator password=demo-replication'"
    primary.sql("select pg_create_physical_replication_slot('barman', true)")
    primary.exec("sh", "-ec", f"mkdir /shared/wal; pg_basebackup {client} -D /shared/base -c fast -X none")
    restart_cleanly(cluster, "echo 0 >/shared/away")
    primary.exec("rm", "/shared/away")
    context.writer.wait_writes(30)
    primary.sql("create table later as select generate_series(1, 500)", timeout=30)
    write_segments(primary, 1)
    end = primary.sql("select pg_logical_emit_message(true, 'test', 'end')::text", timeout=30)[0][0]
    primary.exec("sh", "-ec", f"pg_receivewal {client} -S barman -D /shared/wal -n -E {end}")
    cluster.witness.exec("sh", "-ec", """cd /shared/base; touch recovery.signal; echo local all all trust >pg_hba.conf
        printf '%s\\n' "restore_command='cp /shared/wal/%f %p'" hot_standby=off >postgresql.conf
        pg_ctl -D . -o '-k /tmp' -l /tmp/restore.log -W start""")
    count = ("psql", "-h", "/tmp", "-Atc", "select count(*) from later")
    assert wait_for("the end of recovery", lambda: cluster.witness.exec(*count), 90, 0.5) == "500"
    assert not context.writer.stop().missing(primary)


@case("archive-away-unlogged-kept")
def unlogged_kept(context):
    """The built-in repository is unreadable at the start. Its errors print no script."""
    cluster = with_backups(context, ttl=TTL)
    restart_cleanly(cluster, "chmod 0 /shared/source")
    primary = cluster.wait_leader()
    write_segments(primary, 1)
    wait_for("the archiver's error", lambda: "failed archive command was" in primary.logs(), 60, 0.5)
    assert "esac" not in primary.logs() and "could not look for later WAL" in primary.logs()
    primary.exec("chmod", "750", "/shared/source")
    backup.start(*cluster.data)
    step(cluster, "a")
    archive_all(primary)
    wait_quiet(*cluster.data)
    assert Program(cluster.witness).steps("--latest") == "a"
    assert not context.writer.stop().missing(primary) and evidence.alarm("foreign-timeline") not in primary.logs()


@case("archive-away-slowly")
def slowly(context):
    """Each fetch takes 2 s to fail, and then hangs. Either delays the primary by less than ttl."""
    cluster = with_own_archive(context)
    usual, words = restart_cleanly(cluster, "true"), []
    for seconds in (2, 600):
        cluster.wait_sync()
        delay = restart_cleanly(cluster, f"echo {seconds} >/shared/away") - usual
        words.append(within(f"delay with fetches of {seconds} s", delay, TTL))
    assert not context.writer.stop().missing(cluster.wait_leader())
    return ", ".join(words)


@case("promotion-retried")
def promotion_retried(context):
    """With a new sidecar and the archive away, pg_promote fails at first. The next number is still taken."""
    cluster = with_own_archive(context)
    primary, standby = roles(cluster)
    primary.exec("sh", "-c", "echo 0 >/shared/away")
    standby.exec("ln", "-s", "/nowhere/promote", f"{PGDATA}/promote")
    primary.kill()
    assert standby.signal(SIDECAR, signal.SIGKILL)
    wait_for("a failed attempt", lambda: 'could not create file "promote"' in standby.logs(), 90, 0.5)
    standby.exec("rm", "-f", f"{PGDATA}/promote")
    assert timeline(cluster.wait_leader()) == 2
    assert not context.writer.stop().missing(standby)
