"""The comparison of copies that follows every case."""
import pytest

from lab import copies
from lab.cluster import DATA
from lab.session import Session
from scenarios.members import roles

from . import case


@case("wrong-copy-noticed")
def wrong_copy_noticed(context):
    """The harness accepts equal copies under load, finds surplus, changed and missing rows, and skips a paused copy."""
    cluster = context.up()
    context.load()
    primary, standby = roles(cluster)
    primary.sql("create database shop", timeout=60)
    with Session(primary, dbname="shop") as session:
        session.query("create table small as select 1 n; create table other as select 2 n;"
                      "create table large as select generate_series(1, 775) n")
        files = {name: f"{DATA}/pg/data/{session.value('select pg_relation_filepath(%s)', name)}"
                 for name in ("small", "other", "large")}
    primary.sql("checkpoint", timeout=60)
    context.compare_copies()
    assert copies.compare_if_whole(cluster.data) == []

    standby.sql("select pg_wal_replay_pause()")
    assert copies.compare_if_whole(cluster.data) == [f"{standby} has paused replay"]
    with pytest.raises(copies.NotCompared):
        copies.compare(primary, [standby], timeout=3)
    standby.sql("select pg_wal_replay_resume()")

    for source, rows in ((files["large"], 775), (files["other"], 1), ("/dev/null", 0)):
        primary.sql("checkpoint", timeout=60)  # so that replay does not repair the file
        context.writer.wait_writes()
        standby.stop()
        standby.on_volume(f"cp {source} {files['small']}")
        standby.start()
        with pytest.raises(copies.Different, match=f"public.small of database shop .* {rows} rows on {standby}"):
            context.compare_copies()
    with pytest.raises(copies.Different):
        context.check_copies()
    primary.sql("drop database shop with (force)", timeout=60)
    context.settle()
