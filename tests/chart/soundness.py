"""Values that combine the chart's features, and the checks that any rendered release must pass."""
import json
import pathlib
import re

import yaml

from kubelab.release import CHART
from rendering import COMPONENT, EVERYTHING

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]
S3 = {"s3": {"bucket": "backups", "secret": "s3", "caSecret": "s3-ca"}, "encryption": {"secret": "key"}}
BACKUP = {"enabled": True, **S3}
ROLES = [{"name": "shop", "login": True}, {"name": "report", "passwordSecret": {"name": "report-login"}}]
ALL = {
    **EVERYTHING,
    "backup": {**BACKUP, "verify": {"schedule": "0 6 * * 0"}},
    "restore": {"enabled": True, "source": {**S3, "path": "/old"}, "target": {"name": "before"}},
    "pooler": {"enabled": True, "mode": "transaction"},
    "roles": ROLES,
    "databases": [{"name": "shop", "owner": "shop", "extensions": ["pg_trgm"]}],
    "existingSecret": "passwords",
    "storage": {"wal": {"size": "1Gi"}},
    "commonLabels": {"team": "shop"},
    "imagePullSecrets": [{"name": "own"}],
    "global": {"imageRegistry": "mirror.example.org", "imagePullSecrets": ["shared"]},
}
VOLUME = {
    "backup": {"enabled": True, "volume": {"size": "1Gi"}, "verify": {"schedule": "0 6 * * 0"}},
    "restore": {"enabled": True, "source": {"volume": {"existingClaim": "shop-backup"}, "path": "/old"}},
}
NAME_LIMITS = {"CronJob": 52, "StatefulSet": 52, "ClusterRole": 253, "ClusterRoleBinding": 253}
MEMBERS = {"data", "witness"}
# The components that an object may select, by the suffix of its name.
SELECTS = {"": MEMBERS, "-primary": {"data"}, "-replicas": {"data"}, "-reads": {"data"}, "-witness": {"witness"},
           "-controller": {"controller"}, "-pooler": {"pooler"}, "-ready": {"ready"},
           "-jobs": {"test", "rollout", "verify", "ready"}}


class Strict(yaml.CSafeLoader):
    def construct_mapping(self, node, deep=False):
        unique([key.value for key, _ in node.value], "keys")
        return super().construct_mapping(node, deep)


def unique(items, what):
    assert len(set(items)) == len(items), f"duplicate {what}: {items}"


def load(release, values, chart=CHART, words=()):
    text = release.helm("template", "shop", str(chart), "-f", "-", *words, stdin=json.dumps(values))
    return [o for o in yaml.load_all(text, Strict) if o]


def workloads(objects):
    """Each object that makes pods, with its pod template."""
    for o in objects:
        if o["kind"] in ("Pod", "Job", "CronJob", "Deployment", "StatefulSet"):
            yield o, o["spec"].get("jobTemplate", o)["spec"].get("template", o)


def containers(pod):
    return pod["spec"].get("initContainers", []) + pod["spec"]["containers"]


def matches(selector, labels):
    if "matchLabels" not in selector:
        selector = {"matchLabels": selector}
    return selector["matchLabels"].items() <= labels.items() and all(
        term["key"] not in labels if term["operator"] == "DoesNotExist"
        else (labels.get(term["key"]) in term["values"]) == (term["operator"] == "In")
        for term in selector.get("matchExpressions", []))


def assert_pod(owner, pod, objects):
    spec = pod["spec"]
    volumes = [v["name"] for v in spec.get("volumes", [])]
    volumes += [claim["metadata"]["name"] for claim in owner["spec"].get("volumeClaimTemplates", [])]
    unique(volumes, "volumes")
    unique([v["persistentVolumeClaim"]["claimName"] for v in spec.get("volumes", []) if "persistentVolumeClaim" in v],
           "claims")
    unique([c["name"] for c in containers(pod)], "containers")
    assert {m["name"] for c in containers(pod) for m in c.get("volumeMounts", [])} == set(volumes), volumes
    exists = {(o["kind"], o["metadata"]["name"]) for o in objects}
    for volume in spec.get("volumes", []):
        for source in volume.get("projected", {}).get("sources", [volume]):
            assert "configMap" not in source or ("ConfigMap", source["configMap"]["name"]) in exists, source
    assert "serviceAccountName" not in spec or ("ServiceAccount", spec["serviceAccountName"]) in exists
    assert spec["securityContext"]["runAsNonRoot"] and None not in spec["securityContext"].values()
    assert spec["securityContext"]["seccompProfile"] == {"type": "RuntimeDefault"}
    for container in containers(pod):
        unique([m["mountPath"] for m in container.get("volumeMounts", [])], "mount paths")
        unique([e["name"] for e in container.get("env", [])], "variables")
        assert container["securityContext"] == {
            "allowPrivilegeEscalation": False, "readOnlyRootFilesystem": True, "capabilities": {"drop": ["ALL"]}}


def assert_selectors(objects, name):
    labels = [pod["metadata"]["labels"] for _, pod in workloads(objects)]
    labels = [{**pod, "role": role, "pgvigil/reads": "true"} if pod[COMPONENT] == "data" else pod
              for pod in labels for role in ("primary", "replica")]
    covered = set()
    for o in objects:
        if o["kind"] in ("Service", "PodDisruptionBudget", "NetworkPolicy", "PodMonitor", "Deployment", "StatefulSet"):
            selector = o["spec"].get("selector") or o["spec"]["podSelector"]
            selected = {pod[COMPONENT] for pod in labels if matches(selector, pod)}
            assert selected and selected <= SELECTS[o["metadata"]["name"].removeprefix(name)], (o["metadata"], selected)
            if o["kind"] == "NetworkPolicy":
                covered |= selected
    assert covered == {pod[COMPONENT] for pod in labels}, f"only {covered} have a NetworkPolicy"


def assert_generated_secrets_are_writable(objects, name):
    (role,) = (o for o in objects if o["kind"] == "Role")
    writable = {secret for rule in role["rules"] if rule["resources"] == ["secrets"] and "patch" in rule["verbs"]
                for secret in rule["resourceNames"]}
    used = re.findall(rf'"(?:secretName|(?:secret|secretKeyRef)": {{"name)": "({name}-[^"]+)"', json.dumps(objects))
    assert used and set(used) <= writable, set(used) - writable


def assert_sound(objects, name="shop"):
    unique([(o["kind"], o["metadata"]["name"]) for o in objects], "objects")
    for o in objects:
        assert len(o["metadata"]["name"]) <= NAME_LIMITS.get(o["kind"], 63), o["metadata"]
        for key, text in o.get("data", {}).items():
            if key.endswith(".yml"):
                yaml.load(text, Strict)
    for owner, pod in workloads(objects):
        assert_pod(owner, pod, objects)
    assert_selectors(objects, name)
    assert_generated_secrets_are_writable(objects, name)
