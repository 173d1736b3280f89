"""A lost primary that comes back after its successor has written far more than wal_keep_size (part 6)."""
from lab.cluster import wait_for
from scenarios import evidence

from . import case

SMALL = {"wal_keep_size": "32MB", "max_wal_size": "64MB", "min_wal_size": "32MB"}


def segments(node):
    """Numbers of the WAL files that are there."""
    return sorted(int(row[0][8:], 16) for row in node.sql(
        "select name from pg_ls_waldir() where length(name) = 24"))


def left_behind(context, dcs=None, **postgresql):
    """The primary's node is killed with commits of its own, and its successor writes on; (cluster, old, new)."""
    cluster = context.up(ttl=3, dcs={"postgresql": {"parameters": SMALL, **postgresql}, **(dcs or {})})
    context.load()
    old = cluster.leader()
    new = next(n for n in cluster.data if n is not old)
    old.sql("create table lonely(n int)")
    wait_for("the table on the standby", lambda: new.sql("select to_regclass('lonely') is not null")[0][0], 10)
    new.cut_ports([old], [5432])
    old.sql("insert into lonely select generate_series(1, 20)", options="-c synchronous_commit=local")
    old.kill()  # before the ttl of silence after which the standby would leave /sync
    new.heal()
    cluster.wait_leader(40, other_than=old)
    wait_for("its promotion", lambda: not new.sql("select pg_is_in_recovery()")[0][0], 20)
    fork = int(new.sql("select substr(pg_walfile_name(pg_current_wal_lsn()), 9)")[0][0], 16)
    # what is in no hurry comes a second after the promotion, the slots of the members first
    wait_for("the successor has settled", lambda: new.sql(
        "select timeline_id > 1 from pg_control_checkpoint()")[0][0], 30, 0.2)
    new.sql("create table bulk(filler text)")
    for _ in range(10):
        new.sql("insert into bulk select repeat(md5(n::text), 60) from generate_series(1, 16000) n", timeout=60)
        new.sql("checkpoint", timeout=60)
    return cluster, old, new, fork


def back(context, cluster, old):
    cluster.wait_sync(90, standby=old)
    context.settle()
    assert old.sql("select count(*) from lonely")[0][0] < 20, f"{old} was neither rewound nor cloned"


@case("old-primary-away-for-long", short=True)
def away_for_long(context):
    """The successor keeps the WAL since the fork for the lost primary, which comes back by itself, without a clone."""
    cluster, old, new, fork = left_behind(context)
    there = segments(new)
    assert there[0] <= fork < there[-1] - 8, (there[0], fork, there[-1])
    clones = evidence.planned(old, "base backup")
    old.start()
    back(context, cluster, old)
    assert evidence.planned(old, "base backup") == clones, f"{old} was cloned"
    assert not [e for e in evidence.events(cluster, "alarm") if "reinit-required" in str(e)], "an alarm during pg_rewind"
    return f"{(there[-1] - fork) * 16} MB behind"


def without_wal(context, **postgresql):
    cluster, old, new, fork = left_behind(context, {"member_slots_ttl": 0}, **postgresql)
    there = segments(new)
    assert there[0] > fork + 1, f"the WAL since the fork ({fork}) is still there: {there[0]}"
    old.start()
    return cluster, old


@case("old-primary-away-for-too-long")
def away_for_too_long(context):
    """Nobody has the WAL any more that it needs to become consistent: it says so, and reinit mends it as it starts."""
    cluster, old = without_wal(context, auto_reclone=False)
    words = wait_for("the alarm", lambda: old.alarms().get("reinit-required"), 60, 0.2)
    assert "no longer has the WAL" in words, words
    assert old.rest("/patroni")[1]["state"] == "starting"
    status, body = old.rest("/reinitialize", "POST", {}, timeout=30)
    assert status == 200, (status, body)
    back(context, cluster, old)
    return words[:110]


@case("old-primary-away-cloned-again")
def away_cloned(context):
    """The same where the configuration allows a clone: by itself."""
    cluster, old = without_wal(context, remove_data_directory_on_rewind_failure=True)
    back(context, cluster, old)
    assert "no longer has the WAL" in old.logs()
    return "cloned again"
