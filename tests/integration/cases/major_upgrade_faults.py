"""A member fails in the middle of a major upgrade."""
import contextlib
import signal

from lab import loop_disk, majors, upgrade
from lab.cluster import DATA, IMAGE, wait_for
from lab.docker import docker
from lab.proc import SIDECAR
from lab.upgrade import PGDATA, WAL, WORK
from scenarios import evidence
from scenarios.rejoin import old_directories

from . import case

NEEDS = "upgrade-postgres"
PAIR = majors.V16_TO_17
# Stands in for the program, and stays after the step that /tmp/hold names.
WRAPPER = """#!/bin/sh
pgvigil-upgrade "$@" || exit
if [ "$1" = "$(cat /tmp/hold 2>&-)" ]; then rm /tmp/hold; exec sleep 601; fi
"""


def up(context, power=False):
    """Returns a function that kills a node's sidecar, or else cuts its power and restarts it."""
    def edit(node, config):
        upgrade.with_wal_directory(node, config)
        config["pgvigil"]["upgrade_program"] = "/tmp/upgrade"
    cluster = context.make(**PAIR.options(edit))
    if power:
        loop_disk.build_image()
    disks = {node: loop_disk.LoopDisk(node, "ext4") for node in cluster.data if power}
    cluster.start()
    cluster.wait_healthy().sql("create table t as select generate_series(1, 20000)", timeout=30)
    for node in cluster.data:
        node.exec("sh", "-c", "cat >/tmp/upgrade; chmod +x /tmp/upgrade", stdin=WRAPPER)
    context.load(lanes=1, pause=0.02)

    def fail(node, hold=None):
        if power:
            disks[node].lose_power()
        assert node.signal("." if power else SIDECAR, signal.SIGKILL)
        if hold:
            hold.close()
        if power:
            docker("wait", node.container)
            node.start()
    return fail


def exists(node, path):
    return node.exec("ls", "-d", path)


def before_commit(context, fail):
    cluster = context.cluster
    for step, process in (("prepare", "^sleep 601"), ("none", "/pg_restore"), ("run", "^sleep 601")):
        primary = cluster.wait_healthy()
        primary.exec("sh", "-c", f"echo {step} >/tmp/hold")
        upgrade.request(cluster, PAIR.new)
        wait_for(process, lambda n=primary, p=process: n.signal(p, signal.SIGSTOP), 120, 0.005)
        fail(primary)
        assert "interrupted" in upgrade.wait_end(cluster, "failed")
        upgrade.wait_whole(cluster, PAIR.old)
        context.writer.wait_writes(60)
        context.compare_copies()


def after_commit(context, fail, renamed, made):
    """The primary fails at a rename, and the standby between the moves of its WAL and its data."""
    cluster = context.cluster
    primary = cluster.wait_healthy()
    standby, = (node for node in cluster.data if node is not primary)
    with contextlib.ExitStack() as first, contextlib.ExitStack() as second:
        first.enter_context(upgrade.held_at_rename(primary, renamed, after=made is not None))
        second.enter_context(upgrade.held_at_rename(standby, WAL, after=True))
        upgrade.request(cluster, PAIR.new)
        wait_for("the commit", lambda: '"committed"' in cluster.key("pgvigil/upgrade"), 180, 0.3)
        wait_for("the rename", lambda: exists(primary, made or renamed), 30)
        fail(primary, first)
        wait_for("the standby's rename", lambda: exists(standby, f"{WAL}.upgrade/old"), 120, 0.3)
        fail(standby, second)
    upgrade.wait_end(cluster, "done")
    upgrade.wait_whole(cluster, PAIR.new)
    context.settle()
    context.compare_copies()


@case("major-upgrade-sidecar-dies")
def sidecar_dies(context):
    """After initdb, in pg_upgrade, after it, and while there is no data directory."""
    fail = up(context)
    before_commit(context, fail)
    after_commit(context, fail, PGDATA, f"{WORK}/old")


