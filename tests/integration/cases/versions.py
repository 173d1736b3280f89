"""Finding PostgreSQL's programs, and refusing those of another major version."""

from lab.cluster import BIN, DATA, PG, wait_for
from scenarios import evidence

from . import case

PGDATA = f"{DATA}/pg/data"


def search(_node, config):
    config.get("postgresql", {}).pop("bin_dir", None)


def other_programs(node):
    """The directory of another major version. An image with only one gets programs that report the next."""
    installed = node.exec("sh", "-c", "ls /usr/lib/postgresql/*/bin/postgres").split()
    others = [path.removesuffix("/postgres") for path in installed if path != f"{BIN}/postgres"]
    if others:
        return others[0]
    node.exec(
        "sh",
        "-ec",
        f"mkdir /tmp/other; cd /tmp/other; ln -s {BIN}/* .; rm postgres; cat >postgres; chmod +x postgres",
        stdin=f"#!/bin/sh\necho 'postgres (PostgreSQL) {int(PG) + 1}.9'\n",
    )
    return "/tmp/other"


def start_with(node, bin_dir):
    config = node.cluster.config_of(node)
    if bin_dir:
        config["postgresql"]["bin_dir"] = bin_dir
    node.configure(config)
    node.start()


def files(node):
    return node.on_volume(f"cd {DATA}/pg; ls -d data*; find data -type f | sort | xargs cksum")


@case("other-major-refused")
def other_major_refused(context):
    """With programs of another major version a standby keeps its data, also against reinit, and an empty one does not
    clone. Without bin_dir, each finds the cluster's version and recovers."""
    cluster = context.up(ttl=10, edit=search)
    writer = context.load()
    primary = cluster.leader()
    postmaster = primary.postmaster()
    standby = next(n for n in cluster.data if n is not primary)
    other = other_programs(standby)
    provider = "b" if int(PG) >= 17 else "c"
    assert primary.sql(
        "select current_setting('server_version_num')::int / 10000, current_setting('data_checksums'),"
        " pg_encoding_to_char(encoding), datcollate, datlocprovider from pg_database"
        " where datname = 'postgres'"
    ) == [(int(PG), "on", "UTF8", "C.UTF-8", provider)]

    standby.stop()
    before = files(standby)
    start_with(standby, other)
    wait_for("the alarm", lambda: "version-mismatch" in standby.alarms(), 60, 0.2)
    assert "reinit-required" not in standby.alarms()
    assert standby.rest("/readiness")[0] == 503
    wait_for("reinit to be accepted", lambda: standby.rest("/reinitialize", "POST", {"force": True})[0] == 200, 60, 0.5)
    wait_for("reinit to be refused", lambda: f"member {primary.name} has PostgreSQL version" in standby.logs(), 60, 0.2)
    standby.stop()
    changed = set(files(standby).splitlines()) ^ set(before.splitlines())
    assert not changed, sorted(changed)
    start_with(standby, None)
    cluster.wait_sync(90)
    assert "version-mismatch" not in standby.alarms()

    standby.stop()
    standby.wipe("pg/data")
    start_with(standby, other)
    wait_for("the alarm of the empty member", lambda: "version-mismatch" in standby.alarms(), 60, 0.2)
    assert not standby.exec("find", f"{DATA}/pg", "-name", "PG_VERSION").strip()
    standby.stop()
    start_with(standby, None)
    writer.wait_writes(10)
    assert context.settle() is primary and primary.postmaster() == postmaster
    assert "version-mismatch" not in standby.alarms()


@case("programs-follow-the-cluster")
def programs_follow_the_cluster(context):
    """With another version first in PATH, a member clones with the primary's version and restarts with its data's."""
    cluster = context.up(ttl=10, edit=search)
    context.load()
    standby = next(n for n in cluster.data if n is not cluster.leader())
    standby.remove(volume=False)
    standby.wipe("pg/data")
    standby.on_volume(
        f"mkdir {DATA}/bin; cd {DATA}/bin; ln -s {BIN}/* .; rm postgres pg_basebackup; cat >postgres;"
        " chmod +x postgres; ln -s /bin/false pg_basebackup",
        stdin="#!/bin/sh\necho 'postgres (PostgreSQL) 99.1'\n",
    )
    cluster.docker_options = ["-e", f"PATH={DATA}/bin:/usr/local/bin:/usr/bin:/bin"]
    standby.recreate()
    wait_for("the clone to stream", lambda: standby.rest("/replica")[0] == 200, 90, 0.2)
    standby.stop()
    standby.start()
    wait_for("the standby to stream again", lambda: standby.rest("/replica")[0] == 200, 90, 0.2)
    context.settle()
    assert evidence.alarm("version-mismatch") not in standby.logs()


@case("initdb-option-rejected")
def initdb_option_rejected(context):
    """An option that initdb does not know is named in the alarm. Without it, the defaults and initdb_extra apply."""

    def edit(_node, config):
        config["bootstrap"].update(options)

    options = {"initdb": [{"no-such-option": "x"}]}
    cluster = context.make(ttl=10, edit=edit)
    cluster.start()
    message = wait_for(
        "the alarm",
        lambda: next((m for n in cluster.data for m in n.alarms().values() if "--no-such-option" in m), None),
        90,
        0.2,
    )
    assert "bootstrap.initdb" in message, message
    options = {"initdb_extra": [{"waldir": f"{DATA}/wal"}]}
    for node in cluster.data:
        node.stop()
    for node in cluster.data:
        start_with(node, None)
    cluster.wait_healthy()
    context.load()
    primary = context.settle()
    assert primary.exec("readlink", f"{PGDATA}/pg_wal").strip() == f"{DATA}/wal"
    assert primary.sql("show data_checksums") == [("on",)]
