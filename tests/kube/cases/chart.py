"""The chart as text: what it renders to, and whether the API server takes it."""
import os

import yaml

from kubelab.checkout import text_of
from kubelab import machine, score
from kubelab.release import CHART
from lab.docker import run

from . import case

PLAIN = "deploy/kubernetes/pgvigil.yaml"
VARIANTS = (
    {}, {"topology": "laptop"}, {"routing": "slice"}, {"tls.mode": "make"}, {"replicas": 3},
    {"controller.watchNodes": True, "controller.labels": "spilo"}, {"storage.wal.size": "1Gi"},
    {"etcd.external.endpoints": ["etcd.example:2379"], "etcd.external.secret": "etcd"},
    {"podSecurityContext": {"runAsUser": None, "runAsGroup": None, "fsGroup": None}},
    {"networkPolicy.clients": [{"namespaceSelector": {}}], "networkPolicy.ingress": [{"ports": [{"port": 9187}]}],
     "postgresql.initSQL": "select 1;"},
    {"rolloutHook.enabled": True, "tolerations": [{"operator": "Exists"}], "podAnnotations": {"a": "b"}},
    {"service.type": "LoadBalancer", "service.annotations": {"internal": "true"}, "service.replicas.type": "NodePort"},
    {"spreadOver": "topology.kubernetes.io/zone", "priorityClassName": "important", "postgresql.initSQL": "  select 1;\nselect 2;",
     "postgresql.initdb": [], "storage.wal.size": "1Gi", "postgresql.parameters.wal_level": "logical",
     "controller.labels": {"key": "example.org/primary", "primary": "true", "replica": "false"}},
    {"service.replicas": None},  # as `--reuse-values` of a release from before it has them
    {"pooler.enabled": True, "pooler.mode": "transaction", "pooler.service.type": "LoadBalancer", "commonLabels": {"team": "007"},
     "podLabels": {"a": "b"}, "networkPolicy.clients": [{"namespaceSelector": {}}], "monitoring.podMonitor": True},
    {"monitoring.podMonitor": True, "monitoring.serviceMonitor": True, "monitoring.prometheusRule": True,
     "monitoring.dashboard": True},
    {"commonLabels": {"team": "007"}, "ttl": 7, "synchronousMode": "strict", "serviceAccount.annotations": {"a": "b"},
     "affinity.nodeAffinity.preferredDuringSchedulingIgnoredDuringExecution": [
         {"weight": 1, "preference": {"matchExpressions": [{"key": "pool", "operator": "Exists"}]}}],
     "witness.nodeSelector": {"pool": "small"}, "global.imageRegistry": "registry.example",
     "service.type": "LoadBalancer", "service.loadBalancerSourceRanges": ["10.0.0.0/8"]},
)
# What a quota on limits.cpu asks for.
LIMITED = {f"{part}.resources.limits.cpu": "1" for part in ("postgres", "sidecar", "etcd", "controller", "rolloutHook")}
OPERATOR = "apiVersion: monitoring.coreos.com/"


def rendered():
    return run(os.path.join(machine.cached("helm"), "helm"), "template", "db", CHART, "--namespace", "default",
               "--skip-tests") + "\n"


def without_operator(text):
    """The API server knows no kinds of the Prometheus operator: those are YAML with a name, at least."""
    documents = text.split("\n---\n")
    for document in documents:
        if OPERATOR in document:
            assert yaml.safe_load(document)["metadata"]["name"], document
    return "\n---\n".join(d for d in documents if OPERATOR not in d)


def unlimited(text):
    """Containers without a CPU limit, of helm test and of the hook as well."""
    objects = [o for o in yaml.safe_load_all(text) if o]
    pods = [o["spec"] if o["kind"] == "Pod" else o["spec"]["template"]["spec"] for o in objects
            if o["kind"] in ("Pod", "Job", "Deployment", "StatefulSet")]
    return [c["name"] for pod in pods for c in pod.get("initContainers", []) + pod["containers"]
            if "cpu" not in c["resources"].get("limits", {})]


@case("manifests", short=True)
def manifests(context):
    """The API server takes every variant, fields checked strictly; two renders are equal; helm lint, kube-score; deploy/kubernetes."""
    release = context.release
    release.make_namespace()
    assert rendered() == rendered(), "two renders differ"
    assert text_of("deploy/prometheus/pgvigil.rules.yml") == text_of("charts/pgvigil/files/pgvigil.rules.yml"), \
        "the chart's Prometheus rules are not those of deploy/prometheus: make manifests"
    assert list(yaml.safe_load_all(text_of(PLAIN))) == list(yaml.safe_load_all(rendered())), \
        f"{PLAIN} is not what the chart renders: make manifests"
    run(os.path.join(machine.cached("helm"), "helm"), "lint", "--strict", CHART)
    for values in VARIANTS:  # under another name than the installation's, whose objects they would be changes of
        text = release.helm("template", "variant", CHART, "--skip-tests", *release._value_words(values))
        release.kubectl("apply", "--dry-run=server", "--validate=strict", "-f", "-", stdin=without_operator(text))
    text = release.helm("template", "variant", CHART, *release._value_words({**LIMITED, "rolloutHook.enabled": True}))
    assert not unlimited(text), f"a quota on limits.cpu refuses {unlimited(text)}"
    excused = score.judge(score.findings(rendered()))
    return f"{len(VARIANTS)} variants; {excused} kinds of findings of kube-score excused by name"
