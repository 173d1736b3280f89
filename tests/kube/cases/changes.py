"""Changes that a person makes: settings, images, numbers of pods, wrong values."""
import time

import yaml

from kubelab.rollouts import expect_refusal
from kubelab import images
from kubelab.cluster import wait_for
from kubelab.release import CHART

from . import DEFAULTS, case


def change_template(context):
    """Under load; (when it was, the pods of before)."""
    release, _ = context.up()
    writer = context.load()
    before = release.uids()
    began = writer.now()
    release.upgrade(**{"podAnnotations": {"rolled": str(began)}})
    return began, before


def standby_warnings(release):
    events = release.get("events", "--field-selector", "type=Warning")["items"]
    return {event["metadata"]["name"]: event["message"] for event in events
            if event["reason"] in ("OneCopy", "StandbyLost")}


@case("rolling-restart-slice", routing="slice")
def rolling_restart(context):
    """A changed pod template: standby and witness first, then the primary after a switchover."""
    began, before = change_template(context)
    warned = standby_warnings(context.release)
    wait_for("every pod to be another one", lambda: not context.release.uids() & before, 240, pause=1)
    words = context.settle(began, timeout=240)
    assert standby_warnings(context.release) == warned, standby_warnings(context.release)
    return words


@case("rollout-hook", **{"rolloutHook.enabled": True, "extraVolumes": [{"name": "tls", "emptyDir": {}}]})
def rollout_hook(context):
    """helm upgrade comes back when every pod is rolled, and not before; a volume called tls is not taken for TLS."""
    began, before = change_template(context)
    same = context.release.uids() & before
    assert not same, f"helm upgrade came back with {len(same)} pods of before"
    return context.settle(began)


@case("upgrade-beside-a-waiting-pod", own=True)
def upgrade_beside_a_waiting_pod(context):
    """helm upgrade while the standby finds no node: the witness stays, even if it is deleted, until the standby is back."""
    release, primary = context.up()
    standby = next(p["metadata"]["name"] for p in release.pods("data") if p["metadata"]["name"] != primary)
    node = release.node_of(standby)
    writer = context.load()
    before = release.uids()
    began = writer.now()
    release.kubectl("cordon", node)
    try:
        release.kubectl("delete", "pod", standby, timeout=150)
        wait_for(f"{standby} to find no node", lambda: not release.pod(standby)["spec"].get("nodeName"), 60)
        witness = release.pods("witness")[0]["metadata"]["name"]
        release.upgrade(**{"podAnnotations": {"rolled": str(began)}})
        time.sleep(20)  # what is tested is that nothing happens
        writer.wait_writes(5, after=writer.now())
        release.kubectl("delete", "pod", witness, "--wait=false")
        time.sleep(20)
        writer.wait_writes(5, after=writer.now())
    finally:
        release.kubectl("uncordon", node)
    wait_for("every pod to be another one", lambda: not release.uids() & before, 300, pause=1)
    return context.settle(began, timeout=240)


@case("upgrade-parameter")
def upgrade_parameter(context):
    """helm upgrade with another max_connections: restarted in order, without a pod being made anew."""
    release, _ = context.up()
    writer = context.load()
    before = release.uids()
    began = writer.now()
    warned = standby_warnings(release)
    release.upgrade(**{"postgresql.parameters.max_connections": 120})

    def taken():
        return all(release.sql("show max_connections", p["metadata"]["name"]) == ["120"] for p in release.pods("data"))
    wait_for("max_connections 120 on every data pod", taken, 240, pause=1)
    words = context.settle(began, timeout=240, moves=0)
    assert release.uids() == before, "a pod was made anew for a parameter"
    assert standby_warnings(release) == warned, standby_warnings(release)
    return words


@case("upgrade-images", own=True)
def upgrade_images(context):
    """helm upgrade to new images of sidecar and Postgres: one switchover, no lost row."""
    release, _ = context.up()
    with open(f"{CHART}/values.yaml", encoding="utf-8") as source:
        values = yaml.safe_load(source)
    next_ones = {f"{part}.image": values[part]["image"] + "-next" for part in ("sidecar", "postgres")}
    images.rename({values[part]["image"]: next_ones[f"{part}.image"] for part in ("sidecar", "postgres")})
    writer = context.load()
    before = release.uids()
    began = writer.now()
    release.upgrade(**next_ones)
    wait_for("every pod to be another one", lambda: not release.uids() & before, 240, pause=1)
    return context.settle(began, timeout=240)


def wait_forgotten(release, name):
    """The pod is gone, and so are the member's key and slot."""
    def forgotten():
        view = release.cluster_view()
        slots = release.sql("select slot_name from pg_replication_slots")
        return all(m["name"] != name for m in view["members"]) and name.replace("-", "_") not in slots
    wait_for(f"pod {name} to be gone", lambda: release.pod(name) is None, 120)
    wait_for(f"member key and slot of {name} to be gone", forgotten, 90, pause=1)


@case("scale")
def scale(context):
    """From two data pods to three and back; the member that is gone leaves neither key nor slot."""
    release, _ = context.up()
    writer = context.load()
    began = writer.now()
    release.upgrade(replicas=3)
    release.wait_healthy(180)
    release.upgrade(replicas=2)
    wait_forgotten(release, f"{release.name}-2")
    return context.settle(began, moves=0)


