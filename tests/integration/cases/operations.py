"""Requests have an ID and an outcome, whatever happens to the sidecar that took them (O1)."""
import json
import signal
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta

from lab.cluster import wait_for
from lab.proc import SIDECAR

from . import case

ROUTE = "/pgvigil/operations"
HOLD = "sh -c 'while [ -e /tmp/hold ]; do sleep 0.1; done'"


def up(context, **options):
    cluster = context.up(**options)
    context.load()
    primary = cluster.wait_leader()
    return cluster, primary, next(node for node in cluster.data if node is not primary)


def with_hold(node, config):
    """A planned stop waits while /tmp/hold exists."""
    if not node.witness:
        config["postgresql"]["before_stop"] = HOLD


def request(node, path, body=None):
    status, record = node.rest(f"{path}?async=1", "POST", body or {}, timeout=20)
    assert status == 202, record
    return record["id"]


def wait_record(node, **fields):
    def look():
        return next((record for record in node.rest(ROUTE)[1] if fields.items() <= record.items()), None)
    return wait_for(f"a record with {fields} on {node}", look, 90, 0.2)


def in_seconds(seconds):
    return (datetime.now(UTC) + timedelta(seconds=seconds)).isoformat()


def kill_sidecar(node):
    before = node.pids(SIDECAR)
    assert node.signal(SIDECAR, signal.SIGKILL)
    wait_for("a new sidecar", lambda: node.pids(SIDECAR) != before and node.rest("/patroni")[1]["xlog"], 60)


@case("operations-sidecar-killed")
def sidecar_killed(context):
    """A schedule outlasts the sidecar. A reinit does not: it is reported as lost, and deletes nothing."""
    cluster, _, standby = up(context, edit=with_hold)
    postmaster = standby.postmaster()
    scheduled = request(standby, "/restart", {"schedule": in_seconds(3600), "role": "replica"})
    standby.exec("touch", "/tmp/hold")
    with ThreadPoolExecutor() as pool:
        client = pool.submit(standby.ctl, "reinit", standby.name, "--force", "--wait", ok=False)
        reinit = wait_record(cluster.witness, kind="reinit", phase="before_stop")["id"]
        kill_sidecar(standby)
        assert reinit in client.result()
    standby.exec("rm", "/tmp/hold")
    wait_record(cluster.witness, id=reinit, outcome="lost")
    cluster.wait_healthy()
    assert standby.postmaster() == postmaster
    assert standby.rest("/patroni")[1]["scheduled_restart"]["role"] == "replica"

    standby.ctl("reinit", standby.name, "--force", "--wait")
    wait_record(standby, id=scheduled, outcome="canceled")
    assert json.loads(standby.ctl("operations", "-f", "json"))[0]["kind"] == "reinit"
    status, unknown = standby.rest(f"{ROUTE}/reinit-0")
    assert (status, unknown["outcome"]) == (404, "lost")
    standby.ctl("operations", "reinit-0", "--wait", ok=False)
    context.settle()


@case("operations-schedule")
def schedule(context):
    """A new sidecar carries out a scheduled restart, but not a deleted one. Without etcd, a request expires."""
    cluster, primary, standby = up(context)
    postmaster = standby.postmaster()
    deleted = request(standby, "/restart", {"schedule": in_seconds(3600)})
    assert standby.rest("/restart", "DELETE", timeout=10) == (200, "scheduled restart deleted")
    kill_sidecar(standby)
    wait_record(standby, id=deleted, outcome="canceled")
    scheduled = request(standby, "/restart", {"schedule": in_seconds(8)})
    kill_sidecar(standby)
    primary.ctl("operations", scheduled, "--wait")
    assert standby.postmaster() != postmaster

    postmaster = standby.postmaster()
    standby.cut_ports([primary, cluster.witness], [2379, 2380])
    wait_for("the loss of etcd", lambda: standby.rest("/patroni")[1]["pgvigil"]["rule"] == "store-away", 60)
    expired = request(standby, "/restart", {"timeout": 2})
    wait_record(standby, id=expired, outcome="expired")
    standby.heal()
    wait_record(primary, id=expired, outcome="expired")
    context.settle()
    assert standby.postmaster() == postmaster


@case("operations-switchover")
def switchover(context):
    """Every member shows why a switchover was refused, and the wait for one outlasts the leader's sidecar."""
    cluster, primary, standby = up(context, edit=with_hold)
    cluster.etcd("put", "/service/demo/failover", json.dumps({"leader": primary.name, "member": "nobody"}))
    for node in cluster.nodes:
        assert "nobody is not a member" in wait_record(node, target="nobody", outcome="failed")["reason"]
    for _ in range(40):
        scheduled = request(cluster.witness, "/switchover", {"leader": primary.name, "scheduled_at": in_seconds(3600)})
        wait_record(primary, id=scheduled)
    primary.ctl("flush", "switchover", "--force")
    wait_record(standby, id=scheduled, outcome="canceled")

    primary.exec("touch", "/tmp/hold")
    with ThreadPoolExecutor() as pool:
        client = pool.submit(standby.ctl, "switchover", "--candidate", standby.name, "--force")
        begun = wait_record(cluster.witness, kind="switchover", phase="before_stop")["id"]
        kill_sidecar(primary)
        primary.exec("rm", "/tmp/hold")
        assert f'Successfully switched over to "{standby.name}"' in client.result()
    for node in cluster.nodes:
        wait_record(node, id=begun, outcome="succeeded")
    assert cluster.witness.rest("/pgvigil/overview", timeout=10)[1]["operations"][0]["id"] == begun
    assert context.settle() is standby
    assert len(cluster.etcd("get", "--prefix", "--keys-only", f"/service/demo{ROUTE}/").split()) <= 32
