"""Checks of the chart with its features combined, and of the manual's examples."""

import pathlib
import re
import shlex

import yaml

from kubelab.release import CHART
from rendering import COMPONENT, parent_chart, refused
from soundness import ALL, BACKUP, ROOT, VOLUME, Strict, assert_sound, containers, load, workloads

EXTERNAL = {"etcd": {"external": {"endpoints": ["etcd:2379"], "secret": "etcd", "clientCertificate": True}}}


def assert_shared_values(objects):
    assert all(o["metadata"]["labels"]["team"] == "shop" for o in objects)
    assert {"pooler", "verify"} <= {pod["metadata"]["labels"][COMPONENT] for _, pod in workloads(objects)}
    for _, pod in workloads(objects):
        assert pod["metadata"]["labels"]["team"] == "shop"
        assert pod["spec"]["imagePullSecrets"] == [{"name": "own"}, {"name": "shared"}]
        assert all(c["image"].startswith("mirror.example.org/") for c in containers(pod))


def test_features_combined(release):
    for more in (
        {"tls": {"mode": "auto"}, "postgres": {"image": "postgres:16.9-bookworm"}, "replicas": 9},
        {"tls": {"mode": "require"}, "postgres": {"image": "postgres:18.1-trixie"}, "topology": "laptop", **VOLUME},
        {"tls": {"mode": "make"}, "fullnameOverride": "x" * 40, "synchronousMode": "strict"},
        {"tls": {"mode": "given"}, "podSecurityContext": dict.fromkeys(("runAsUser", "runAsGroup", "fsGroup")),
         **EXTERNAL},
        {"tls": {"mode": "off"}, "podSecurityContext": None, "postgresql": {"database": ""}, **EXTERNAL, **VOLUME},
    ):
        objects = load(release, {**ALL, **more})
        assert_sound(objects, more.get("fullnameOverride", "shop"))
        assert_shared_values(objects)


def test_features_combined_in_a_subchart(release):
    own = {key: value for key, value in ALL.items() if key != "global"}
    with parent_chart("orders") as parent:
        objects = load(release, {"global": ALL["global"], "orders": {**own, "nameOverride": "db"}}, parent)
    assert_sound(objects, "shop-db")
    assert_shared_values(objects)


def test_volumes_of_released_values_keep_their_names(release):
    names = ("roles", "tls", "passwords", "backup", "pgbackrest")
    assert_sound(load(release, {
        **ALL, "extraVolumes": [{"name": name, "emptyDir": {}} for name in names],
        "postgres": {"extraVolumeMounts": [{"name": name, "mountPath": f"/{name}"} for name in names]}}))


def test_verification_has_each_variable_once(release):
    objects = load(release, {
        **ALL, "postgres": {"extraEnv": [{"name": "A", "value": "postgres"}, {"name": "B", "value": "postgres"}]},
        "backup": {**ALL["backup"], "extraEnv": [{"name": "A", "value": "backup"}]}})
    (job,) = (pod for owner, pod in workloads(objects) if owner["kind"] == "CronJob")
    assert sorted((e["name"], e["value"]) for e in job["spec"]["containers"][0]["env"]) == [
        ("A", "backup"), ("B", "postgres")]


def test_features_that_collide(release):
    for secret in ("shop-pooler", "shop-pooler-tls", "shop-role-shop"):
        refused(release, {**ALL, "existingSecret": secret}, secret)
    for key in ("extraContainers", "extraInitContainers"):
        for name in ("backup", "pgbackrest"):
            extra = {key: [{"name": name, "image": "own:1"}]}
            refused(release, {**ALL, **extra}, f"{key}: the name")
            load(release, extra)
    for path in ("/etc/pgbackrest", "/opt/pgbackrest/"):
        refused(release, {"backup": BACKUP, "extraVolumes": [{"name": "own", "emptyDir": {}}],
                          "postgres": {"extraVolumeMounts": [{"name": "own", "mountPath": path}]}}, "extraVolumeMounts")
    refused(
        release, {"pooler": {"enabled": True, "mode": "transaction", "image": "pgvigil/sidecar:latest"}}, "exact tag"
    )
    refused(release, {**ALL, "postgresql": {"owner": "pgvigil_pooler"}}, "reserved")
    service = {"type": "NodePort", "loadBalancerSourceRanges": ["10.0.0.0/8"]}
    refused(
        release,
        {"pooler": {"enabled": True, "mode": "transaction", "service": service}},
        "pooler.service.type=LoadBalancer",
    )


def test_examples_in_the_manual(release):
    known = set(yaml.safe_load((pathlib.Path(CHART) / "values.yaml").read_text()))
    count = 0
    for page in ("README.md", "charts/pgvigil/README.md", *(f"docs/{name}.md" for name in (
            "getting-started", "upgrading", "install/kubernetes", "install/kubernetes-options",
            "configure/passwords", "configure/tls",
            "configure/roles", "configure/pooler", "backup/backup", "backup/restore", "replication/standbys",
            "backup/repositories", "operate/maintenance", "operate/volumes",
            "operate/major-upgrade"))):
        text = re.sub(r"(?msi)^(#+) [^\n]*plain machines\n.*?(?=^(?!\1#)#+ |\Z)", "", (ROOT / page).read_text())
        for block in re.findall(r"(?ms)^```yaml\n(.*?)^```", text):
            values = yaml.load(block, Strict)
            if isinstance(values, dict) and known & set(values):
                assert load(release, values), f"{page}: {block}"
                count += 1
        for line in re.findall(r"(?m)^helm (?:install|upgrade) .*--set.*", text.replace("\\\n", " ")):
            words = shlex.split(line, comments=True)
            assert load(release, {}, words=[f"--set={words[i + 1]}" for i, w in enumerate(words) if w == "--set"]), line
            count += 1
    assert count > 20, f"found only {count} examples"
