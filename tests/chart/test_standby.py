"""Checks of the rendered objects for standby clusters."""

import yaml

from rendering import one, pods, refused, render

REMOTE = {
    "host": "old.example",
    "port": 6432,
    "primarySlotName": "moving",
    "auth": {"secret": "source", "username": "copier", "passwordKey": "password", "rewindUsername": "admin"},
    "tls": {"caSecret": "source-ca"},
    "peers": [{"ipBlock": {"cidr": "192.0.2.0/24"}}],
}


def standby(**more):
    return {"standbyCluster": {**REMOTE, "enabled": True, **more}}


def local_file(objects):
    return yaml.safe_load(one(objects, "ConfigMap", "shop-config")["data"]["data.yml"])


def settings(objects):
    return yaml.safe_load(one(objects, "ConfigMap", "shop-settings")["data"]["config.yml"])


def test_standby_settings(release):
    objects = render(release, standby())
    section = {"host": "old.example", "port": 6432, "primary_slot_name": "moving"}
    assert settings(objects)["standby_cluster"] == local_file(objects)["bootstrap"]["dcs"]["standby_cluster"] == section
    assert 'host replication "copier" all md5' in settings(objects)["postgresql"]["pg_hba"]
    logins = local_file(objects)["postgresql"]["authentication"]
    assert (logins["remote"]["username"], logins["remote"]["sslmode"]) == ("copier", "verify-full")
    assert logins["remote_rewind"]["username"] == "admin"
    archive = render(release, {"standbyCluster": {"enabled": True, "restoreCommand": "cp '/a b/%f' %p"}})
    assert settings(archive)["standby_cluster"] == {"restore_command": "cp '/a b/%f' %p"}


def test_standby_secrets_reach_their_readers(release):
    objects = render(release, standby())
    spec, logins = pods(objects)["data"]["spec"], local_file(objects)["postgresql"]["authentication"]
    secrets = {
        volume["name"]: [source.get("secret", {}) for source in volume.get("projected", {}).get("sources", [volume])]
        for volume in spec["volumes"]
    }

    def files(name):
        (container,) = (c for c in spec["initContainers"] + spec["containers"] if c["name"] == name)
        return {
            f"{mount['mountPath']}/{item['path']}": (secret.get("name") or secret["secretName"], item["key"])
            for mount in container["volumeMounts"]
            for secret in secrets.get(mount["name"], [])
            for item in secret.get("items", [])
        }

    assert files("sidecar")[logins["remote"]["password_file"]] == ("source", "password")
    assert files("sidecar")[logins["remote_rewind"]["password_file"]] == ("source", "rewind-password")
    for container in ("postgres", "sidecar"):
        assert files(container)[logins["remote"]["sslrootcert"]] == ("source-ca", "ca.crt")
    assert logins["remote"]["password_file"] not in files("postgres")


def test_standby_role_changes_no_pod(release):
    before, after = render(release, standby()), render(release, standby(enabled=False))
    assert "standby_cluster" not in settings(after) and "copier" not in str(settings(after))
    for objects in (before, after, render(release, {})):
        annotations = one(objects, "ConfigMap", "shop-settings")["metadata"]["annotations"]
        assert ("pgvigil/promote" in annotations) == (objects is after)
    for component in ("data", "witness"):
        assert pods(before)[component] == pods(after)[component]
    assert render(release, {"standbyCluster": None}) == render(release, {})


def test_standby_network_policy(release):
    clients = [{"podSelector": {"matchLabels": {"app": "shop"}}}]
    objects = render(release, {**standby(), "networkPolicy": {"enabled": True, "clients": clients}})
    policy = one(objects, "NetworkPolicy", "shop")["spec"]
    assert {"to": REMOTE["peers"], "ports": [{"port": 6432}, {"port": 5432}]} in policy["egress"]
    assert {"from": clients + REMOTE["peers"], "ports": [{"port": 5432}]} in policy["ingress"]


def test_standby_refusals(release):
    for values, word in (
        ({"standbyCluster": {"enabled": True}}, "standbyCluster.host"),
        (standby(host="old.example:5432"), "host"),
        (standby(primarySlotName="Site-B"), "primarySlotName"),
        (standby(auth={"rewindUsername": "admin"}), "auth.secret"),
        (standby(auth={"secret": "s", "username": 'a" all trust'}), "username"),
        (standby(tls={"sslmode": "verify-ca"}), "caSecret"),
        (standby(tls={}), "sslmode=prefer"),
        ({"standbyCluster": {"enabled": False, "host": "other"}}, "sslmode=prefer"),
        ({"standbyCluster": {"auth": {"secret": "s"}}}, "sslmode=prefer"),
        ({"standbyCluster": {"auth": {"secret": "s"}}, "settings": {"standby_cluster": {"host": "x"}}}, "prefer"),
        ({**standby(), "settings": {"standby_cluster": {"host": "x"}}}, "settings.standby_cluster"),
    ):
        refused(release, values, word)


def test_an_unverified_remote_is_a_choice(release):
    logins = local_file(render(release, standby(tls={"sslmode": "prefer"})))["postgresql"]["authentication"]
    assert logins["remote"]["sslmode"] == "prefer"
    render(release, {"standbyCluster": {"enabled": True, "restoreCommand": "cp /a/%f %p"}})
