"""What users bring themselves: certificates, an etcd."""
import os
import time

import yaml
from kubelab.credentials import make_secrets
from kubelab.failovers import postmaster_killed
from kubelab.cluster import wait_for
from kubelab.release import CHART, is_ready

from . import case


def names(host, release):
    """Every form in which a client in the cluster may name a Service or pod."""
    return [f"DNS:{host}{rest}" for rest in ("", f".{release.namespace}", f".{release.namespace}.svc",
                                             f".{release.namespace}.svc.cluster.local")]


def bring_certificates(release):
    services = [name for host in ("db-primary", "db-replicas", "db", "*.db") for name in names(host, release)]
    make_secrets(release, {"db-server": services + ["DNS:localhost", "IP:127.0.0.1"], "db-client": []})


@case("certificates-given", **{"tls.mode": "given"})
def certificates_given(context):
    """Certificates of the user's own CA: helm test, takeover, rejoin. A change to make does not replace them."""
    release, _ = context.up(bring_certificates)
    release.test()
    assert "@db-replicas." in release.secret("db-app", "read-uri"), "the certificate lacks db-reads"
    result = postmaster_killed(context)
    context.installed = None
    before, began = release.secret("db-server", "tls.crt"), time.time()
    release.upgrade(**{"tls.mode": "make"})
    wait_for("the Event CertificateAuthority", lambda: release.event("CertificateAuthority", began), 120, 2)
    assert release.secret("db-server", "tls.crt") == before
    release.wait_healthy(180)
    return result


ETCD = "outer-etcd"


def bring_etcd(release):
    """One member with TLS and a user who may do what the manual says and no more."""
    make_secrets(release, {ETCD: names(ETCD, release) + ["IP:127.0.0.1"]})
    with open(os.path.join(CHART, "values.yaml"), encoding="utf-8") as source:
        image = yaml.safe_load(source)["etcd"]["image"]
    release.apply(
        {"apiVersion": "v1", "kind": "Service", "metadata": {"name": ETCD},
         "spec": {"selector": {"app": ETCD}, "ports": [{"port": 2379}]}},
        {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": ETCD, "labels": {"app": ETCD}},
         "spec": {
             "automountServiceAccountToken": False,
             "securityContext": {"runAsNonRoot": True, "runAsUser": 999, "fsGroup": 999, "seccompProfile": {"type": "RuntimeDefault"}},
             "containers": [{
                 "name": "etcd", "image": image,
                 "command": ["etcd", "--data-dir=/data/etcd", "--listen-client-urls=https://0.0.0.0:2379",
                             f"--advertise-client-urls=https://{ETCD}:2379", "--cert-file=/tls/tls.crt", "--key-file=/tls/tls.key"],
                 "securityContext": {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}},
                 "readinessProbe": {"tcpSocket": {"port": 2379}, "periodSeconds": 1},
                 "volumeMounts": [{"name": "data", "mountPath": "/data"}, {"name": "tls", "mountPath": "/tls"}]}],
             "volumes": [{"name": "data", "emptyDir": {}}, {"name": "tls", "secret": {"secretName": ETCD, "defaultMode": 0o440}}]}})
    wait_for("the user's etcd", lambda: is_ready(release.get("pod", ETCD)), 60)
    allowed = f"/service/{release.namespace}/{release.name}/"
    for order in ("user add root:outer", "role add pgvigil",
                  f"role grant-permission pgvigil --prefix=true readwrite {allowed}",
                  "user add pgvigil:inner", "user grant-role pgvigil pgvigil", "user grant-role root root", "auth enable"):
        release.kubectl("exec", ETCD, "--", "etcdctl", "--endpoints=https://127.0.0.1:2379", "--cacert=/tls/ca.crt",
                        *order.split(), timeout=30)
    release.kubectl("patch", "secret", ETCD, "-p", '{"stringData": {"username": "pgvigil", "password": "inner"}}')


@case("external-etcd", **{"etcd.external.endpoints": [f"{ETCD}:2379"], "etcd.external.secret": ETCD})
def external_etcd(context):
    """An etcd of the user's own with TLS, user and password: helm test, takeover, no witness."""
    release, _ = context.up(bring_etcd)
    assert not release.pods("witness"), "there is a witness"
    release.test()
    return postmaster_killed(context)
