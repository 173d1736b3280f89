"""Checks of the rendered objects for names, labels, placement, images and modes."""

import json
import re

import yaml

from kubelab.release import CHART
from rendering import (
    COMPONENT,
    EVERYTHING,
    INSTANCE,
    NAME,
    NODES,
    PREFERRED,
    REQUIRED,
    chart_copy,
    mock_lookup,
    one,
    parent_chart,
    pods,
    refused,
    render,
    replaced,
    revision,
    settings,
)

STRICT = {"synchronousMode": "strict"}


def specs(objects, key):
    return {part: pod["spec"].get(key) for part, pod in pods(objects).items()}


def selectors(tree):
    if isinstance(tree, list):
        return [found for item in tree for found in selectors(item)]
    if not isinstance(tree, dict):
        return []
    return [
        found
        for key, value in tree.items()
        for found in (
            [value.get("matchLabels", value)]
            if key in ("selector", "podSelector", "labelSelector")
            else selectors(value)
        )
    ]


def test_names(release):
    for values, name, label in (
        ({"fullnameOverride": "orders"}, "orders", "pgvigil"),
        ({"nameOverride": "pg"}, "shop-pg", "pg"),
        ({"nameOverride": "shop"}, "shop", "shop"),
        ({"nameOverride": "pg", "fullnameOverride": "orders"}, "orders", "pg"),
    ):
        objects = render(release, {**EVERYTHING, **values})
        assert all(name in o["metadata"]["name"] for o in objects)
        assert name != "orders" or "shop" not in json.dumps(objects)
        labels = selectors(objects) + [pod["metadata"]["labels"] for pod in pods(objects).values()]
        assert {(s[NAME], s[INSTANCE]) for s in labels if NAME in s} == {(label, name)}
        env = {e["name"]: e.get("value") for e in pods(objects)["controller"]["spec"]["containers"][0]["env"]}
        assert env["PGVIGIL_RELEASE"] == name
        assert (
            env.get("PGVIGIL_POD_SELECTOR", f"{NAME}=pgvigil,{INSTANCE}={name}") == f"{NAME}={label},{INSTANCE}={name}"
        )
        assert yaml.safe_load(one(objects, "ConfigMap", f"{name}-config")["data"]["data.yml"])["scope"] == name
        for kind, key in (("PodMonitor", "podMetricsEndpoints"), ("ServiceMonitor", "endpoints")):
            relabelled = {
                r["targetLabel"]: r["replacement"]
                for r in one(objects, kind, name)["spec"][key][0].get("relabelings", [])
            }
            assert relabelled.get("job", label) == "pgvigil"


def test_notes(release):
    text = release.helm("install", "shop", CHART, "--dry-run=client", "--set", "fullnameOverride=orders").split(
        "NOTES:"
    )[1]
    assert re.findall(r"\S+ shop\S*", text) == ["test shop"] and "orders-primary" in text, text


def test_renaming(release):
    def claim(name):
        return {"kind": "PersistentVolumeClaim", "metadata": {"name": f"data-{name}-0", "labels": {NAME: "pgvigil"}}}

    orders = {"fullnameOverride": "orders"}
    with chart_copy() as chart:
        mock_lookup(chart, [*render(release, {}), claim("shop")])
        assert render(release, {"fullnameOverride": "shop"}, chart)
        refused(release, orders, "orphan", chart)
        refused(release, {"nameOverride": "pg"}, "orphan", chart)
        refused(release, {"nameOverride": "pg", "fullnameOverride": "shop"}, "immutable", chart)
        mock_lookup(chart, render(release, orders))
        assert render(release, orders, chart)
        refused(release, {}, "orphan", chart)
        another = one(render(release, orders), "StatefulSet", "orders")
        another["metadata"]["annotations"]["meta.helm.sh/release-name"] = "another"
        mock_lookup(chart, [another])
        assert render(release, {}, chart)
        mock_lookup(chart, [claim("shop")])
        refused(release, orders, "data-shop-0", chart)
        mock_lookup(chart, [claim("shop"), claim("orders")])
        assert render(release, orders, chart)


