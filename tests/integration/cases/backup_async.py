"""Asynchronous archiving, as the chart configures it, to an S3 server that is 50 ms away."""

import contextlib
import signal
import statistics

from lab import backup
from lab.cluster import DATA, wait_for
from lab.latency import delayed
from scenarios.archive import write_segments
from scenarios.backups import begin, on_s3, restores_every_row, switch_over

from . import case, now, within

NEEDS = "s3-server"
ARCHIVER = r"^postgres: .*archiver"
PGDATA = f"{DATA}/pg/data"
READY = "select count(*) from pg_ls_archive_statusdir() where name like '%.ready'"
BARE = f"pgbackrest --config-path={backup.CONFIG_PATH} --stanza=bare --pg1-path={DATA}/bare"
COPY_BACKLOG = f"""
rm -rf {DATA}/bare; mkdir -p {DATA}/bare/global; cd {DATA}/bare
cp {PGDATA}/global/pg_control global; cp -al {PGDATA}/pg_wal .
{BARE} --no-online stanza-create
"""
PUSH_BACKLOG = f"""
cd {DATA}/bare; date +%s.%N
for file in pg_wal/archive_status/*.ready; do
    name=${{file##*/}}; {BARE} archive-push pg_wal/${{name%.ready}} >&2; rm $file
done
date +%s.%N
"""


@contextlib.contextmanager
def distant_archive(context):
    cluster = context.make(ttl=10)
    s3, options = on_s3(cluster)
    gateway = f"{cluster.subnet}.1"
    with delayed(gateway, s3.ip, s3.port, 0.05) as port:
        primary, standby = begin(context, {
            **options, "repo1-s3-endpoint": gateway, "repo1-storage-port": str(port), "repo1-storage-verify-tls": "n",
            "process-max": "2", "spool-path": "/tmp/spool", "archive-async": "y"})
        backup.wait_backups(primary, ["full"])
        yield primary, standby


def build_backlog(primary, segments):
    wait_for("an idle archiver", lambda: primary.sql(READY) == [(0,)], 90, 0.3)
    primary.signal(ARCHIVER, signal.SIGSTOP)
    for _ in range(segments):
        primary.sql("select count(pg_logical_emit_message(false, 'fill', repeat(md5(n::text), 100)))"
                    " from generate_series(1, 4000) n", timeout=60)
        write_segments(primary, 1)


@case("backup-async-failover")
def async_failover(context):
    """A crash and a switchover interrupt the archiving of a backlog. A restore still finds every row."""
    def start_pushing(primary):
        build_backlog(primary, 12)
        primary.signal(ARCHIVER, signal.SIGCONT)
        wait_for("pgBackRest's workers", lambda: primary.pids("archive-push:local"), 30)

    with distant_archive(context) as (old, new):
        start_pushing(old)
        old.exec("sh", "-c", f"kill -9 $(head -n 1 {PGDATA}/postmaster.pid)")
        context.cluster.wait_leader(60, other_than=old)
        context.cluster.wait_sync(120, standby=old)
        assert not old.pids("archive-push:async")
        start_pushing(new)
        gap = switch_over(context, new, old)
        restores_every_row(context)
    return f"write gap of the switchover {gap:.2f} s"


@case("backup-async-throughput")
def async_throughput(context):
    """The time to archive 20 segments, beside bare pgBackRest with the same options and files."""
    ours, bare = [], []
    with distant_archive(context) as (primary, _):
        for _ in range(3):
            build_backlog(primary, 20)
            primary.exec("sh", "-ec", COPY_BACKLOG)
            began, ended = map(float, primary.exec("sh", "-ec", PUSH_BACKLOG, timeout=300).split())
            bare.append(ended - began)
            primary.signal(ARCHIVER, signal.SIGCONT)
            began = now()
            primary.sql(f"do $$ begin while ({READY}) > 0 loop perform pg_sleep(0.05); end loop; end $$", timeout=300)
            ours.append(now() - began)
        assert primary.sql("select archived_count >= 60 from pg_stat_archiver") == [(True,)]
        context.settle()
    reference = statistics.median(bare)
    return within(f"bare pgBackRest {reference:.2f} s; archive_command", statistics.median(ours), reference / 0.9)
