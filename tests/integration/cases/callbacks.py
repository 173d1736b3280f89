"""postgresql.callbacks, pre_promote, before_stop and primary_stop_timeout."""
import json
import os
import signal

from lab.cluster import DATA, wait_for
from scenarios import evidence
from scenarios.members import restart_sidecar, roles, switch

from . import case, now, within

CALLBACKS = ("on_start", "on_stop", "on_restart", "on_reload", "on_role_change")
# Logs its arguments, then hangs or fails if a control file with its name requests that.
SCRIPT = (f"sh -c 'echo \"$*\" >>{DATA}/calls; test ! -e {DATA}/hang-$1 || sleep 777; "
          f"test ! -e {DATA}/fail-$1' script")
HUNG = r"^sleep 777"


def with_callbacks(node, config):
    if not node.witness:
        config["postgresql"]["callbacks"] = dict.fromkeys(CALLBACKS, SCRIPT)


def with_scripts(node, config):
    with_callbacks(node, config)
    if not node.witness:
        config["postgresql"].update(pre_promote=f"{SCRIPT} pre_promote", before_stop=f"{SCRIPT} before_stop")


def calls(node):
    return [line.removesuffix(" demo") for line in node.exec("cat", f"{DATA}/calls").splitlines()]


class Calls:
    """Checks that a node's scripts ran exactly as expected so far."""

    def __init__(self, node, known=()):
        self.node, self.expected = node, list(known)

    def then(self, *more):
        self.expected += more
        wait_for(f"{more} on {self.node}", lambda: len(calls(self.node)) >= len(self.expected), 40, 0.2)
        assert calls(self.node) == self.expected, f"{self.node}: {calls(self.node)}, expected {self.expected}"


@case("callbacks")
def callbacks(context):
    """Start, reload, restart, sidecar restarts, switchover, crash and shutdown run the callbacks in order."""
    cluster = context.up(ttl=5, edit=with_callbacks)
    context.load()
    a, b = roles(cluster)
    on_a, on_b = Calls(a), Calls(b)
    on_a.then("on_start primary")
    on_b.then("on_start replica")
    assert a.exec("cat", f"{DATA}/calls").split() == ["on_start", "primary", "demo"]
    a.rest("/reload", "POST", {})
    on_a.then("on_reload primary")
    assert a.rest("/restart", "POST", {}, timeout=40)[0] == 200
    on_a.then("on_restart primary")
    for node in (a, b):
        wait_for(f"the callback's end is recorded on {node}", lambda n=node: not json.loads(
            n.exec("cat", f"{DATA}/pg/pgvigil/callbacks.json"))["unfinished"], 10)
        restart_sidecar(node)
    cluster.wait_healthy()

    b.exec("touch", f"{DATA}/hang-on_role_change")
    assert switch(a, b) == 200
    on_a.then("on_stop primary", "on_role_change replica")
    on_b.then("on_role_change primary")
    hung = wait_for("the callback hangs", lambda: b.pids(HUNG), 10)
    wait_for("the callback's process is recorded", lambda: json.loads(
        b.exec("cat", f"{DATA}/pg/pgvigil/callbacks.json"))["started"], 10)
    restart_sidecar(b)
    on_b.then("on_role_change primary")
    wait_for("only the repeated callback runs", lambda: len(b.pids(HUNG)) == 1 and b.pids(HUNG) != hung, 10)
    b.exec("rm", f"{DATA}/hang-on_role_change")
    cluster.wait_sync(standby=a)

    b.sql("checkpoint", timeout=60)  # without one since its promotion, it would rejoin in two starts (W3)
    os.kill(b.postmaster(), signal.SIGKILL)
    on_a.then("on_role_change primary")
    on_b.then("on_stop primary", "on_role_change demoted", "on_role_change replica")
    assert not b.pids(HUNG), "the next callback did not kill the running one"
    cluster.wait_sync(standby=b)

    a.stop()
    on_b.then("on_role_change primary")
    a.start()
    on_a.then("on_stop primary", "on_start replica")
    context.settle()


@case("pre-promote")
def pre_promote(context):
    """A failing pre_promote cancels a switchover; a hung before_stop and a hung shutdown only delay the next one."""
    cluster = context.up(ttl=5, edit=with_scripts, dcs={"primary_stop_timeout": 2})
    context.load()
    a, b = roles(cluster)
    b.exec("touch", f"{DATA}/fail-pre_promote")
    switch(a, b)
    Calls(a, ["on_start primary"]).then("before_stop", "on_stop primary", "on_role_change replica", "pre_promote",
                                        "on_role_change primary")
    assert "pre_promote" in calls(b) and "on_role_change primary" not in calls(b), calls(b)
    assert "script-failed" in b.alarms()
    b.exec("rm", f"{DATA}/fail-pre_promote")
    cluster.wait_sync(standby=b)
    wait_for(f"{b} is a candidate again", lambda: not any(
        member.get("tags", {}).get("nofailover") for member in a.rest("/cluster")[1]["members"]), 15)

    a.exec("touch", f"{DATA}/hang-before_stop")
    assert a.signal("walwriter", signal.SIGSTOP) == 1
    began = now()
    switch(a, b)
    assert cluster.wait_leader(30, other_than=a) is b
    words = within("switchover", now() - began, 3 * 2 + 2)
    assert not a.pids(HUNG) and "script-failed" in a.alarms() and "script-failed" not in b.alarms()
    a.exec("rm", f"{DATA}/hang-before_stop")
    context.settle()
    return words


@case("scripts-hung")
def scripts_hung(context):
    """The primary is cut off while before_stop hangs: it is demoted in time, and its callbacks still run."""
    cluster = context.up(ttl=4, edit=with_scripts, dcs={"primary_stop_timeout": 60})
    writer = context.load()
    a, b = roles(cluster)
    cluster.move_raft_leader(cluster.witness)
    a.exec("touch", *(f"{DATA}/hang-{name}" for name in ("before_stop", "on_stop")))
    cluster.etcd("put", "/service/demo/failover", f'{{"leader":"{a.name}","member":"{b.name}"}}')
    on_a = Calls(a, ["on_start primary"])
    on_a.then("before_stop")
    began = now()
    a.cut([b, cluster.witness])
    on_a.then("on_stop primary", "on_role_change demoted")
    assert a.postmaster() is None and not a.pids(HUNG)
    assert evidence.message("fencing deadline of lease", "guard") not in a.logs(), "the guard had to kill PostgreSQL"
    cluster.wait_leader(30, other_than=a)
    writer.wait_writes(30)
    words = within("write gap", writer.gap(began), cluster.ttl + 3)
    a.heal()
    on_a.then("on_role_change replica")
    context.settle()
    return words
