"""Emulators of Azure Blob Storage and Google Cloud Storage, in a container beside the test cluster's nodes.

Each yields the Secret and the pgBackRest options that lead to it. The container has no default route."""
import base64
import contextlib
import email.utils
import hmac
import json
import os
import tempfile
from pathlib import Path

from lab.docker import docker, in_network_of, run

from . import layout, machine, pki
from .checkout import ROOT
from .cluster import wait_for

CONTAINER, PORT = f"{layout.NAME}-emulator", 8443
CERTIFICATE, KEY = "/tls/server.crt", "/tls/server.key"


def address():
    return f"{layout.PREFIX}.130"


@contextlib.contextmanager
def serving(*argv, environment=()):
    """Yields the folder with the server's certificates."""
    cache = os.environ["PGVIGIL_CACHE"]
    with tempfile.TemporaryDirectory() as folder:
        pki.authority(folder)
        pki.leaf(folder, "server", address(), names=[f"IP:{address()}"])
        docker("create", "--name", CONTAINER, "--label", machine.LABEL, "--network", layout.NETWORK, "--ip", address(),
               "-v", f"{cache}:{cache}:ro", *(f"--env={each}" for each in environment), "debian:trixie-slim",
               "sh", "-c", 'until [ -e /routed ]; do sleep 0.1; done; exec "$@" 2>&1', "sh", *argv)
        try:
            docker("cp", f"{folder}/.", f"{CONTAINER}:/tls")
            docker("start", CONTAINER)
            in_network_of(CONTAINER, "ip", "route", "del", "default")
            for node in layout.WORKERS:
                in_network_of(CONTAINER, "ip", "route", "add", layout.pod_range(node), "via", layout.address(node))
            docker("exec", CONTAINER, "touch", "/routed")
            yield Path(folder)
        except Exception:
            print(docker("logs", "--tail", "20", CONTAINER, check=False))
            raise
        finally:
            docker("rm", "-f", CONTAINER, check=False)


def request(folder, path, *options):
    wait_for("the emulator", lambda: run(
        "curl", "-sS", "--fail-with-body", "--noproxy", "*", "--cacert", f"{folder}/ca.crt", "-w", "%{http_code}",
        *options, f"https://{address()}:{PORT}{path}"), 120, 1)


@contextlib.contextmanager
def azure(options):
    account, key = "demo", b"demo-azure-key"
    encoded = base64.b64encode(key).decode()
    command = run(str(ROOT / "scripts/setup/azurite.sh"), timeout=900).splitlines()
    with serving(*command, "--blobHost", address(), "--blobPort", str(PORT), "--cert", CERTIFICATE, "--key", KEY,
                 "--inMemoryPersistence", "--disableTelemetry",
                 environment=[f"AZURITE_ACCOUNTS={account}:{encoded}"]) as folder:
        path = f"/{account}/{options['repo1-azure-container']}"
        headers = [f"x-ms-date:{email.utils.formatdate(usegmt=True)}", "x-ms-version:2021-06-08"]
        signed = "\n".join(["PUT", *[""] * 11, *headers, f"/{account}{path}", "restype:container"])
        signature = base64.b64encode(hmac.digest(key, signed.encode(), "sha256")).decode()
        request(folder, f"{path}?restype=container", "-XPUT", *(f"-H{header}" for header in headers),
                f"-HAuthorization: SharedKey {account}:{signature}")
        yield ({"account": account, "key": encoded, "ca.crt": (folder / "ca.crt").read_text()},
               {"repo1-storage-host": address(), "repo1-storage-port": PORT, "repo1-azure-uri-style": "path"})


@contextlib.contextmanager
def gcs(options):
    endpoint = f"{address()}:{PORT}"
    with serving(f"{machine.cached('fake-gcs')}/fake-gcs", endpoint, options["repo1-gcs-bucket"], CERTIFICATE,
                 KEY) as folder:
        request(folder, "/token", "-dassertion=probe")
        key = {"type": "service_account", "client_email": "backup@example.org",
               "private_key": run("openssl", "genrsa", "2048"), "token_uri": f"https://{endpoint}/token"}
        yield {"key.json": json.dumps(key), "ca.crt": (folder / "ca.crt").read_text()}, {"repo1-gcs-endpoint": endpoint}
