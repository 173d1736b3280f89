"""Checks of the rendered objects for the pooler."""

import yaml

from rendering import EVERYTHING, NODES, PREFERRED, chart_copy, one, pods, refused, render, settings

ON = {"pooler": {"enabled": True, "mode": "transaction"}}


def agent_config(objects):
    return yaml.safe_load(one(objects, "ConfigMap", "shop-pooler")["data"]["pooler.yml"])


def test_pooler_objects(release):
    assert not [o for o in render(release, EVERYTHING) if "pooler" in o["metadata"]["name"]]
    objects = render(release, {**EVERYTHING, **ON})
    kinds = {o["kind"] for o in objects if o["metadata"]["name"] == "shop-pooler"}
    assert kinds == {"ConfigMap", "Service", "Deployment", "PodDisruptionBudget", "NetworkPolicy", "PodMonitor"}, kinds
    assert settings(objects)["pooler_pause_timeout"] == 2
    assert agent_config(objects)["pgbouncer"]["settings"]["client_tls_sslmode"] == "require"
    assert agent_config(objects)["pgbouncer"]["settings"]["client_tls_ca_file"] == "/etc/pgvigil/tls/ca.crt"


def test_pooler_has_no_cluster_credentials(release):
    spec = pods(render(release, {**EVERYTHING, **ON}))["pooler"]["spec"]
    assert spec["automountServiceAccountToken"] is False
    assert [variable["name"] for variable in spec["containers"][0]["env"]] == [
        "PGVIGIL_POOLER_DRAIN_TIMEOUT", "PGVIGIL_POOLER_MODE"]
    sources = [source["secret"] for volume in spec["volumes"]
               for source in volume.get("projected", {}).get("sources", [volume]) if "secret" in source]
    mounted = {s.get("name") or s["secretName"]: [item["key"] for item in s.get("items", [])] for s in sources}
    assert mounted == {"shop-pooler": [], "shop-pooler-tls": ["tls.crt", "tls.key"], "shop-server": ["ca.crt"]}, mounted


def test_pooler_cannot_reach_etcd(release):
    objects = render(release, ON)
    egress = one(objects, "NetworkPolicy", "shop-pooler")["spec"]["egress"]
    ports = [[port["port"] for port in rule["ports"]] for rule in egress]
    assert ports[0] == [5432, 8008] and all(2379 not in rule for rule in ports)
    members, poolers = one(objects, "NetworkPolicy", "shop")["spec"]["ingress"][:2]
    assert members["from"][0]["podSelector"]["matchExpressions"][0]["operator"] == "NotIn"
    assert [port["port"] for port in poolers["ports"]] == [5432, 8008]


def test_pooler_pods_outlast_changes(release):
    before = render(release, ON)
    after = render(release, {
        "postgres": {"image": "postgres:17.99-trixie"}, "postgresql": {"parameters": {"max_connections": 300}},
        "replicas": 3, "pooler": {**ON["pooler"], "pauseTimeout": 9, "holdTimeout": 60,
                                  "hba": ["host all all all md5"],
                                  "parameters": {"default_pool_size": 1000000, "auth_query": "select 'a: #b'"}}})
    assert pods(before)["pooler"] == pods(after)["pooler"]
    assert agent_config(after)["pgbouncer"]["settings"]["auth_query"] == "select 'a: #b'"
    assert agent_config(after)["pgbouncer"]["settings"]["default_pool_size"] == 1000000


def test_pooler_placement(release):
    affinity = pods(render(release, {"pooler": {**ON["pooler"], "affinity": NODES}}))["pooler"]["spec"]["affinity"]
    assert affinity["nodeAffinity"] == NODES["nodeAffinity"]
    strongest = max(affinity["podAntiAffinity"][PREFERRED], key=lambda term: term["weight"])
    assert strongest["podAffinityTerm"]["labelSelector"]["matchExpressions"][0]["values"] == ["pooler"]
    for values, rule in (({}, "DoNotSchedule"), ({"antiAffinity": "preferred"}, "ScheduleAnyway")):
        (spread,) = pods(render(release, {**ON, **values}))["pooler"]["spec"]["topologySpreadConstraints"]
        assert spread["whenUnsatisfiable"] == rule
    assert "affinity" not in pods(render(release, {**ON, "antiAffinity": "none"}))["pooler"]["spec"]


def test_pooler_with_reused_values(release):
    with chart_copy() as chart:
        values = yaml.safe_load((chart / "values.yaml").read_text())
        del values["pooler"]
        (chart / "values.yaml").write_text(yaml.safe_dump(values))
        assert "pooler" not in pods(render(release, {}, chart))
        objects = render(release, ON, chart)
    assert agent_config(objects) == agent_config(render(release, ON))
    assert one(objects, "Deployment", "shop-pooler")["spec"]["replicas"] == 2


def test_pooler_mistakes(release):
    refused(release, {"pooler": {**ON["pooler"], "parameters": {"pool_mode": "session"}}}, "pool_mode")
    refused(release, {"pooler": {**ON["pooler"], "parameters": {"verbose": "1\n[users]"}}}, "verbose")
    refused(release, {"pooler": {**ON["pooler"], "pauseTimeout": 0}}, "pauseTimeout")


def test_the_mode_must_be_chosen_and_stays_out_of_the_shared_file(release):
    refused(release, {"pooler": {"enabled": True}}, "pooler.mode is missing")
    refused(release, {"pooler": {"enabled": True, "mode": "statement"}}, "mode")
    for mode, path in (("session", "/readiness/session"), ("transaction", "/readiness")):
        objects = render(release, {"pooler": {"enabled": True, "mode": mode}})
        (container,) = pods(objects)["pooler"]["spec"]["containers"]
        assert {"name": "PGVIGIL_POOLER_MODE", "value": mode} in container["env"]
        assert container["readinessProbe"]["httpGet"]["path"] == path
        assert agent_config(objects) == agent_config(render(release, ON)) and "mode" not in agent_config(objects)


def test_members_with_certificates_are_reached_by_https(release):
    for mode, scheme in (("auto", "https"), ("require", "https"), ("make", "https"), ("off", "http")):
        members = agent_config(render(release, {**ON, "tls": {"mode": mode}}))["members"]
        assert {member.split(":")[0] for member in members} == {scheme}, mode


def test_the_primary_and_the_controller_reach_the_poolers(release):
    objects = render(release, {**ON, "networkPolicy": {"egress": []}})
    for policy, port in (("shop", 6432), ("shop-controller", 8009)):
        assert [{"port": port}] in [rule["ports"] for rule in one(objects, "NetworkPolicy", policy)["spec"]["egress"]]
