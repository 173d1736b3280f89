"""Members rejoin without an administrator, and without losing their old data."""
from lab.cluster import DATA, wait_for
from scenarios.archive import reinit, small_wal, write_segments
from scenarios.members import roles
from scenarios.rejoin import break_rewind, diverge, old_directories, write_wal

from . import case


def separate_wal(node, config):
    small_wal(node, config)
    config["bootstrap"]["initdb"] = [{"waldir": f"{DATA}/wal"}]
    if not node.witness:
        config["postgresql"]["basebackup"] = [{"waldir": f"{DATA}/wal"}, "create-slot", {"slot": "other"}]


def add_tablespace(cluster, primary):
    """On another file system than PGDATA, in a directory whose parent is not writable."""
    for node in cluster.data:
        node.exec("install", "-d", "-o", "postgres", "/space", user="root")
    primary.sql("create tablespace space location '/space'")
    primary.sql("create table spaced tablespace space as select 42 as n", options="-c synchronous_commit=remote_apply")
    primary.sql("checkpoint", timeout=30)


@case("slot-would-fill-disk", short=True)
def slot_would_fill_disk(context):
    """800 MB of WAL on a 600 MB volume while the standby is away: the primary stays up, the standby is recloned."""
    cluster = context.up(ttl=5, disk_mb=600, edit=small_wal)
    context.load()
    primary, standby = roles(cluster)
    started = primary.sql("select pg_postmaster_start_time(), pid from pg_stat_activity "
                          "where backend_type = 'checkpointer'")
    standby.cut_ports([primary], [5432])  # stopping the container would discard its small volume
    wait_for("the standby leaves /sync", lambda: not cluster.sync_standbys(), 30, 0.2)
    write_wal(primary, 160)
    wait_for("the early alarm", lambda: "slot-retention" in primary.alarms(), 20, 0.2)
    assert primary.metric("pgvigil_slot_retained_bytes", f'slot="{standby}"') > 100 << 20
    write_wal(primary, 640)
    assert started == primary.sql(
        "select pg_postmaster_start_time(), pid from pg_stat_activity where backend_type = 'checkpointer'")
    standby.heal()
    assert context.settle() is primary
    assert len(old_directories(standby)) == 1 and not primary.alarms()
    return f"{primary.metric('pgvigil_disk_free_bytes') / 2**20:.0f} MB free"


@case("users-slot-is-kept")
def users_slot(context):
    """A user's slot that threatens the volume raises an alarm and is not released."""
    cluster = context.up(disk_mb=600, edit=small_wal)
    context.load()
    primary, _ = roles(cluster)
    position = primary.sql("select lsn from pg_create_physical_replication_slot('mine', true)")
    write_wal(primary, 260)
    wait_for("it retains more than is free", lambda: primary.metric("pgvigil_slot_retained_bytes", 'slot="mine"')
             > primary.metric("pgvigil_disk_free_bytes"), 20, 0.2)
    assert "mine" in primary.alarms()["slot-retention"]
    context.settle()
    assert primary.sql("select restart_lsn from pg_replication_slots where slot_name = 'mine'") == position


@case("rewind-obstacles")
def rewind_obstacles(context):
    """Read-only files, symbolic links, missing grants and recycled WAL do not make pg_rewind fail."""
    cluster = context.up(ttl=10, edit=small_wal, dcs={"postgresql": {"parameters": {"wal_keep_size": "16MB"}}})
    context.load()
    old, new = roles(cluster)
    for node in cluster.data:
        node.exec("sh", "-ec", f"cd {DATA}/pg/data; mkdir tls /tmp/logs; hostname | tee tls/key >/tmp/crt;"
                               "chmod 400 tls/key; ln -s /tmp/crt crt; ln -s /tmp/logs log")
    old.sql("revoke execute on function pg_ls_dir(text, boolean, boolean) from rewinder")
    old.sql("create table lonely(n int); checkpoint")
    write_segments(old, 1)
    old.sql("insert into lonely values (0)")
    new.cut_wal(old)
    old.sql("insert into lonely values (1)", options="-c synchronous_commit=local")
    old.signal(r"^\S*/postgres -D", 9)
    cluster.wait_leader(40, other_than=old)
    new.heal()
    context.settle()
    assert old.sql("select n from lonely") == [(0,)] and not old_directories(old)
    kept = old.exec("sh", "-ec", f"cd {DATA}/pg/data; cat tls/key crt; stat -c %a tls/key; readlink log")
    assert kept.split() == [old.name, old.name, "400", "/tmp/logs"], kept


