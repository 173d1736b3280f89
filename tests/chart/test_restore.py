"""Checks of the rendered objects for restore and verification."""

import yaml

from kubelab.release import CHART
from rendering import one, pods, refused, render

STANDBY = {"standbyCluster": {"enabled": True, "host": "old", "tls": {"caSecret": "ca"}}}
REPOSITORY = {"s3": {"bucket": "b", "secret": "s3"}}


def restore(target=None, **more):
    return {"restore": {"enabled": True, "source": REPOSITORY, "target": target or {}}, **more}


def bootstrap(objects):
    return yaml.safe_load(one(objects, "ConfigMap", "shop-config")["data"]["data.yml"])["bootstrap"]


def test_restore_targets(release):
    assert "method" not in bootstrap(render(release, {}))
    assert "method" not in bootstrap(render(release, {"restore": {"enabled": False, "source": REPOSITORY}}))
    assert bootstrap(render(release, restore()))["restore"]["latest"] is True
    for target in ({"name": "it's: #1"}, {"name": "007"}, {"lsn": "0/3000060", "exclusive": True, "timeline": 12}):
        section = bootstrap(render(release, restore(target)))["restore"]
        assert target.items() <= section.items() and "latest" not in section, section
    for time in ("2026-01-31T14:30:00.123456Z", "2026-01-31 14:30:00+02:00"):
        values = f"restore:\n  enabled: true\n  source: {{s3: {{bucket: b}}}}\n  target:\n    time: {time}\n"
        text = release.helm("template", "shop", CHART, "-f", "-", stdin=values)
        assert bootstrap([o for o in yaml.safe_load_all(text) if o])["restore"]["time"] == time


def test_a_source_leaves_a_secret(release):
    for values in (restore(), {"import": {"secret": "old"}}, STANDBY):
        secret = one(render(release, values), "Secret", "shop-source-named")
        assert secret["metadata"]["annotations"]["helm.sh/resource-policy"] == "keep"
    unswitched = render(release, {"restore": {"enabled": False, "source": REPOSITORY}})
    assert not [o for o in unswitched if o["kind"] == "Secret"]


def test_the_controller_learns_that_no_source_is_named(release):
    for values in ({}, restore(), {"import": {"secret": "old"}}, STANDBY):
        annotations = one(render(release, values), "ConfigMap", "shop-settings")["metadata"]["annotations"]
        assert ("pgvigil/no-source" in annotations) == (not values)


def test_the_stored_digest_of_a_restore_is_stable(release):
    def digest(**target):
        source = {"path": "/pgvigil/default/db", "options": {"repo1-type": "posix"}}
        objects = render(release, {"restore": {"enabled": True, "source": source, "target": target}})
        return one(objects, "ConfigMap", "shop-settings")["metadata"]["annotations"]["pgvigil/restore"]
    assert digest() == digest(latest=True) == "f09ab1db8e6d789d" != digest(name="point")


def test_the_target_is_stated_apart_from_the_source(release):
    for target, stored in (({"latest": True}, "{}"), ({"name": "point"}, '{"name":"point"}')):
        annotations = one(render(release, restore(target)), "ConfigMap", "shop-settings")["metadata"]["annotations"]
        assert annotations["pgvigil/restore-target"] == stored


def test_restore_refusals(release):
    for values, word in (
        (restore({"time": "2026-01-31 14:30:00"}), "no time zone"),
        (restore({"time": "yesterday"}), "UTC offset"),
        (restore({"time": ""}), "is empty"),
        (restore({"lsn": "16"}), "lsn"),
        (restore({"lsn": "0/1", "name": "x"}), "keep one"),
        (restore({"name": "x", "exclusive": True}), "exclusive"),
        (restore({"tiem": "x"}), "tiem"),
        ({"restore": {"source": REPOSITORY}}, "restore.enabled"),
        ({"restore": {"enabled": True}}, "no repository"),
        (restore(backup={"enabled": True, **REPOSITORY}), "backup.path"),
    ):
        refused(release, values, word)


def test_restore_shares_a_claim(release):
    volume = {"volume": {"existingClaim": "backups"}}
    values = {"restore": {"enabled": True, "source": volume}, "backup": {"enabled": True, "path": "/new", **volume}}
    spec = pods(render(release, values))["data"]["spec"]
    (claim,) = (v["name"] for v in spec["volumes"] if "persistentVolumeClaim" in v)
    mounts = {m["mountPath"]: m.get("readOnly") for m in spec["containers"][0]["volumeMounts"] if m["name"] == claim}
    assert mounts == {"/var/lib/pgbackrest-backup": None, "/var/lib/pgbackrest-restore": True}, mounts


def test_verification_job(release):
    backup = {"enabled": True, **REPOSITORY}
    assert not [o for o in render(release, {"backup": backup}) if o["kind"] == "CronJob"]
    refused(release, {"backup": {"verify": {"schedule": "@weekly"}}}, "backup.enabled")
    refused(release, {"backup": {**backup, "verify": {"schedule": "weekly"}}}, "not a cron schedule")
    objects = render(release, {"backup": {**backup, "verify": {"schedule": "@weekly"}},
                               "podLabels": {"team": "shop"}, "podAnnotations": {"mesh": "off"}})
    pod = one(objects, "CronJob", "shop-verify")["spec"]["jobTemplate"]["spec"]["template"]
    assert pod["metadata"]["labels"]["team"] == "shop" and pod["metadata"]["annotations"]["mesh"] == "off"
    spec = pod["spec"]
    volumes = {volume["name"] for volume in spec["volumes"]}
    assert {m["name"] for c in spec["initContainers"] + spec["containers"] for m in c["volumeMounts"]} == volumes