@case("scale-in-primary")
def scale_in_primary(context):
    """The third data pod is primary when it is scaled away: it hands over, then it is forgotten."""
    release, primary = context.up()
    release.upgrade(replicas=3)
    release.wait_healthy(180)
    third = f"{release.name}-2"
    sync = release.sync_standby()
    if sync != third:
        release.kubectl("delete", "pod", sync, timeout=150)
        wait_for(f"{third} to be the synchronous standby", lambda: release.sync_standby() == third, 60)
    release.wait_healthy(180)
    release.kubectl("exec", primary, "-c", "sidecar", "--", "pgvigilctl", "switchover", "--candidate", third, "--force",
                    timeout=60)
    release.wait_primary(other_than=primary)
    assert release.wait_healthy(180) == third, f"{third} did not become primary"
    writer = context.load()
    began = writer.now()
    release.upgrade(replicas=2)
    wait_forgotten(release, third)
    return context.settle(began, moves=2)


@case("routing-changed")
def routing_changed(context):
    """From label to slice and back: after each the Service leads to the next primary, and to nobody else."""
    release, primary = context.up()
    for routing in ("slice", "label"):
        before = {p["metadata"]["uid"] for p in release.pods("controller")}
        release.upgrade(routing=routing)
        wait_for("new controllers", lambda b=before: not b & {p["metadata"]["uid"] for p in release.pods("controller")}, 90)
        release.wait_healthy(60)
        release.kill_postmaster(primary)
        release.wait_primary(other_than=primary)
        primary = release.wait_healthy(120)


@case("third-data-pod-on-three-nodes", own=True)
def three_nodes(context):
    """A third data pod finds a place beside the witness, and one member may still be evicted."""
    release, _ = context.up()
    spare = release.free_node()
    third = f"{release.name}-2"
    release.kubectl("delete", "pvc", f"data-{third}", f"etcd-{third}", "--ignore-not-found", timeout=60)  # they may be on it
    release.kubectl("cordon", spare)
    try:
        release.upgrade(replicas=3)
        release.wait_healthy(180)

        def budget():
            status = release.get("pdb", release.name)["status"]
            return (status["expectedPods"], status["disruptionsAllowed"]) == (4, 1)
        wait_for("a budget of one of four members", budget, 30)
        release.upgrade(replicas=2)
        wait_forgotten(release, third)
    finally:
        release.kubectl("uncordon", spare)


@case("first-script-again", **{"postgresql.initSQL": "create table once (i int); insert into once values (1);"})
def first_script(context):
    """What makes the application's user and database may be run again: nothing is done twice."""
    release, primary = context.up()
    release.in_container(primary, "postgres", "sh", "/etc/pgvigil/first.sh", "user=postgres dbname=postgres")
    assert release.sql("select count(*) from once", primary, "app") == ["1"]


@case("same-size")
def same_size(context):
    """The same size in another unit is no change of the claims; topology=laptop is, and says what to do instead."""
    release, _ = context.up()
    release.upgrade(**{"storage.data.size": "10240Mi"})
    refused = {"topology=laptop": "antiAffinity=preferred", "storage.wal.size=1Gi": "storage.wal",
               "etcd.external.endpoints={etcd:2379}": "etcd.external"}
    for value, word in refused.items():
        expect_refusal(release, word, value, "upgrade", release.name, CHART, "--reuse-values", "--dry-run=server", "--set", value)
    return f"{len(refused)} changes refused"


@case("first-installation-mended")
def first_installation(context):
    """A mistyped image and a nodeSelector that no node has: an upgrade is all it takes."""
    release = context.release
    context.tear_down()
    release.make_namespace()
    release.install(**{**DEFAULTS, "postgres.image": "pgvigil/postgres:none", "nodeSelector": {"no-node": "has-this"}})
    wait_for("the data pods", lambda: len(release.pods("data")) == 2, 60)
    del release.values["postgres.image"], release.values["nodeSelector"]
    release.upgrade()
    release.wait_healthy(300)


@case("wrong-values", short=True)
def wrong_values(context):
    """What cannot work is refused before anything is made, with words that help."""
    context.release.make_namespace()
    wrong = [({"replicas": 1}, "replicas"), ({"ttl": "7"}, "ttl"), ({"synchronousMode": "both"}, "synchronousMode"),
             ({"postgres.image": "postgres:latest"}, "exact tag"), ({"rotuing": "slice"}, "rotuing"),
             ({"postgres.image": "postgres:17"}, "exact tag"), ({"postgres.image": "docker.io/library/postgres:17-trixie"}, "exact tag"),
             ({"postgres.image": "registry:5000/postgres"}, "exact tag"), ({"sidecar.image": "pgvigil/sidecar:latest"}, "exact tag"),
             ({"postgresql.parameters.synchronous_standby_names": "*"}, "synchronous_standby_names"),
             ({"service.type": "LoadBalancer", "service.annotations": {"internal": "true"}}, "service.replicas.type"),
             ({"ttl": "fast", "postgres.resources.limits.cpu": "1"}, "CPU limit"),
             ({"ttl": "fast", "sidecar.resources.limits.cpu": "1"}, "CPU limit"),
             ({"singleInstance": True, "replicas": 3}, "singleInstance"),
             ({"podAnnotations": {"number": 1}}, "podAnnotations"),
             ({"postgresql.parameters.wal_level": "minimal"}, "logical"), ({"tags": {"nofailover": True}}, "tags.nofailover"),
             ({"postgresql.initSQL": "select 1", "postgresql.database": ""}, "postgresql.initSQL"),
             ({"controller.labels": {"key": "role", "primary": "a", "replica": "a"}}, "controller.labels"),
             ({"postgresql.owner": "replicator"}, "postgresql.owner"),
             ({"postgresql.database": "template1"}, "postgresql.database"),
             ({"restapi.verifyClient": "required", "tls.mode": "make"}, "probes"), ({"controller.replicas": 0}, "replicas")]
    for values, word in wrong:
        expect_refusal(context.release, word, values, "template", "wrong", CHART,
                       *context.release._value_words({**DEFAULTS, **values}))
    return f"{len(wrong)} refused"
