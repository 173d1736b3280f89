"""Secrets that a user provides, and logins with them."""
import base64
import json
import os
import tempfile

from kubelab import pki
from lab.docker import CommandFailed

READ_KEYS = ("read-uri", "read-jdbc-uri")


def earlier_keys(release, name):
    """A Secret's data, without what an upgrade from 1.1.0 or earlier changes: a login gains keys, and the servers'
    certificate gains the name of db-reads."""
    data = release.get("secret", name)["data"]
    changed = ("tls.crt", "tls.key") if name.endswith("-server") else ()
    if "uri" in data:
        changed = (*READ_KEYS, "libpq-uri", "read-libpq-uri", "pooler-libpq-uri", "ca.crt")
    return {key: value for key, value in data.items() if key not in changed}


def secret(release, name, **data):
    release.apply({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": data})


def make_secrets(release, wanted):
    """wanted: {secret: names in its certificate}; all of one CA that nobody else knows."""
    with tempfile.TemporaryDirectory() as folder:
        pki.authority(folder)

        def read(name):
            with open(os.path.join(folder, name), "rb") as source:
                return base64.b64encode(source.read()).decode()
        for secret, hosts in wanted.items():
            pki.leaf(folder, secret, secret, names=hosts)
            release.apply({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": secret},
                           "type": "kubernetes.io/tls",
                           "data": {"ca.crt": read("ca.crt"), "tls.crt": read(f"{secret}.crt"),
                                    "tls.key": read(f"{secret}.key")}})


def user_of(release, uri):
    """The role that a URI logs in as, through the Service; None if it cannot."""
    try:
        sql = "select to_json(current_user)"
        return json.loads(release.in_container(f"{release.name}-0", "postgres", "psql", "-XAtw", uri, "-c", sql))
    except CommandFailed:
        return None


def set_secret(release, name, **data):
    release.apply({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": data})
