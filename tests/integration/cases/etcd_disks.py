"""Slow and damaged disks under managed etcd."""
import contextlib

from lab import stall
from lab.cluster import DATA, wait_for
from lab.tls import FILES, put_files
from scenarios.certificates import Authority, use_tls_in_test, wait_ready
from scenarios.etcd import ACCEPT, ETCD_DATA
from scenarios.members import reason, roles, wait_renewals

from . import case, now, unharmed

WRAPPER = f"{DATA}/wrapper"


def up_with_tls(context, etcd_option=""):
    def edit(_, config):
        config["pgvigil"]["tls"] = {"mode": "require", **FILES}
        config["pgvigil"]["etcd"]["bin"] = WRAPPER
    cluster = context.make(edit=edit)
    authority = Authority(context)
    use_tls_in_test(cluster)
    for node in cluster.nodes:
        node.on_volume(f"cat >{WRAPPER}; chmod +x {WRAPPER}", stdin=f'#!/bin/sh\nexec etcd "$@" {etcd_option}\n')
        put_files(node.container, authority.issue(f"IP:{node.ip}"))
    cluster.start()
    wait_ready(cluster)
    return cluster


def etcd_status(node):
    return node.rest("/pgvigil/etcd")[1]


def write_with_slow_etcd(context, node, ms):
    """For two ttl. Returns the ID of the raft leader at the end."""
    primary = context.cluster.wait_leader()
    postmaster, began = primary.postmaster(), now()
    with stall.slow_etcd(node, ms):
        context.writer.wait_writes(60, after=began + 2 * context.cluster.ttl)
        leader = etcd_status(primary)["leader"]
    unharmed(context.writer, primary, postmaster, began)
    return leader


def raft_leader(cluster, primary):
    others = {etcd_status(node)["member"]: node for node in cluster.nodes if node is not primary}
    return wait_for("a raft leader on another node", lambda: others.get(etcd_status(primary)["leader"]), 90, 0.3)


@case("etcd-disk-slow")
def disk_slow(context):
    """Flushes take 1.5 s on the raft leader, and then on the primary's member: no write fails."""
    cluster = context.up()
    context.load(pause=0.02)
    primary = cluster.wait_leader()
    for node in (raft_leader(cluster, primary), primary):
        assert write_with_slow_etcd(context, node, 1500) != etcd_status(node)["member"]
    assert context.settle() is primary


@case("etcd-disk-slow-without-election")
def disk_slow_without_election(context):
    """A slow raft leader whose heartbeats still come in time is replaced, and so is its successor. With TLS."""
    cluster = up_with_tls(context, "--election-timeout=4000")  # with the default, an election is a matter of chance
    context.load(pause=0.02)
    primary = cluster.wait_leader()
    for _ in range(2):
        slow = raft_leader(cluster, primary)
        transfers = primary.logs().count("slow-disk:")
        assert write_with_slow_etcd(context, slow, 1500) != etcd_status(slow)["member"]
        assert primary.logs().count("slow-disk:") > transfers
    assert context.settle() is primary


def slow_everywhere(context, faults, **dcs):
    """`faults` has each flush's milliseconds, and the seconds for which that lasts."""
    cluster = context.up(dcs=dcs)
    context.load(pause=0.02)
    primary = cluster.wait_leader()
    postmaster, began = primary.postmaster(), now()
    for ms, seconds in faults:
        with contextlib.ExitStack() as stack:
            for node in cluster.voters:
                stack.enter_context(stall.slow_etcd(node, ms))
            context.writer.wait_writes(30, after=now() + seconds)
        wait_renewals(primary, 3)
    words = unharmed(context.writer, primary, postmaster, began)
    assert context.settle() is primary
    return words


@case("etcd-disks-all-slow")
def disks_all_slow(context):
    """By default, no write fails while every flush of every member takes 0.5 s, or 1 s."""
    return slow_everywhere(context, [(500, 15), (1000, 10)])


@case("etcd-disks-all-slow-without-failsafe")
def disks_all_slow_without_failsafe(context):
    """Renewals alone outlast flushes of 0.5 s on every member."""
    return slow_everywhere(context, [(500, 15)], failsafe_mode=False)


@case("etcd-damaged-everywhere")
def damaged_everywhere(context):
    """snap/db is damaged on every member: recover-quorum prints commands, and they bring the cluster back."""
    cluster = up_with_tls(context)
    context.load(pause=0.02)
    primary, standby = roles(cluster)
    for node in (standby, primary, cluster.witness):
        node.kill()
    for node in cluster.voters:
        node.on_volume(f"dd if=/dev/urandom of={ETCD_DATA}/member/snap/db bs=4k count=4 conv=notrunc")
    cluster.start()
    wait_for("the sidecars", lambda: all(etcd_status(node)["data"] for node in cluster.nodes), 60, 0.3)
    output = primary.ctl("recover-quorum", "--force", ok=False)
    failed, = (node for node in cluster.nodes if etcd_status(node).get("rebuild_failed"))
    commands = [line for line in output.splitlines() if line.startswith("    ")]
    assert ETCD_DATA in output and commands, output

    other = next(node for node in cluster.data if node is not failed)
    other.ctl("recover-quorum", "--force", "--member", other.name, ok=False)
    assert etcd_status(other).get("rebuild_failed"), "the other member's data was not tried"

    failed.exec("sh", "-ec", "\n".join([f"cd {ETCD_DATA}", *commands]), timeout=150)
    cluster.wait_three_voters(90)
    wait_for("the refusal", lambda: ACCEPT in reason(primary), 60, 0.2)
    primary.ctl("accept", "--force", primary.name)
    assert cluster.wait_leader() is primary
    standby.ctl("accept", "--force", standby.name)
    context.settle()
