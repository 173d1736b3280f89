"""Slots that would retain WAL without end, and the volume that one has filled."""
import contextlib

import psycopg2

from lab.cluster import DATA, wait_for
from lab.docker import pid_of, run
from scenarios import evidence
from scenarios.archive import small_wal
from scenarios.members import roles
from scenarios.rejoin import old_directories
from scenarios.slots import patch, slots_of, wait_slot

from . import case


@case("use-slots-turned-off")
def use_slots_turned_off(context):
    """Every member drops the member slots and keeps a user's; they return when use_slots is turned on again."""
    cluster = context.up()
    context.load(pause=0.02)
    primary, standby = roles(cluster)
    primary.sql("select pg_create_physical_replication_slot('mine', true)")
    wait_slot(standby, primary.name)
    patch(cluster, {"synchronous_mode": False, "postgresql": {"use_slots": False}})
    wait_for("no member slots", lambda: set(slots_of(primary)) == {"mine"} and not slots_of(standby), 60, 0.3)
    context.compare_copies()
    patch(cluster, {"synchronous_mode": True, "postgresql": {"use_slots": True}})
    wait_slot(primary, standby.name)
    assert context.settle() is primary


def resize_volume(node, megabytes):
    run("nsenter", "-t", str(pid_of(node.container)), "-m", "mount", "--options-mode=ignore", "-o",
        f"remount,size={megabytes}m", DATA)


@case("rewind-retried-with-space")
def rewind_retried(context):
    """A slot fills the primary's volume under a batch job. Once that is enlarged, the member is rewound, not cloned."""
    def edit(node, config):
        small_wal(node, config)
        config["pgvigil"]["etcd"]["data_dir"] = "/tmp/etcd/data"  # as if on a volume of its own
    cluster = context.up(disk_mb=900, edit=edit)
    context.load(pause=0.02)
    old, new = roles(cluster)
    resize_volume(old, 200)
    old.sql("select pg_create_physical_replication_slot('mine', true)")

    def batch_job_until_failover():
        with contextlib.suppress(psycopg2.Error):
            old.sql("select count(pg_logical_emit_message(true, 'batch', 'row')) from generate_series(1, 50000)",
                    timeout=60)
        return cluster.leader() is new
    wait_for("the failover", batch_job_until_failover, 120, 0.2)
    wait_for("the alarm", lambda: "volume is full" in old.alarms().get("operation-failed", ""), 90, 0.3)
    resize_volume(old, int(old.exec("df", "-m", "--output=used", DATA).split()[1]) + 18)
    seen = len(old.logs())
    wait_for("two retries that do not begin", lambda: old.logs()[seen:].count("less than 10% is free") > 1, 120, 0.5)
    resize_volume(old, 900)
    assert context.settle() is new
    assert not old_directories(old)
    assert evidence.message("pg_basebackup") not in old.logs().partition(evidence.message("volume is full"))[2]
    context.compare_copies()