def test_subchart(release):
    assert render(release, {**EVERYTHING, "enabled": False}) == []
    with parent_chart("db", "db-2") as parent:
        first = render(release, {"db-2": {"enabled": False}}, parent)
        assert [o["metadata"]["name"] for o in first] == [o["metadata"]["name"] for o in render(release, {})]
        refused(release, {}, "fullnameOverride", parent)
        mock_lookup(parent / "charts/pgvigil", first)
        both = render(
            release, {"db-2": {"fullnameOverride": "second"}, "global": {"imageRegistry": "r.example"}}, parent
        )
        assert len({(o["kind"], o["metadata"]["name"]) for o in both}) == 2 * len(first)
        for name in ("shop", "second"):
            spec = one(both, "StatefulSet", name)["spec"]
            assert spec["selector"]["matchLabels"][INSTANCE] == name
            assert spec["template"]["spec"]["containers"][0]["image"].startswith("r.example/")
        refused(release, {"db": {"nameOverride": "pg"}, "db-2": {"enabled": False}}, "orphan", parent)


def test_common_labels(release):
    common = {"team": "007", "yes": "no", "example.org/empty": "", "tier": "common"}
    before = render(release, EVERYTHING)
    objects = render(release, {**EVERYTHING, "commonLabels": {**common, "gone": None}})
    for old, new in zip(before + list(pods(before).values()), objects + list(pods(objects).values()), strict=True):
        assert new["metadata"]["labels"] == {**old["metadata"]["labels"], **common}, new["metadata"]
    assert selectors(objects) == selectors(before)
    assert (
        len({json.dumps(one(o, "StatefulSet", "shop")["spec"]["volumeClaimTemplates"]) for o in (before, objects)}) == 1
    )
    objects = render(
        release,
        {
            "commonLabels": common,
            "podLabels": {"tier": "pod"},
            "monitoring": {"podMonitor": True, "labels": {"tier": "monitor"}},
        },
    )
    assert {pods(objects)[part]["metadata"]["labels"]["tier"] for part in ("data", "witness", "controller")} == {"pod"}
    assert one(objects, "PodMonitor", "shop")["metadata"]["labels"]["tier"] == "monitor"


def test_placement(release):
    shared = {
        "nodeSelector": {"pool": "db"},
        "priorityClassName": "high",
        "tolerations": [{"key": "db"}],
        "affinity": NODES,
    }
    objects = render(release, {**EVERYTHING, **shared})
    for part, pod in pods(objects).items():
        spec = pod["spec"]
        assert (
            spec["nodeSelector"],
            spec["priorityClassName"],
            spec["tolerations"][-1],
            spec["affinity"]["nodeAffinity"],
        ) == ({"pool": "db"}, "high", {"key": "db"}, NODES["nodeAffinity"]), part
    own = {
        "nodeSelector": {"zone": "1"},
        "priorityClassName": "123",
        "tolerations": [{"key": "own"}],
        "affinity": {"nodeAffinity": {PREFERRED: [{"weight": 1, "preference": {}}]}},
    }
    empty = {"nodeSelector": {}, "priorityClassName": "", "tolerations": [], "affinity": {}}
    plain = pods(render(release, {}))
    for part, cleared in (("witness", "controller"), ("controller", "witness")):
        found = pods(render(release, {**shared, part: own, cleared: empty}))
        assert found[cleared] == plain[cleared]
        default = plain[part]["spec"]
        assert found[part]["spec"] == {
            **default,
            **own,
            "tolerations": default["tolerations"] + own["tolerations"],
            "affinity": {**default["affinity"], **own["affinity"]},
        }
        assert found["data"]["spec"]["nodeSelector"] == {"pool": "db"}


def test_affinity(release):
    term = {"topologyKey": "zone", "labelSelector": {"matchLabels": {"app": "true"}}}
    rules = {"podAntiAffinity": {REQUIRED: [term]}, "podAffinity": {REQUIRED: [term]}}
    before = render(release, {"spreadOver": "zone"})
    objects = render(release, {"spreadOver": "zone", "affinity": rules})
    assert specs(objects, "topologySpreadConstraints") == specs(before, "topologySpreadConstraints")
    assert specs(objects, "affinity")["test"] is None
    for part in ("data", "witness", "controller"):
        for kind in rules:
            own = specs(before, "affinity")[part].get(kind, {})
            assert specs(objects, "affinity")[part][kind] == {**own, REQUIRED: [*own.get(REQUIRED, []), term]}
    assert specs(render(release, {"antiAffinity": "none", "affinity": rules}), "affinity")["data"] == rules