@case("major-upgrade-power-loss")
def power_loss(context):
    """At the same three steps, and just after the commit. Unsynced data is lost."""
    fail = up(context, power=True)
    before_commit(context, fail)
    after_commit(context, fail, f"{WORK}/linking", None)


@case("major-upgrade-long-pause")
def long_pause(context):
    """The standby raises no alarm, although it does not stream for longer than the 15 s that it otherwise allows."""
    up(context)
    cluster = context.cluster
    primary = cluster.wait_healthy()
    primary.exec("tee", "/tmp/upgrade", stdin='#!/bin/sh\n[ "$1" != run ] || sleep 22\nexec pgvigil-upgrade "$@"\n')
    upgrade.request(cluster, PAIR.new)
    upgrade.wait_end(cluster, "done")
    assert not [line for node in cluster.data for line in node.logs().splitlines() if "alarm operation-failed" in line]
    context.settle()


@case("major-upgrade-reverted")
def reverted(context):
    """The primary is lost while the standby is cloned. The alarm's command loses only the commits since the upgrade."""
    def edit(node, config):
        upgrade.with_wal_directory(node, config)
        if not node.witness:
            config["postgresql"]["basebackup"].append({"max-rate": "4M"})
    cluster = context.up(**PAIR.options(edit))
    writer = context.load(lanes=1, pause=0.02)
    cluster.leader().ctl("switchover", "--force")
    primary = cluster.wait_healthy()
    standby, = (node for node in cluster.data if node is not primary)
    command = f"accept {standby} --revert-upgrade --dead {primary}"
    assert "no upgrade" in standby.ctl(*command.split(), "--force", ok=False)
    upgrade.request(cluster, PAIR.new)
    wait_for("the clone", lambda: exists(standby, f"{PGDATA}.new/data/base"), 180, 0.1)
    primary.kill()
    wait_for("the alarm", lambda: command in standby.alarms()["no-primary"], 90, 0.5)
    assert "--dead" in standby.ctl("accept", standby.name, "--revert-upgrade", "--force", ok=False)
    standby.ctl(*command.split(), "--force")
    assert cluster.wait_leader() is standby and upgrade.major(standby) == PAIR.old
    upgrade.wait_end(cluster, "reverted")
    writer.stop()
    since = [ack for ack in writer.acks if ack.timeline.startswith(f"{PAIR.new}/")]
    assert since and writer.missing(standby) == [(ack.node, ack.lane, ack.number) for ack in since]

    primary.start()
    wait_for("the alarm", lambda: "reverted" in primary.alarms()["reinit-required"], 60, 0.5)
    assert primary.postmaster() is None
    standby.ctl("reinit", primary.name, "--force", "--wait")
    upgrade.wait_whole(cluster, PAIR.old)
    context.compare_copies()


@case("major-upgrade-missed-half-rewound")
def half_rewound(context):
    """A member returns without the old programs. Its half-rewound data and its unarchived WAL are moved aside."""
    cluster = context.make(**PAIR.options(lambda node, config: None), data=3)
    cluster.start()
    cluster.wait_leader(120)
    upgrade.wait_whole(cluster, 16)
    context.load(lanes=1, pause=0.02)
    late, segment = cluster.data[2], "000000010000000000000002"
    late.stop()
    late.on_volume(f"cd {DATA}/pg; mkdir -p data.unarchived; touch pgvigil/rewinding data.unarchived/{segment};"
                   " chown -R --reference=data data.unarchived pgvigil")
    cluster.wait_leader(other_than=late)
    upgrade.request(cluster, 17)
    upgrade.wait_end(cluster, "done")
    cluster.image = IMAGE
    late.recreate()
    upgrade.wait_whole(cluster, 17)
    assert old_directories(late) and not evidence.planned(late, "keep old data")
    assert late.exec("sh", "-c", f"ls {PGDATA}.unarchived.old-*").split() == [segment]
    context.settle()