@case("rewind-fails-data-set-aside")
def set_aside(context):
    """pg_rewind fails: the member is cloned, and its old data, WAL and tablespace can still be opened."""
    def prepare(cluster):
        break_rewind(cluster)
        add_tablespace(cluster, cluster.leader())
    _, old = diverge(context, before=prepare, edit=separate_wal)
    context.settle()
    (kept,) = old_directories(old)
    wait_for("the old data are counted", lambda: old.metric("pgvigil_old_data_directories") == 1, 20, 0.3)
    rows = old.exec("postgres", "--single", "-D", kept, "-c", "allow_in_place_tablespaces=on", "postgres",
                    stdin="select count(*) + (select n from spaced) as total from lonely\n")
    assert 'total = "62"' in rows, rows
    assert old.sql("select n from spaced") == [(42,)]


@case("rewind-fails-no-room")
def no_room(context):
    """Without room for two copies nothing is deleted, and the alarm has the command that helps."""
    def prepare(cluster):
        break_rewind(cluster)
        primary = cluster.leader()
        free = int(primary.exec("df", "--output=avail", "-m", DATA).split()[-1])
        primary.exec("fallocate", "-l", f"{free - 55}M", f"{DATA}/ballast")
        wait_for("the alarm about free space", lambda: "disk-low" in primary.alarms(), 10)
    _, old = diverge(context, before=prepare, disk_mb=600)
    message = wait_for("the alarm", lambda: old.alarms().get("reinit-required"), 60, 0.2)
    old.exec("test", "-f", f"{DATA}/pg/data/PG_VERSION")
    old.ctl(*message.split('"')[1].split()[1:], "--force")
    context.settle()
    assert "reinit-required" not in old.alarms() and not old_directories(old)
    return message[:150]


@case("pgdata-lost-with-waldir")
def pgdata_lost(context):
    """PGDATA is lost, but its WAL directory and tablespace are not: reinit clears them, and only them."""
    cluster = context.up(ttl=3, edit=separate_wal)
    context.load()
    primary, standby = roles(cluster)
    add_tablespace(cluster, primary)
    standby.stop()
    standby.on_volume(f"rm -r {DATA}/pg/data; touch {DATA}/wal/notes.txt")
    standby.start()
    wait_for("the remedy in an alarm", lambda: "pgvigilctl reinit" in standby.alarms()["operation-failed"], 40, 0.2)
    assert standby.rest("/reinitialize", "POST", {"force": True}, timeout=30)[0] == 200
    wait_for("the foreign file in an alarm", lambda: "notes.txt" in standby.alarms()["operation-failed"], 40, 0.2)
    standby.exec("rm", f"{DATA}/wal/notes.txt")
    cluster.wait_sync(60)
    reinit(standby)
    context.settle()
    assert standby.sql("select n from spaced") == [(42,)]


@case("strict-standby-reinit")
def strict_standby_reinit(context):
    """In strict mode the only standby is reinitialized while it streams. It is cloned, and commits resume."""
    cluster = context.up(dcs={"synchronous_mode_strict": True})
    context.load()
    primary, standby = roles(cluster)
    standby.exec("touch", f"{DATA}/pg/data/before")
    primary.ctl("reinit", standby.name, "--force", "--wait")
    assert not standby.exec("ls", f"{DATA}/pg/data/before", check=False).startswith(DATA)
    assert context.settle() is primary


@case("strict-standby-loses-data")
def strict_standby_loses_data(context):
    """In strict mode the only standby returns empty. It is cloned, and commits resume."""
    cluster = context.up(ttl=3, dcs={"synchronous_mode_strict": True})
    context.load()
    primary, standby = roles(cluster)
    standby.kill()
    standby.wipe("pg/data")
    standby.start()
    assert context.settle(timeout=60) is primary