def test_user_text(release):
    text = 'a: "b" # {{ .Release.Name }}\n---\nc'
    container = {"name": "seed", "image": "busybox:1", "args": [text, "007"]}
    objects = render(release, {"extraInitContainers": [container], "serviceAccount": {"annotations": {"note": text}}})
    found = specs(objects, "initContainers")
    assert [c["name"] for c in found["data"]] == ["prepare", "seed", "etcd", "sidecar"] and found["data"][
        1
    ] == container
    assert container not in found["witness"]
    assert one(objects, "ServiceAccount", "shop-controller")["metadata"]["annotations"] == {"note": text}


def test_source_ranges(release):
    key, ranges = "loadBalancerSourceRanges", ["10.0.0.0/8", "::/0", "2001:db8::/32"]
    for replicas, expected in (
        ({}, ranges),
        ({key: ["192.0.2.0/24"]}, ["192.0.2.0/24"]),
        ({"type": "ClusterIP"}, None),
    ):
        objects = render(release, {"service": {"type": "LoadBalancer", key: ranges, "replicas": replicas}})
        assert [
            one(objects, "Service", name)["spec"].get(key) for name in ("shop-primary", "shop-replicas", "shop")
        ] == [ranges, expected, None]


def test_the_service_for_reads_is_exposed_only_on_request(release):
    exposed = {"type": "LoadBalancer", "loadBalancerSourceRanges": ["10.0.0.0/8"], "loadBalancerClass": "internal"}
    for reads, expected in (({}, {"type": "ClusterIP"}), (None, {"type": "ClusterIP"}),
                            ({"type": "LoadBalancer"}, exposed)):
        spec = one(render(release, {"service": {**exposed, "reads": reads}}), "Service", "shop-reads")["spec"]
        assert {key: spec[key] for key in exposed if key in spec} == expected


def test_secrets_do_not_name_the_service_for_reads_with_an_unknown_certificate(release):
    for parameters, named in (({}, True), ({"ssl_cert_file": "/own/tls.crt"}, False)):
        objects = render(release, {"postgresql": {"parameters": parameters}})
        assert ("PGVIGIL_READ_SERVICE" in json.dumps(objects)) == named


def test_registry(release):
    images = {
        "busybox:1": "busybox:1",
        "quay.io/a/b:1": "a/b:1",
        "localhost/b:1": "b:1",
        "host:5000/b@sha256:0": "b@sha256:0",
        "a/b.c:1": "a/b.c:1",
        "r.example:5000/m/b:1": "b:1",
    }
    extra = [{"name": f"c{n}", "image": image} for n, image in enumerate(images)]
    objects = render(
        release,
        {
            **EVERYTHING,
            "extraContainers": extra,
            "extraInitContainers": [{"name": "i", "image": "i:1"}],
            "imagePullSecrets": [{"name": "a"}],
            "global": {"imageRegistry": "r.example:5000/m/", "imagePullSecrets": ["a", "123", {"name": "c"}]},
        },
    )
    assert [c["image"] for c in specs(objects, "containers")["data"][1:]] == [
        f"r.example:5000/m/{i}" for i in images.values()
    ]
    assert len(pods(objects)) == 6
    for pod in pods(objects).values():
        assert all(
            c["image"].startswith("r.example:5000/m/")
            for c in pod["spec"]["containers"] + pod["spec"].get("initContainers", [])
        )
        assert pod["spec"]["imagePullSecrets"] == [{"name": name} for name in ("a", "123", "c")]
    assert render(release, {"global": {"imageRegistry": "", "imagePullSecrets": ["a"]}}) == render(
        release, {"imagePullSecrets": [{"name": "a"}]}
    )


def test_online_settings(release):
    before = render(release, {})
    assert "synchronous_mode_strict" not in settings(before)
    strict = {"synchronous_mode_strict": True}
    for values, changed in (
        ({"ttl": 3}, {"ttl": 3}),
        ({"ttl": 3600}, {"ttl": 3600}),
        (STRICT, strict),
        ({"synchronousMode": "quorum"}, {"synchronous_mode": "quorum"}),
        ({"synchronousMode": "quorum", "settings": strict}, {"synchronous_mode": "quorum", **strict}),
        ({**STRICT, "settings": {"synchronous_mode": "on", **strict}}, strict),
    ):
        objects = render(release, values)
        assert settings(objects) == {**settings(before), **changed}
        assert replaced(before, objects) == {"ready"} and revision(objects) != revision(before)
    assert render(release, {"ttl": 10}) == before
    assert render(release, {"ttl": 5, "postgres": {"resources": {"limits": {"cpu": "1"}}}})


