"""Checks of the values for production and for clouds."""

import json

import pytest

from rendering import EVERYTHING, chart_copy, one, pods, refused, render, settings, with_defaults_of
from soundness import containers


def test_tuning(release):
    def parameters(postgresql, **more):
        objects = render(release, {"postgresql": postgresql, **more})
        shared = settings(objects)["postgresql"]["parameters"]
        tuned = json.loads(pods(objects)["data"]["metadata"]["annotations"].get("pgvigil/tuning", "{}"))
        assert "effective_cache_size" not in shared
        return shared | tuned.get("postgresql", {}).get("parameters", {})

    assert parameters({}) == {"max_connections": 100, "shared_buffers": "128MB"}
    assert parameters({"parameters": {"shared_buffers": None}}) == {"max_connections": 100}
    assert parameters({"tuning": "auto"})["shared_buffers"] == "64MB"
    assert parameters({"tuning": "auto"}, settings={"postgresql": {"parameters": {"work_mem": 99}}})["work_mem"] == 99
    for memory in ("8Gi", 8 << 30):
        assert parameters({"tuning": "auto", "parameters": {"Shared_Buffers": "128MB", "max_connections": "200"}},
                          postgres={"resources": {"limits": {"memory": memory}}}, storage={"wal": {"size": "8Gi"}}) == {
            "Shared_Buffers": "128MB", "max_connections": "200", "effective_cache_size": "6144MB", "work_mem": "10MB",
            "maintenance_work_mem": "512MB", "max_wal_size": "2048MB", "min_wal_size": "512MB"}
    refused(release, {"postgresql": {"tuning": "auto"}, "postgres": {"resources": {"requests": {"memory": "512m"}}}},
            "limits.memory")


def test_the_exporter_has_only_its_own_password(release):
    values = {"monitoring": {"postgres": True}}
    container = pods(render(release, values))["data"]["spec"]["containers"][-1]
    assert [mount["name"] for mount in container["volumeMounts"]] == ["pgvigil-exporter", "tmp"]
    refused(release, {**values, "roles": [{"name": "postgres_exporter"}]}, "monitoring.postgres")


def test_service_fields(release):
    objects = render(release, {
        "service": {"type": "LoadBalancer", "loadBalancerClass": "a/b", "externalTrafficPolicy": "Local",
                    "nodePort": 30001, "labels": {"pool": "x"}, "replicas": {"allocateLoadBalancerNodePorts": False}},
        "pooler": {"enabled": True, "mode": "transaction", "service": {"type": "NodePort", "nodePort": 30002}}})
    specs = [one(objects, "Service", f"shop-{name}")["spec"] for name in ("primary", "replicas", "pooler")]
    assert [spec["ports"][0].get("nodePort") for spec in specs] == [30001, None, 30002]
    assert [spec.get("loadBalancerClass") for spec in specs] == ["a/b", "a/b", None]
    assert specs[0]["externalTrafficPolicy"] == "Local" and specs[1]["allocateLoadBalancerNodePorts"] is False
    assert one(objects, "Service", "shop-primary")["metadata"]["labels"]["pool"] == "x"
    refused(release, {"service": {"externalTrafficPolicy": "local"}}, "externalTrafficPolicy")


def test_pods_stay_out_of_meshes_unless_asked(release):
    def marks(pod):
        both = pod["metadata"]["labels"] | pod["metadata"]["annotations"]
        return [both[key] for key in ("sidecar.istio.io/inject", "istio.io/dataplane-mode", "linkerd.io/inject")]

    for pod in pods(
        render(
            release,
            {
                **EVERYTHING,
                "pooler": {"enabled": True, "mode": "transaction"},
                "podLabels": None,
                "podAnnotations": None,
            },
        )
    ).values():
        assert marks(pod) == ["false", "none", "disabled"]
    asked = {"podLabels": {"sidecar.istio.io/inject": "true"}, "podAnnotations": {"linkerd.io/inject": "enabled"}}
    assert marks(pods(render(release, asked))["data"]) == ["true", "none", "enabled"]


def test_members_can_be_forced_into_separate_zones(release):
    found = pods(render(release, {"spreadOver": "zone", "spreadRequired": True}))
    assert [found[part]["spec"]["topologySpreadConstraints"][0]["whenUnsatisfiable"]
            for part in ("data", "witness", "controller")] == ["DoNotSchedule", "DoNotSchedule", "ScheduleAnyway"]


def test_a_required_spread_alone_counts_all_members(release):
    """Otherwise a voter whose volume an earlier release has placed could stay Pending."""
    found = pods(render(release, {"spreadOver": "zone", "spreadRequired": True, "replicas": 3}))
    for part in ("data", "witness"):
        required, = found[part]["spec"]["topologySpreadConstraints"]
        assert [term["operator"] for term in required["labelSelector"]["matchExpressions"]] == ["In"]


def test_only_voters_count_for_the_required_spread(release):
    found = pods(render(release, {"spreadOver": "zone", "spreadRequired": True, "spreadMinDomains": 3}))
    for part in ("data", "witness"):
        required, = found[part]["spec"]["topologySpreadConstraints"]
        assert required["minDomains"] == 3
        assert required["labelSelector"]["matchExpressions"][1]["values"] == [f"shop-{n}" for n in range(2, 9)]


def test_ttl_presets(release):
    for values, expected in (({"ttl": "quick"}, (10, 2)), ({"ttl": "fast"}, (3, None)), ({}, (10, None)),
                             ({"ttl": "quick", "settings": {"short_lease": 3}}, (10, 3))):
        found = settings(render(release, values))
        assert (found["ttl"], found.get("short_lease")) == expected


def test_witness_knows_the_ttl(release):
    objects = render(release, {"ttl": "fast"})
    assert f'{{"ttl":{settings(objects)["ttl"]}}}' in one(objects, "ConfigMap", "shop-config")["data"]["witness.yml"]


def test_a_backup_is_not_resumed_unless_asked(release):
    for options, line in (({}, "resume=n"), ({"resume": True}, "resume=y")):
        backup = {"enabled": True, "s3": {"bucket": "b"}, "options": options}
        assert line in json.dumps(render(release, {"backup": backup}))


@pytest.mark.parametrize("version", [None, "1.1.0"])
@pytest.mark.parametrize(("restapi", "protected"), [
    ({}, "true"), ({"authenticateConfig": False}, "true"), ({"anonymousConfig": True}, "false"),
    ({"anonymousConfig": True, "authenticateConfig": True}, "true")])
def test_only_anonymous_config_opens_the_settings(release, version, restapi, protected):
    """Also with the values of 1.1.0, whose default was authenticateConfig=false."""
    with with_defaults_of(version) if version else chart_copy() as chart:
        templates = pods(render(release, {"restapi": restapi}, chart))
    for part in ("data", "witness"):
        (sidecar,) = (c for c in containers(templates[part]) if c["name"] == "sidecar")
        assert [v["value"] for v in sidecar["env"] if v["name"] == "PGVIGIL_RESTAPI_AUTHENTICATE_CONFIG"] == [protected]
