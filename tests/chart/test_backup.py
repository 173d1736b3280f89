"""Checks of the rendered objects for backups."""

import configparser
import json

import yaml

from rendering import chart_copy, one, pods, refused, render, revision, settings

S3 = {"enabled": True, "s3": {"bucket": "b", "secret": "login"}}


def options(objects):
    parser = configparser.ConfigParser(interpolation=None)
    parser.read_string(one(objects, "ConfigMap", "shop-backup")["data"]["pgbackrest.conf"])
    return dict(parser["global"])


def secret_files(objects):
    (volume,) = (v for v in pods(objects)["data"]["spec"]["volumes"] if v["name"] == "pgbackrest-backup")
    secrets = [source["secret"] for source in volume["projected"]["sources"] if "secret" in source]
    assert all(secret["optional"] for secret in secrets)
    return {item["path"]: (secret["name"], item["key"]) for secret in secrets for item in secret["items"]}


def test_backup_is_per_pod(release):
    off, on = render(release, {}), render(release, {"backup": S3})
    assert "pgbackrest" not in json.dumps(pods(off)) and settings(on) == settings(off)
    assert options(on)["repo1-path"] == f"/pgvigil/{release.namespace}/shop"
    changed = {**S3, "schedule": {"full": "@daily"}, "retention": {"days": 14}, "options": {"buffer-size": 4194304}}
    objects = render(release, {"backup": changed})
    assert revision(objects) == revision(on) != revision(off)
    expected = {"repo1-retention-full": "14", "repo1-retention-full-type": "time", "buffer-size": "4194304"}
    assert expected.items() <= options(objects).items()


def test_backup_with_reused_values(release):
    with chart_copy() as chart:
        values = yaml.safe_load((chart / "values.yaml").read_text())
        del values["backup"]
        (chart / "values.yaml").write_text(yaml.safe_dump(values))
        assert pods(render(release, {}, chart)) == pods(render(release, {}))
        old, new = render(release, {"backup": S3}, chart), render(release, {"backup": S3})
    assert pods(old) == pods(new) and options(old) == options(new)
    schedules = [yaml.safe_load(one(o, "ConfigMap", "shop-backup")["data"]["pgvigil-backup.yml"]) for o in (old, new)]
    assert schedules[0]["backup"]["schedule"].items() <= schedules[1]["backup"]["schedule"].items()


def test_backup_repositories(release):
    role = {"eks.amazonaws.com/role-arn": "arn:aws:iam::111122223333:role/r"}
    objects = render(release, {"backup": {**S3, "s3": {"bucket": "b"}, "serviceAccount": {"annotations": role}}})
    account = one(objects, "ServiceAccount", pods(objects)["data"]["spec"]["serviceAccountName"])
    assert pods(objects)["data"]["spec"]["serviceAccount"] == account["metadata"]["name"]
    assert account["metadata"]["annotations"] == role and not secret_files(objects)
    assert options(objects)["repo1-s3-key-type"] == "web-id"

    objects = render(release, {"backup": {
        "enabled": True, "options": {"repo1-type": "gcs", "repo1-block": False}, "encryption": {"secret": "key"},
        "secretFiles": {"repo1-gcs-key": {"name": "gcs", "key": "key.json"}},
        "secretOptions": {"repo2-azure-key": {"name": "azure", "key": "k"}}}})
    assert secret_files(objects) == {"files/repo1-gcs-key": ("gcs", "key.json"),
                                     "secrets/PGBACKREST_REPO1_CIPHER_PASS": ("key", "passphrase"),
                                     "secrets/PGBACKREST_REPO2_AZURE_KEY": ("azure", "k")}
    expected = {"repo1-gcs-key": "/etc/pgbackrest/files/repo1-gcs-key", "repo1-block": "n"}
    assert expected.items() <= options(objects).items()

    objects = render(release, {"backup": {"enabled": True, "volume": {"size": "5Gi"}}})
    claim = one(objects, "PersistentVolumeClaim", "shop-backup")
    assert claim["spec"]["accessModes"] == ["ReadWriteMany"]
    assert claim["metadata"]["annotations"]["helm.sh/resource-policy"] == "keep"


def test_backup_refusals(release):
    for backup, word in (
        ({"enabled": True}, "backup.s3.bucket"),
        ({**S3, "volume": {"existingClaim": "c"}}, "only one"),
        ({**S3, "s3": {"bucket": "b", "endpoint": "http://minio:9000"}}, "TLS"),
        ({**S3, "options": {"repo1-s3-key-secret": "x"}}, "secretOptions"),
        ({**S3, "options": {"pg1-path": "/x"}}, "pg1-path"),
        ({**S3, "options": {"compress-type": "gz\nrepo1-path=/x"}}, "compress-type"),
        ({**S3, "schedule": {"full": "0 0 2 * * *"}}, "schedule"),
        ({**S3, "schedule": {"full": "0 25 * * *"}}, "schedule"),
    ):
        refused(release, {"backup": backup}, word)
    own = {"postgresql": {"parameters": {"archive_command": "true"}}}
    for values in (own, {"settings": own}):
        refused(release, {"backup": S3, **values}, "archive_command")