def test_revisions(release):
    changes = (
        {},
        {"commonLabels": {"a": "b"}},
        {"affinity": NODES},
        {"witness": {"nodeSelector": {"a": "b"}}},
        {"extraInitContainers": [{"name": "i", "image": "i:1"}]},
        {"global": {"imageRegistry": "r.example"}},
        {"global": {"imageRegistry": "r.example", "imagePullSecrets": ["a"]}},
    )
    assert len({revision(render(release, values)) for values in changes}) == len(changes)


def test_reused_values(release):
    """helm upgrade --reuse-values replaces the chart's defaults with those of the installed version."""
    with chart_copy() as chart:
        values = yaml.safe_load((chart / "values.yaml").read_text())
        for key in (
            "enabled",
            "nameOverride",
            "fullnameOverride",
            "commonLabels",
            "witness",
            "serviceAccount",
            "affinity",
            "extraInitContainers",
        ):
            del values[key]
        del values["service"]["loadBalancerSourceRanges"], values["service"]["replicas"]
        (chart / "values.yaml").write_text(json.dumps(values))
        assert render(release, EVERYTHING, chart) == render(release, EVERYTHING)


def test_bad_values(release):
    for key, wrong in {
        "enabled": ["false"],
        "ttl": [2, 3601, 3.5],
        "fullnameOverride": ["Db", "a.b", "no", "a" * 41, "a\nb: c"],
        "nameOverride": ["a_b", "on", "a" * 36],
        "serviceAccount": [{"annotations": {"a": 1}}],
        "commonLabels": [
            {"a": 1},
            {"a": "b c"},
            {"a b": "c"},
            *({key: "x"} for key in (NAME, INSTANCE, COMPONENT, "role", "pgvigil/member", "helm.sh/chart")),
        ],
        "affinity": [{"nodeAfinity": {}}, {"podAffinity": {REQUIRED: {}}}],
        "witness": [{"nodeSelector": {"a": 1}}],
        "extraInitContainers": [
            [{"name": "a"}],
            [{"name": "etcd", "image": "i:1"}],
            [{"name": "a", "image": "i:1"}] * 2,
        ],
        "global": [{"imageRegistry": "https://r.example"}, {"imageRegistry": "r.example", "imagePullSecrets": "a"}],
        "service": [
            {"loadBalancerSourceRanges": ["10.0.0.0/8"]},
            {"reads": {"loadBalancerSourceRanges": ["10.0.0.0/8"]}},
            {"replicas": {"loadBalancerSourceRanges": ["10.0.0.0/8"]}},
            *({"type": "LoadBalancer", "loadBalancerSourceRanges": [r]} for r in ("10.0.0.1", "10.0.0.256/32")),
        ],
    }.items():
        for value in wrong:
            refused(release, {key: value}, key)
    refused(release, {"commonLabels": {"spilo-role": "master"}, "controller": {"labels": "spilo"}}, "spilo-role")
    refused(release, {"ttl": 4, "sidecar": {"resources": {"limits": {"cpu": "1"}}}}, "CPU limit")
    refused(release, {"ttl": 7, "settings": {"ttl": 20}}, "settings.ttl")
    for values, word in (
        ({"settings": {"synchronous_mode": "off"}}, "settings.synchronous_mode"),
        ({"settings": {"synchronous_mode_strict": False}}, "settings.synchronous_mode_strict"),
        ({"settings": {"postgresql": {"use_slots": False}}}, "use_slots"),
        ({"settings": {"postgresql": {"parameters": {"synchronous_commit": False}}}}, "synchronous_commit"),
        ({"postgresql": {"parameters": {"Synchronous_Commit": "local"}}}, "synchronous_commit"),
        ({"tags": {"sync_priority": 0}}, "sync_priority"),
        ({"tags": {"nosync": "on"}}, "nosync"),
    ):
        refused(release, {**STRICT, **values}, word)


