"""The manual's recipe for cert-manager, whose controllers run as a process beside the tests."""
import contextlib
import json
import os
import re
import subprocess
import tempfile
from pathlib import Path

from kubelab import machine, pki
from kubelab.checkout import ROOT, text_of
from kubelab.cluster import wait_for
from kubelab.failovers import fail_over
from lab.docker import run

from . import Skip, case

NEEDS = "cert-manager"
SERVED = """import socket, ssl, struct, sys
plain = socket.create_connection((sys.argv[1], int(sys.argv[2])), 5)
if sys.argv[2] == "5432":
    plain.sendall(struct.pack("!II", 8, 80877103))
    plain.recv(1)
secure = ssl.create_default_context(cafile="/tls/ca.crt").wrap_socket(plain, server_hostname="db-primary")
print(ssl.DER_cert_to_PEM_cert(secure.getpeercert(True)))"""


@contextlib.contextmanager
def running_issuer(release):
    programs = Path(machine.cached("cert-manager"))
    if not programs.exists():
        raise Skip("run tests/kube/build cert-manager")
    release.kubectl("apply", "--server-side", "-f", str(programs / "crds.yaml"))
    release.kubectl("wait", "--for=condition=Established", "crd", "--all")
    with tempfile.TemporaryDirectory() as folder:
        pki.authority(folder)
        release.kubectl("create", "secret", "tls", "authority", f"--cert={folder}/ca.crt", f"--key={folder}/ca.key")
    release.apply({"apiVersion": "cert-manager.io/v1", "kind": "Issuer", "metadata": {"name": "db-issuer"},
                   "spec": {"ca": {"secretName": "authority"}}})
    with subprocess.Popen([programs / "cert-manager"], env={"KUBECONFIG": release.kubeconfig}) as process:
        try:
            yield
        finally:
            process.kill()


def renew(release, name):
    """As "cmctl renew" does."""
    before = release.secret(name, "tls.key")
    condition = {"type": "Issuing", "status": "True", "reason": "ManuallyTriggered"}
    release.kubectl("patch", "certificate", name, "--subresource=status", "--type=json", "-p",
                    json.dumps([{"op": "add", "path": "/status/conditions/-", "value": condition}]))
    wait_for(f"a new key in {name}", lambda: release.secret(name, "tls.key") != before, 60, 1)


@case("cert-manager", own=True)
def cert_manager(context):
    """A renewal under load reaches PostgreSQL and the REST API without a failed transaction; a failover follows."""
    release = context.release
    context.tear_down()
    release.make_namespace()
    release.values = {"tls.mode": "given"}
    recipe = re.search(r"(?ms)^#+ cert-manager\n.*?^```sh\n(.*?)^```", text_of("docs/configure/tls.md"))[1]
    path = os.pathsep.join([machine.cached("kubernetes"), machine.cached("helm"), os.environ["PATH"]])
    with running_issuer(release):
        run("env", "-C", str(ROOT), f"PATH={path}", f"KUBECONFIG={release.kubeconfig}",
            "sh", "-ec", recipe.replace("shop", release.namespace), timeout=240)
        release.wait_healthy(240)
        context.begin_watch()
        writer, pods = context.load(), release.uids()
        began = writer.now()
        renew(release, "db-server")
        renew(release, "db-client")
    release.kubectl("annotate", "pods", "--all", "refresh=1")  # spares the kubelet's minute
    renewed = release.secret("db-server", "tls.crt")
    for address in [(pod["status"]["podIP"], port) for pod in release.pods("data") for port in ("5432", "8008")]:
        wait_for(f"the new certificate at {address}",
                 lambda a=address: renewed.strip() == writer.exec("python3", "-c", SERVED, *a), 240, 3)
    failed = [line for line in writer.lines() if line[0] == "E" and float(line[1]) > began]
    assert not failed and release.uids() == pods, failed[:3]
    fail_over(release, writer)
    words = context.settle(began)
    context.tear_down()
    return words
