"""An installation with overridden names, labels, placement and strict mode."""

import json

import yaml

from kubelab.checkout import text_of
from kubelab.cluster import wait_for
from kubelab.plugin import output
from kubelab.release import CHART, Release
from kubelab.rollouts import expect_refusal

from . import Skip, case

HELM_RELEASE, CLUSTER = "shop", "orders"
HOSTNAME = "kubernetes.io/hostname"
# Strict mode with two data pods accepts no write until the old primary has rejoined, for which there is no
# guaranteed time. This limit only detects writes that stay blocked.
REJOIN_SECONDS = 90


class Renamed(Release):
    """Its objects are named `name`, and its Helm release HELM_RELEASE."""

    def helm(self, *argv, **more):
        return super().helm(*(HELM_RELEASE if word == self.name else word for word in argv), **more)


def values(witness_host):
    mount = {"name": "seed", "mountPath": "/seed"}
    elsewhere = {"matchExpressions": [{"key": HOSTNAME, "operator": "NotIn", "values": [witness_host]}]}
    return {
        "fullnameOverride": CLUSTER,
        "nameOverride": "pg",
        "commonLabels": {"team": "007"},
        "ttl": 12,
        "synchronousMode": "strict",
        "postgresql.initSQL": "create table seeded as select 42 as answer;",
        "affinity": {
            "nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [elsewhere]}}
        },
        "witness": {"nodeSelector": {HOSTNAME: witness_host}, "affinity": {}},
        "extraVolumes": [{"name": "seed", "emptyDir": {}}],
        "postgres.extraVolumeMounts": [mount],
        "extraInitContainers": [
            {
                "name": "seed",
                "image": yaml.safe_load(text_of("charts/pgvigil/values.yaml"))["sidecar"]["image"],
                "command": ["/bin/sh", "-ec", "echo ready >/seed/mark"],
                "volumeMounts": [mount],
                "securityContext": {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}},
            }
        ],
    }


def configuration(release):
    answered, config = release.rest(f"{CLUSTER}-0", "/config")
    return config if answered else {}


def is_strict(release, expected):
    config = configuration(release)
    return bool(config) and config.get("synchronous_mode_strict", False) == expected


def exercise(context, witness_node):
    release, primary = context.up()
    assert all(pod["metadata"]["labels"]["team"] == "007" for pod in release.pods())
    assert [pod["spec"]["nodeName"] for pod in release.pods("witness")] == [witness_node]
    for pod in (f"{CLUSTER}-0", f"{CLUSTER}-1"):
        assert release.in_container(pod, "postgres", "cat", "/seed/mark") == "ready"
        assert release.sql("select answer from seeded", pod, "app") == ["42"]
    assert configuration(release)["ttl"] == 12 and is_strict(release, True)
    rows = json.loads(output(release, "status", "-f", "json"))
    assert [row["Member"] for row in rows if row["Role"] == "Leader"] == [primary]
    release.test()
    expect_refusal(
        release,
        "orphan",
        "a new name",
        "upgrade",
        release.name,
        CHART,
        "--reuse-values",
        "--dry-run=server",
        "--set",
        "fullnameOverride=other",
    )

    writer = context.load()
    began, before = writer.now(), release.uids()
    for mode in ("on", "strict"):
        release.upgrade(synchronousMode=mode)
        wait_for(f"synchronousMode={mode} in /config", lambda m=mode: is_strict(release, m == "strict"), 60, 0.5)
    assert release.uids() == before, "changing synchronousMode replaced a pod"
    assert release.wait_healthy() == primary
    release.kill_postmaster(primary)
    release.wait_primary(other_than=primary)
    return context.settle(began, bound=REJOIN_SECONDS)


@case("customized")
def customized(context):
    """Name overrides, labels, witness placement, an init container, ttl 12 and strict mode: failover under load."""
    shared = context.release
    nodes = [node["metadata"] for node in shared.get("nodes")["items"] if not node["spec"].get("taints")]
    if len(nodes) < 3:
        raise Skip("needs three nodes without taints")
    context.tear_down()
    context.release = Renamed(shared.kubeconfig, shared.namespace, CLUSTER)
    context.values = values(nodes[-1]["labels"][HOSTNAME])
    try:
        return exercise(context, nodes[-1]["name"])
    finally:
        context.release = shared
