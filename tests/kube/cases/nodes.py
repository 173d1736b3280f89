"""Machines that are lost, and an API server that is away."""
import time

from kubelab.dns import move_replica
from kubelab.dns import put_dns_on
from kubelab.cluster import wait_for
from kubelab.release import KILL_POSTMASTER, container_status, is_ready
from lab.docker import docker
from suite.speed import within

from . import case


def active_controller(release):
    lease = release.get("lease", f"{release.name}-controller")
    return lease["spec"].get("holderIdentity")


def controllers(release, on=None, off=None):
    return [p for p in release.pods("controller") if is_ready(p) and
            (on is None or p["spec"]["nodeName"] == on) and (off is None or p["spec"]["nodeName"] != off)]


def make_active(release, machine, node):
    """The controller on that node active, beside the primary, where it would not stay: the other one is frozen until
    the function that is returned is called."""
    move_replica(release, node, lambda: controllers(release))
    here = controllers(release, on=node)[0]["metadata"]["name"]
    other = controllers(release, off=node)[0]
    status = container_status(other, "controller")
    machine.container_task(other["spec"]["nodeName"], status, "pause")
    wait_for(f"{here} to be the active controller", lambda: active_controller(release) == here, 30)
    return lambda: machine.container_task(other["spec"]["nodeName"], status, "resume")


def node_killed(context, ttl):
    release, primary = context.up()
    node = release.node_of(primary)
    writer = context.load()
    put_dns_on(release, node)
    thaw = make_active(release, context.machine, node)
    began = writer.now()
    context.machine.cut(node)  # a machine that dies closes no connection
    docker("kill", context.machine.container(node))
    thaw()
    try:
        release.wait_primary(other_than=primary, timeout=90)
        writer.wait_writes(60, after=writer.now())
    finally:
        docker("start", context.machine.container(node))
    return context.settle(began, ttl + 5, timeout=300)


@case("node-killed", own=True, both=True)
def node_killed_default(context):
    """The primary's node is lost with the active controller and a CoreDNS replica: ttl + 5 s, and it rejoins."""
    return node_killed(context, 10)


@case("node-killed-fast", own=True, ttl="fast")
def node_killed_fast(context):
    """The same at ttl 3."""
    return node_killed(context, 3)


@case("node-lost-for-good", own=True)
def node_lost_for_good(context):
    """The way back without the node: volumes and pod are given up, the spare node takes a fresh one."""
    release, primary = context.up()
    writer = context.load()
    node = release.node_of(primary)
    began = writer.now()
    context.machine.cut(node)  # a machine that dies closes no connection
    docker("kill", context.machine.container(node))
    try:
        release.wait_primary(other_than=primary, timeout=90)
        writer.wait_writes(60, after=writer.now())
        said = wait_for("the Event that says what to do", lambda: release.event("NodeLost", began), 120, pause=1)
        assert primary in said and f"kubectl cordon {node}" in said, said
        # What it and docs/operate/failover.md say: the node, the volumes, the pod; the StatefulSet makes the latter anew elsewhere.
        release.kubectl("cordon", node)
        claims = [f"{volume}-{primary}" for volume in ("data", "etcd")]
        release.kubectl("delete", "pvc", *claims, "--wait=false")
        release.kubectl("delete", "pod", primary, "--force", "--grace-period=0")
        return context.settle(began, 15, timeout=300)
    finally:
        docker("start", context.machine.container(node))
        release.kubectl("uncordon", node)


AWAY = 60


@case("api-server-away", own=True)
def api_server_away(context):
    """Kubernetes' API is away for 60 s while the primary's postmaster and both controllers are killed: the cluster fails
    over, labels follow."""
    release, primary = context.up()
    writer = context.load()
    control = context.machine.container("control")
    pod = release.get("pod", primary)
    watchers = controllers(release)
    began = writer.now()
    docker("pause", control)
    try:
        context.machine.container_task(pod["spec"]["nodeName"], container_status(pod, "postgres"), "exec", "--exec-id", "kill",
                                       argv=("sh", "-c", KILL_POSTMASTER))
        for each in watchers:
            context.machine.container_task(each["spec"]["nodeName"], container_status(each, "controller"), "kill", "-s", "SIGKILL")
        time.sleep(AWAY)  # what is tested is that minute
    finally:
        docker("unpause", control)
        back = time.time()
    successor = release.wait_primary(other_than=primary)
    labelled = wait_for("the watch to see the label", lambda: context.watch.since("pods", began, [successor]), 45)
    promoted = release.said_at("role: primary")[-1]
    assert promoted < back, "the promotion waited for the API server"
    within("read-write after the postmaster was killed", promoted - began, 5)
    within("the label after the API was back", labelled - back, 10)
    wait_for("the Event of the failover", lambda: release.event("Failover", began), 20)
    return (f"read-write after {promoted - began:.2f} s, label {labelled - back:.2f} s after the API was back; "
            + context.settle(began, AWAY + 15))


@case("controllers-killed")
def controllers_killed(context):
    """Both controllers are killed, and the primary's postmaster at once: labels follow when one is back."""
    release, primary = context.up()
    writer = context.load()
    began = writer.now()
    release.kubectl("delete", "pod", "--force", "--grace-period=0",
                    *(p["metadata"]["name"] for p in release.pods("controller")))
    release.kill_postmaster(primary)
    release.wait_primary(other_than=primary)
    wait_for("the Event of the failover", lambda: release.event("Failover", began), 20)
    return context.settle(began, 10)


@case("cordon", own=True, **{"controller.watchNodes": True})
def cordon(context):
    """The primary's node is cordoned: a switchover, but not to a node that is cordoned, too."""
    release, primary = context.up()
    writer = context.load()
    standby = next(p["metadata"]["name"] for p in release.pods("data") if p["metadata"]["name"] != primary)
    nodes = [release.node_of(standby), release.node_of(primary)]
    release.kubectl("cordon", *nodes)
    try:
        time.sleep(10)  # what is tested is that nothing happens; the nodes are looked at every 3 s
        assert release.primary() == primary, "moved from one cordoned node to another"
        began = writer.now()
        release.kubectl("uncordon", nodes[0])
        release.wait_primary(other_than=primary, timeout=30)
        wait_for("the Event of the switchover", lambda: release.event("Switchover", began), 20)
        return context.settle(began)
    finally:
        release.kubectl("uncordon", *nodes)


@case("laptop", own=True, topology="laptop")
def laptop(context):
    """topology=laptop on the only node there is: everything runs there, and a killed postmaster is no more than that."""
    release = context.release
    names = [n["metadata"]["name"] for n in release.get("nodes")["items"]]
    release.kubectl("cordon", *names[1:])
    try:
        _, primary = context.up()
        assert set(release.nodes_of_members().values()) == {names[0]}, release.nodes_of_members()
        writer = context.load()
        began = writer.now()
        release.kill_postmaster(primary)
        return context.settle(began)
    finally:
        release.kubectl("uncordon", *names[1:])
