"""Power cuts that lose what was not synced."""
import copy
import os
import random
import time

import pytest

from lab import loop_disk
from lab.cluster import DATA, wait_for
from lab.docker import docker
from scenarios.members import roles

from . import case

ROUNDS = 12
UNSYNCED = f"{DATA}/unsynced"


def cut_power(disks, nodes):
    containers = [node.container for node in nodes]
    for node in nodes:
        node.exec("sh", "-c", f"rm -f {UNSYNCED}; sync {DATA}; echo written >{UNSYNCED}")
    docker("pause", *containers)  # no process may react to the errors
    for node in nodes:
        disks[node].lose_power()
    docker("kill", *containers)


def check_other_device_is_refused(disk, other_node):
    """The other node is on a loop device of this case too, so a broken check would harm nothing else."""
    mistaken = copy.copy(disk)
    mistaken.node = other_node
    with pytest.raises(loop_disk.WrongDevice):
        mistaken.lose_power()


def power_loss(context, file_system):
    seed = int(os.environ.get("SEED") or random.randrange(10**6))
    print(f"{context.case.name}: SEED={seed}", flush=True)
    dice = random.Random(seed)
    loop_disk.build_image()
    cluster = context.make(ttl=5)
    disks = {node: loop_disk.LoopDisk(node, file_system) for node in cluster.nodes}
    cluster.start()
    cluster.wait_healthy()
    writer = context.load(pause=0.01)
    check_other_device_is_refused(disks[cluster.witness], cluster.data[0])
    lost = 0
    for number in range(ROUNDS):
        primary, standby = roles(cluster)
        primary.sql(f"create table round{number} as select generate_series(1, 50000) n", timeout=60)
        nodes = [cluster.nodes, [primary], cluster.data, [standby], cluster.nodes, cluster.nodes][number % 6]
        if number % 6 == 4:  # during the promotion or the rejoin
            primary.signal(r"^\S*/postgres -D", 9)
        if number % 6 == 5:
            primary.ctl("switchover", "--force", ok=None)
        time.sleep(dice.uniform(0, 2))
        cut_power(disks, nodes)
        cluster.start(dice.sample(nodes, len(nodes)))
        lost += sum(node.exec("cat", UNSYNCED, check=False) != "written" for node in nodes)
        writer.wait_writes(120)
        context.compare_copies(180)
        cluster.wait_healthy()
        wait_for("every acknowledged row", lambda: not writer.missing(cluster.wait_leader()), 20, 0.5)
    assert lost, "no unsynced write was lost, so these were no power cuts"
    context.settle()
    return f"{ROUNDS} rounds, {len(writer.acks)} rows, {lost} unsynced files lost"


@case("power-loss-ext4", soak=True)
def on_ext4(context):
    """One, two or all members lose their unsynced writes, again and again: no row is lost, and the copies are equal."""
    return power_loss(context, "ext4")


@case("power-loss-xfs", soak=True)
def on_xfs(context):
    """The same on XFS."""
    return power_loss(context, "xfs")
