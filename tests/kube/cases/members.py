"""Ordinary operations that overlap or go wrong. The controller decides when a member is replaced or stops."""

from kubelab.cluster import wait_for
from kubelab.release import is_ready
from kubelab.rollouts import TOO_LARGE, install
from kubelab.standbys import not_streaming

from . import case

VOTE_NEEDED = "etcd needs its vote"


def make_synchronous(operations, pod):
    release, primary = operations.release, operations.wait_whole()
    if release.sync_standby() != pod:
        with not_streaming(release, operations.members().keys() - {pod, primary, operations.witness()}):
            wait_for(f"{pod} to be synchronous", lambda: release.sync_standby() == pod, 90, 1)
        operations.wait_whole()


def make_primary(operations, pod):
    primary = operations.wait_whole()
    if primary != pod:
        make_synchronous(operations, pod)
        operations.ctl("switchover", "--candidate", pod, "--force")
        operations.release.wait_primary(other_than=primary)
    operations.check(handovers=1)


def wait_unschedulable(operations, name):
    def unschedulable():
        conditions = operations.members().get(name, {}).get("status", {}).get("conditions", [])
        return any(condition.get("reason") == "Unschedulable" for condition in conditions)
    wait_for(f"{name} to find no node", unschedulable, 240, 1)


@case("rollback-with-a-pending-pod", own=True)
def rollback_with_a_pending_pod(context):
    """db-0 fits no node after an upgrade. In the rollback, the new witness does not take the node of its volumes."""
    operations, _ = install(context)
    make_primary(operations, "db-1")
    operations.change_pods(**TOO_LARGE)
    wait_unschedulable(operations, "db-0")
    operations.roll_back()
    return operations.check(handovers=0)


@case("upgrade-during-a-drain", own=True)
def upgrade_during_a_drain(context):
    """The witness outlasts an upgrade and two rollbacks while a voter is away, and is replaced afterwards."""
    operations, release = install(context)
    primary, witness = release.primary(), operations.witness()
    operations.cordon(release.node_of(primary))
    assert operations.evict(primary)
    operations.change_pods()
    wait_unschedulable(operations, primary)
    operations.roll_back()
    operations.roll_back()
    operations.wait_rollout_reason(VOTE_NEEDED)
    assert operations.witness() == witness
    assert not operations.evict(witness)
    assert release.kubectl("logs", "deploy/db-witness", "--tail=1")
    operations.wait_writes()
    operations.uncordon()
    words = operations.check(handovers=2)
    assert operations.witness() != witness
    return words


@case("witness-blocks-a-volume", own=True)
def witness_on_a_volume_node(context):
    """The gate is lifted by hand, and the witness takes db-0's node. The controller moves it."""
    operations, release = install(context)
    witness = operations.witness()
    node, former = release.node_of("db-0"), release.node_of(witness)
    operations.drain(node)
    release.kubectl("scale", "deploy/db-controller", "deploy/db-ready", "statefulset/db", "--replicas=0")
    operations.delete(witness)
    wait_for("only a gated witness", lambda: len(release.pods()) == 1 and witness not in operations.members(), 180, 2)
    operations.uncordon()
    for other in set(operations.nodes) - {node}:
        operations.cordon(other)
    blocker, = operations.members()
    release.kubectl("patch", "pod", blocker, "--type=merge", "-p", '{"spec": {"schedulingGates": null}}')
    wait_for("the witness on db-0's node", lambda: operations.members()[blocker]["spec"].get("nodeName") == node, 60, 1)
    operations.uncordon()
    release.kubectl("scale", "deploy/db-controller", "statefulset/db", "--replicas=2")
    words = operations.check(handovers=3, outage=True)
    assert release.event("WitnessBlocking")
    assert release.node_of(operations.witness()) == former
    return words


@case("drain-every-node", own=True)
def drain_every_node(context):
    """Three data pods on three nodes: each node drains, but the primary and its standby never go together."""
    operations, release = install(context, replicas=3)
    make_synchronous(operations, "db-2" if release.primary() != "db-2" else "db-0")
    primary, standby = release.primary(), release.sync_standby()
    operations.cordon(release.node_of(standby))
    wait_for(f"the eviction of {standby}", lambda: operations.evict(standby), 30, 1)
    assert not operations.evict(primary)
    for node in operations.nodes:
        operations.uncordon()
        operations.wait_whole()
        operations.drain(node)
        operations.wait_writes()
    operations.uncordon()
    operations.wait_whole()
    # The other order on the shared node.
    node = release.node_of("db-2")
    operations.cordon(node)
    wait_for("the eviction of the witness", lambda: operations.evict(operations.witness()), 30, 1)
    operations.drain(node)
    assert not operations.evict("db-0") and not operations.evict("db-1")
    operations.uncordon()
    return operations.check(handovers=4)


@case("scale-in-by-two", own=True)
def scale_in_by_two(context):
    """Both the primary and its synchronous standby are removed."""
    operations, _ = install(context, nodes=4, replicas=4)
    make_primary(operations, "db-2")
    make_synchronous(operations, "db-3")
    operations.upgrade(replicas=2)
    words = operations.check(handovers=1)
    assert context.release.event("ScaleInDelayed") is None
    return words


@case("scale-in-without-a-successor", own=True)
def scale_in_without_a_successor(context):
    """The primary is removed while no standby streams. It is kept until one does, even if drift is reverted."""
    operations, release = install(context, replicas=3, terminationGracePeriodSeconds=70)
    make_primary(operations, "db-2")
    with not_streaming(release, ("db-0", "db-1")):
        wait_for("no synchronous standby", lambda: release.sql("show synchronous_standby_names") == [], 60, 1)
        operations.upgrade(replicas=2)
        wait_for("the Event ScaleInDelayed", lambda: release.event("ScaleInDelayed"), 90, 2)

        def detached_despite_self_heal():
            release.helm("rollback", "db", "2", "--force-conflicts", "--history-max=0", timeout=120)
            return release.get("pod", "db-2")["metadata"]["labels"].get("pgvigil/detached")
        kept = wait_for("a detached third pod", detached_despite_self_heal, 150, 5)
        operations.wait_writes()
        operations.upgrade()
        assert not operations.evict("db-2")
        wait_for("a ready third pod", lambda: is_ready(release.pod("db-2")), 60, 1)
        assert release.pod("db-2")["metadata"]["uid"] == kept
    operations.check(handovers=2, outage=True)
    assert "detached" not in release.kubectl("get", "pdb")
    operations.upgrade(replicas=3)
    return operations.check(handovers=0)


@case("scale-in-while-paused", own=True)
def scale_in_while_paused(context):
    """A paused cluster promotes nothing by itself, so the controller requests the switchover."""
    operations, release = install(context, replicas=3)
    make_primary(operations, "db-2")
    operations.ctl("pause", "--wait")
    operations.upgrade(replicas=2)
    release.wait_primary(other_than="db-2")
    operations.wait_writes()
    operations.ctl("resume")
    return operations.check(handovers=1)


@case("two-voters-deleted", own=True)
def two_voters_deleted(context):
    """Deletions bypass the budget, but the pods still stop one after the other."""
    operations, release = install(context)
    results = []
    for other in (release.sync_standby, operations.witness):
        operations.delete(other(), release.primary())
        assert sum(map(is_ready, operations.members().values())) == 1
        results.append(operations.check(handovers=1))
    return "; ".join(results)
