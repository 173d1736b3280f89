"""Checks of the rendered objects for what depends on postgres.image."""

import json

import yaml

from rendering import one, refused, render

OLD_BIN_DIR = "/usr/lib/postgresql/17/bin"
DIGEST = "@sha256:" + "18" * 32


def member_config(release, values):
    texts = [o["data"]["data.yml"] for o in render(release, values) if "data.yml" in o.get("data", {})]
    return yaml.safe_load(texts[0])


def test_bin_dir(release):
    for postgres, expected in (
        ({}, None),
        ({"binDir": None}, None),
        ({"binDir": "/opt/pg #1"}, "/opt/pg #1"),
        ({"binDir": OLD_BIN_DIR}, OLD_BIN_DIR),
        ({"binDir": OLD_BIN_DIR, "image": "example/all-versions:18.1"}, OLD_BIN_DIR),
        ({"binDir": OLD_BIN_DIR, "image": "postgres:16.9-bookworm"}, None),
    ):
        assert member_config(release, {"postgres": postgres})["postgresql"].get("bin_dir") == expected, postgres


def test_initdb_options(release):
    wal, waldir = {"storage": {"wal": {"size": "1Gi"}}}, {"waldir": "/var/lib/postgresql/wal/pg_wal"}
    for values, expected in (
        ({}, (None, None)),
        (wal, (None, [waldir])),
        ({"postgresql": {"initdb": None}}, (None, None)),
        ({**wal, "postgresql": {"initdb": ["no-locale"]}}, (["no-locale", waldir], None)),
    ):
        bootstrap = member_config(release, values)["bootstrap"]
        assert (bootstrap.get("initdb"), bootstrap.get("initdb_extra")) == expected, values


def test_home_mount(release):
    def mounts(**postgres):
        (pods,) = (o for o in render(release, {"postgres": postgres}) if o["kind"] == "StatefulSet")
        paths = [m["mountPath"] for m in pods["spec"]["template"]["spec"]["containers"][0]["volumeMounts"]]
        return paths.count("/var/lib/postgresql")

    for image in (
        "postgres:18.0-trixie",
        "postgres:18.1-alpine3.22" + DIGEST,
        "postgres" + DIGEST,
        "registry:5000/postgis/postgis:18-3.6",
        "timescale/timescaledb:2.23.0-pg18",
    ):
        assert mounts(image=image) == 1, image
    for image in (
        "postgres:17.5-alpine3.22",
        "timescale/timescaledb:2.18.0-pg17",
        "registry:18/db:v1",
        "a/db" + DIGEST,
    ):
        assert mounts(image=image) == 0, image
    assert (
        mounts(image="postgres:18.0-trixie", extraVolumeMounts=[{"name": "a", "mountPath": "/var/lib/postgresql"}]) == 1
    )


def test_major_upgrade(release):
    old, new = "postgres:17.12-trixie", "postgres:18.6-trixie"

    def request(**upgrade):
        objects = render(release, {"postgres": {"image": new}, "pooler": {"enabled": True, "mode": "transaction"},
                                   "global": {"imageRegistry": "mirror.test"}, "upgrade": {"from": old, **upgrade}})
        pods = one(objects, "StatefulSet", "shop")
        assert pods["spec"]["template"]["metadata"]["annotations"]["pgvigil/upgrade-from"] == f"mirror.test/{old}"
        assert pods["spec"]["template"]["metadata"]["annotations"]["pgvigil/upgrade-to"] == f"mirror.test/{new}"
        assert "pre-upgrade" in one(objects, "Job", "shop-upgrade-check")["metadata"]["annotations"]["helm.sh/hook"]
        return json.loads(pods["metadata"]["annotations"]["pgvigil/upgrade"])

    first, consenting = request(), request(accept=["pause", "slots"])
    assert (first["max_pause"], first["accept"]) == (30, [])
    assert (consenting["max_pause"], consenting["accept"]) == (3600, ["slots"])
    assert (first["attempt"], request(attempt=2)["attempt"]) == (1, 2)
    rehearsing = render(release, {"upgrade": {"check": {"image": new}}})
    job = one(rehearsing, "Job", "shop-upgrade-check")["spec"]["template"]["spec"]
    assert (job["initContainers"][1]["image"], job["containers"][0]["image"]) == (f"docker.io/{old}", new)
    assert one(rehearsing, "StatefulSet", "shop") == one(render(release, {"upgrade": None}), "StatefulSet", "shop")
    refused(release, {"upgrade": {"from": old}, "postgres": {"image": new, "binDir": "/opt/bin"}}, "postgres.binDir")
    refused(release, {"upgrade": {"accept": ["all"]}}, "accept")


def test_rehearsal_log_is_opt_in(release):
    for check in ({}, {"showLog": True}):
        objects = render(release, {"upgrade": {"check": {"image": "postgres:18.6", **check}}})
        annotations = one(objects, "Job", "shop-upgrade-check")["metadata"]["annotations"]
        assert ("helm.sh/hook-output-log-policy" in annotations) == bool(check)


def test_rehearsal_and_test_protect_the_password(release):
    verified, hashed = {"name": "PGSSLMODE", "value": "verify-full"}, {"name": "PGREQUIREAUTH", "value": "!password"}
    for values, expected in (
        ({}, hashed),
        ({"tls": {"mode": "require"}}, verified),
        ({"tls": {"mode": "make"}}, verified),
        ({"tls": {"mode": "off"}}, hashed),
        ({"tls": {"mode": "require"}, "postgresql": {"parameters": {"ssl": "off"}}}, hashed),
        ({"tls": {"mode": "make"}, "postgresql": {"parameters": {"ssl_cert_file": "/own/tls.crt"}}}, hashed),
    ):
        objects = render(release, {"upgrade": {"check": {"image": "postgres:18.6"}}, **values})
        for pod in one(objects, "Job", "shop-upgrade-check")["spec"]["template"], one(objects, "Pod", "shop-test"):
            assert expected in pod["spec"]["containers"][0]["env"], values