def test_superuser_access(release):
    """pgvigil's line for the superuser gives way to a line that names it; its other lines stay first."""
    for line, ours in (
        ("host all all all reject", True),
        ("host postgres app all scram-sha-256 # postgres", True),
        ("local all postgres peer", True),
        ("host replication postgres all reject", True),
        ("host all postgres all reject", False),
        ('hostssl  "a b", c  admin, "postgres"  10.0.0.0/8 cert', False),
    ):
        hba = settings(render(release, {"postgresql": {"hba": [line]}}))["postgresql"]["pg_hba"]
        users = ["postgres", "all", "replicator", "rewinder"] + ["postgres"] * ours
        assert [rule.split()[2] for rule in hba[:-1]] == users and hba[-1] == line, hba


def test_superuser_keeps_its_password(release):
    """Lines that pgvigil's own used to shadow do not let the superuser in without a password."""
    lines = ["host all postgres 10.0.0.0 255.0.0.0 trust", "host all app all trust", "host all postgres all md5",
             "hostssl a,b all ::1/128 ident map=x"]
    hba = settings(render(release, {"postgresql": {"hba": lines}}))["postgresql"]["pg_hba"]
    assert hba[4:] == ["host all postgres 10.0.0.0 255.0.0.0 scram-sha-256", *lines[:3],
                       "hostssl a,b postgres ::1/128 scram-sha-256", lines[3]], hba


def test_superuser_without_tls_reaches_no_trust_line(release):
    def rules(*lines):
        values = {"tls": {"mode": "make"}, "postgresql": {"hba": list(lines)}}
        return settings(render(release, values))["postgresql"]["pg_hba"][4:]

    trust, own = "host all all 10.0.0.0/8 trust", "host all postgres ::1/128 md5"
    assert rules(trust) == ["hostssl all postgres all scram-sha-256", "hostnossl all postgres,rewinder all reject",
                            trust]
    assert rules(own, trust) == ["hostnossl all rewinder all reject", own,
                                 "host all postgres 10.0.0.0/8 scram-sha-256", trust]


def test_existing_secret(release):
    """The controller may read the user's Secret but not write it, and naming one replaces no member."""
    objects = render(release, {"existingSecret": "mine"})
    rules = one(objects, "Role", "shop-controller")["rules"]
    assert [rule["verbs"] for rule in rules if "mine" in rule.get("resourceNames", [])] == [["get", "list", "watch"]]
    assert all(pods(objects)[part] == pods(render(release, {}))[part] for part in ("data", "witness"))
    refused(release, {"existingSecret": "shop-app"}, "existingSecret")


def test_parameter_names_and_limits(release):
    """Names that postgresql.conf cannot hold are refused, and so are lists beyond the sidecar's limits."""
    for name in ("app.settings.jwt_exp", "1a", "include_dir"):
        refused(release, {"postgresql": {"parameters": {name: "1"}}}, name)
        refused(release, {"settings": {"postgresql": {"parameters": {name: "1"}}}}, name)
    line = "host all all 192.0.2.0/24 reject"
    render(release, {"postgresql": {"parameters": {"app.jwt_exp": "1"}, "hba": [line] * 1000}})
    refused(release, {"postgresql": {"hba": [line] * 5000}}, "pg_hba")


def test_standby_warm_size(release):
    """It replaces no member, and gives the hook the time that the switchover may wait."""
    def with_size(size):
        return {"settings": {"standby_warm_size": size}, "rolloutHook": {"enabled": True}}
    for size, timeout in ((None, "270"), (0, "270"), ("0MB", "270"), ("1.5 GB", "390"), (2 << 30, "390")):
        objects = render(release, with_size(size))
        assert pods(objects)["rollout"]["spec"]["containers"][0]["command"][-1] == timeout, size
        assert settings(objects).get("standby_warm_size") == size
        assert pods(objects)["data"] == pods(render(release, {}))["data"]
    for size in ("2Gi", "2gb", 2048, -1, True, "512kB"):
        refused(release, with_size(size), "standby_warm_size")
    limited = {"postgres": {"resources": {"limits": {"memory": "2Gi"}}}}
    render(release, with_size("1GB") | limited)
    refused(release, with_size("2GB") | limited, "limits.memory")
