"""What plain pgBackRest restores, pgvigil restores."""
import re

from lab import backup
from lab.cluster import BIN, DATA, wait_for
from lab.upgrade import PGDATA
from scenarios.in_place import (
    Moment,
    check_restored,
    findings,
    make,
    restore,
    start,
    step,
    steps,
)
from scenarios.restore import Program, archive_all, now_on

from . import case

CONFIG_DIR = f"{DATA}/etc"


def like_debian(node, config):
    if not node.witness:
        config["postgresql"]["config_dir"] = CONFIG_DIR
        config["postgresql"]["authentication"]["rewind"] = {"username": "rewinder", "password": "short"}


def add_origins(node, first, last):
    node.sql("select pg_replication_origin_create(n::text), pg_replication_origin_advance(n::text, '0/1')"
             " from generate_series(%s, %s) n", first, last, timeout=30)


@case("restore-in-place-debian")
def debian(context):
    """With a separate config_dir, 22 replication origins, and a passwordcheck that rejects a password in use."""
    cluster = make(context, like_debian, dcs={"postgresql": {"parameters": {
        "max_replication_slots": 30, "shared_preload_libraries": "passwordcheck"}}})
    for node in cluster.data:
        node.on_volume(f"mkdir {CONFIG_DIR}; cd {CONFIG_DIR}; touch postgresql.conf pg_ident.conf;"
                       " printf 'host %s all all scram-sha-256\\n' all replication >pg_hba.conf;"
                       " echo 'local all all peer' >>pg_hba.conf")
    primary = start(context)
    for node in cluster.data:
        node.exec("sh", "-c", f"cd {PGDATA}; rm -f postgresql.conf pg_hba.conf pg_ident.conf")
    add_origins(primary, 1, 11)
    backup.take(cluster)
    backup.wait_backups(primary, ["full", "incr"])
    add_origins(primary, 12, 22)
    moment = step(context, "a")
    step(context, "b")
    primary.exec("tee", "-a", f"{PGDATA}/postgresql.auto.conf", stdin="work_mem = 7MB\n")
    assert "restore-obstacle" not in findings(primary)
    restore(primary, "--time", moment.text)
    history = check_restored(context, moment, "a")
    assert len(primary.sql("table pg_replication_origin_status")) == 22 and primary.sql("show work_mem") == [("7MB",)]
    restore(primary, "--undo")
    check_restored(context, Moment(history[-1].at + 1, "", history[-1].at), "ab", history=history)
    context.settle()
    primary.exec("mkdir", "-m700", f"{PGDATA}/of-root", user="root")
    Program(cluster.witness).run("verify", "--scratch=/tmp")
    wait_for("doctor's notice", lambda: "restore-obstacle" in findings(primary), 60, 2)
    primary.exec("rmdir", f"{PGDATA}/of-root", user="root")


# A lone server raises its limits after the backup, and uses them.
DEMANDING = f"""exec 2>&1; cd /tmp; export PATH={BIN}:$PATH PGHOST=/tmp PGDATA=/tmp/source
repository="pgbackrest --config-path={backup.CONFIG_PATH} --stanza=demo --pg1-path=$PGDATA"
initdb --no-sync --wal-segsize=64 -A trust
printf '%s\\n' "unix_socket_directories = '/tmp'" 'fsync = off' 'archive_mode = on' \
    "archive_command = '$repository archive-push %p'" >>source/postgresql.conf
pg_ctl -l source.log start
$repository stanza-create; $repository backup; pg_ctl stop
limits="--max_prepared_transactions=120 --max_locks_per_transaction=400 --max_pred_locks_per_transaction=1000 \
    --max_pred_locks_per_page=1000 --max_pred_locks_per_relation=100000 --max_replication_slots=11 \
    --track_commit_timestamp=on --allow_in_place_tablespaces=on --unix_socket_directories=/tmp"
pg_ctl -l source.log -o "$limits" start
psql -qo /dev/null -v ON_ERROR_STOP=1 <<'END'
create table t as select generate_series(1, 60000) n; create index on t (n);
create tablespace inside location '';
select pg_replication_origin_create(n::text), pg_replication_origin_advance(n::text, '0/1') from t where n <= 11;
select format('begin; prepare transaction %L', n) from t where n <= 110 \\gexec
begin isolation level serializable; set enable_seqscan = off; set enable_indexonlyscan = off;
select count(pg_advisory_xact_lock(n)) from t where n > 0; prepare transaction 'locks';
END
pg_ctl stop
pgvigil-restore restore --config-path={backup.CONFIG_PATH} --stanza=demo --datadir=/tmp/copy --latest
cp copy/postgresql.base.conf copy/postgresql.conf; pg_ctl -D copy -l copy.log -o "$limits" start
psql -Atc "select (select count(*) from pg_prepared_xacts), (select count(*) from pg_replication_origin_status),
    (select count(*) from pg_locks where locktype = 'advisory'), count(pg_xact_commit_timestamp(xmin)) from t"
pg_ctl -s -D copy stop -m immediate"""


