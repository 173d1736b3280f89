"""Deleted Secrets, values that change the certificates, and Secrets of other applications."""
import ssl

from kubelab.cluster import wait_for
from kubelab.credentials import make_secrets
from kubelab.rollouts import install, wait_event

from . import DEFAULTS, case

TLS = ("db-ca", "db-server", "db-client")


@case("tls-secrets-deleted", own=True)
def tls_secrets_deleted(context):
    """The controller restores the CA. Without a copy it publishes nothing, and the Event's remedy works."""
    operations, release = install(context)
    trusted = release.secret("db-server", "ca.crt")
    release.kubectl("delete", "secret", *TLS)
    wait_event(release, "SecretRecreated", "db-client")
    assert release.secret("db-server", "ca.crt") == trusted
    operations.delete(release.primary())
    words = operations.check(handovers=1)

    release.kubectl("scale", "deploy/db-controller", "--replicas=0")
    wait_for("the controllers to stop", lambda: not release.pods("controller"), 60, 1)
    release.kubectl("delete", "secret", *TLS)
    release.kubectl("scale", "deploy/db-controller", "--replicas=2")
    wait_event(release, "CertificateAuthority", "all pods at once")
    assert not release.kubectl("get", "secret", "db-server", "--ignore-not-found")
    operations.wait_writes()
    release.kubectl("delete", "pods", "-l", "app.kubernetes.io/instance=db", "--wait=false")
    operations.check(handovers=2, outage=True)
    assert release.secret("db-server", "ca.crt") != trusted
    return words


@case("cluster-domain-mistyped", own=True)
def cluster_domain_mistyped(context):
    """The new server certificate keeps the names that the running members use."""
    operations, release = install(context)
    witness = operations.witness()

    def certificate():
        return ssl.PEM_cert_to_DER_cert(release.secret("db-server", "tls.crt"))
    operations.upgrade(clusterDomain="mistyped.local")
    wait_for("a new certificate", lambda: b"mistyped.local" in certificate(), 120, 2)
    assert f"*.db.{release.namespace}.svc.cluster.local".encode() in certificate()
    wait_for("the rollout to reach the witness", lambda: witness not in operations.members(), 180, 2)
    operations.roll_back()
    return operations.check(handovers=0)


@case("foreign-secrets")
def foreign_secrets(context):
    """Another application's Secrets of the same names stay as they are. Without them, the release starts."""
    release = context.release
    context.tear_down()
    release.make_namespace()
    make_secrets(release, {"db-server": ["DNS:shop.example"]})
    for name in ("db-credentials", "db-app"):
        release.kubectl("create", "secret", "generic", name, "--from-literal=username=a", "--from-literal=password=b")
    names = ("db-server", "db-credentials", "db-app")
    before = release.get("secret", *names)
    release.install(**DEFAULTS, **{"tls.mode": "make"})
    for name in names:
        wait_event(release, "SecretInvalid", f"{name} was not generated")
    assert release.get("secret", *names) == before
    release.kubectl("delete", "secret", *names)
    release.kubectl("delete", "pods", "-l", "pgvigil/member", "--wait=false")
    release.wait_healthy(300)