@case("restore-settings")
def settings(context):
    """Each setting that recovery depends on: segment size, origins, prepared transactions, their locks and predicate
    locks, commit timestamps, and a tablespace inside the data directory."""
    cluster = make(context)
    backup.configure(cluster.witness, {"repo1-path": "/tmp/repository"})
    cluster.start()
    cluster.wait_healthy()
    context.load().stop()
    said = cluster.witness.exec("sh", "-ec", DEMANDING, timeout=280)
    assert said.split()[-1] == "111|11|60000|60000", said


@case("restore-in-place-targets")
def targets(context):
    """A time just before DROP DATABASE, a restore point made three times, and a backup alone."""
    cluster = make(context)
    primary = start(context)
    step(context, "a")
    context.settle()  # the drop must be the next commit
    label = backup.take(cluster)
    made = []
    for name in "bcd":
        primary.sql("insert into steps values (%s)", name, timeout=30)
        made.append(primary.sql("select now(), pg_create_restore_point('again'), clock_timestamp()")[0])
    primary.sql("create database doomed", timeout=60)
    backup.wait_backups(primary, ["full", "incr"])
    before_drop, postmaster = now_on(primary), primary.postmaster()
    primary.sql("drop database doomed", timeout=60)
    offer, = re.findall(r'"(--lsn .*)"', restore(primary, "--time", before_drop, ok=False))
    assert primary.postmaster() == postmaster
    assert f"stopped at LSN {offer.split()[1]}" in restore(primary, *offer.split())
    assert primary.sql("select datconnlimit from pg_database where datname = 'doomed'") == [(-1,)]
    assert steps(primary) == "abcd"
    stop, = re.findall(r"Success.* made at (\S+ \S+)", restore(primary, "--name", "again", "--backup", label))
    assert made[0][0] <= primary.sql("select %s::timestamptz", stop)[0][0] <= made[0][2] and steps(primary) == "ab"
    restore(primary, "--backup", label)
    assert all(steps(node) == "a" and not context.writer.missing(node) for node in cluster.data)


@case("restore-in-place-outgrown")
def outgrown(context):
    """The data has outgrown its backup and the free space. A target from before that growth still fits."""
    cluster = make(context, disk_mb=1200, dcs={"postgresql": {"parameters": {"max_wal_size": "32MB",
                                                                             "min_wal_size": "32MB"}}})
    primary = start(context)
    early, postmaster = step(context, "a"), primary.postmaster()
    archive_all(primary)
    primary.sql("create table wide with (fillfactor = 10) as"
                " select repeat(md5(n::text), 20) from generate_series(1, 25000) n", timeout=120)
    late = step(context, "b")
    primary.exec("sh", "-c", f"fallocate -l $(($(df -m --output=avail {DATA} | tail -n 1) - 230))M {DATA}/filler")
    assert "growth since the backup" in restore(primary, "--time", late.text, ok=False)
    restore(primary, "--time", early.text, "--check")
    restore(primary, "--time", late.text, "--check", "--accept", "growth")
    assert primary.postmaster() == postmaster
    primary.exec("rm", f"{DATA}/filler")
    assert context.settle() is cluster.wait_leader() is primary
