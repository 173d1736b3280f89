"""The settings that require TLS, also in a cluster from 1.1.0, and the CA in the applications' Secrets."""
import json
import re
import shlex

from kubelab.backups import wait_backup
from kubelab.client import Client
from kubelab.cluster import wait_for
from kubelab.credentials import make_secrets
from kubelab.findings import findings, paste, wait_finding
from kubelab.plugin import output
from kubelab.poolers import wait_poolers
from kubelab.release import Release
from kubelab.tls import DNS_S, requires_client_tls
from kubelab.upgrades import install_release, reinstall
from lab import released
from lab.docker import CommandFailed

from . import DEFAULTS, case

POOLER = {"pooler.enabled": True, "pooler.mode": "transaction"}
ROLES = [{"name": "shop", "login": True}]
SERVICES = ("primary", "replicas", "pooler")


class Application(Client):
    """psql with the login of the Secret db-app."""

    def __init__(self, release):
        super().__init__(release, None, {"idle": ["routes.py"]}, password=False)

    def run(self, script):
        password = self.release.secret("db-app", "password")
        return self.exec("sh", "-e", stdin=f"export PGPASSWORD={shlex.quote(password)}\ncd /tmp\n{script}\n")

    def psql(self, service, sslmode):
        return (f"psql -XAt 'host={self.release.name}-{service} user=app dbname=app connect_timeout=5"
                f" sslmode={sslmode}'")

    def admits_plaintext(self, service):
        """None unless the server has decided."""
        try:
            return self.run(f"{self.psql(service, 'disable')} -c 'select 1'") == "1"
        except CommandFailed as error:
            return False if "no encryption" in error.said or "SSL required" in error.said else None

    def expect(self, plaintext, services=SERVICES):
        for service in services:
            wait_for(f"{service} to {'admit' if plaintext else 'refuse'} plaintext",
                     lambda s=service: self.admits_plaintext(s) is plaintext, DNS_S + 30, 1)
            assert self.run(f"{self.psql(service, 'prefer')} -c 'select 1'") == "1"

    def stay_connected(self, service):
        self.run(f"(sleep 600 | {self.psql(service, 'disable')}) </dev/null >/dev/null 2>&1 &")


def follow_the_notes(release, application):
    notes = [line.strip() for line in release.helm("get", "notes", release.name).splitlines()]
    fetch, connect = (line for line in notes if line.endswith((">ca.crt", 'sslrootcert=ca.crt"')))
    ca = paste(release, fetch.removesuffix(">ca.crt"))
    assert application.run(f"echo '{ca}' >ca.crt\n{connect} -XAtc 'select 1'") == "1"
    assert application.run(f"{connect.replace('-primary', '-pooler')} -XAtc 'select 1'") == "1"
    assert release.secret("db-role-shop", "ca.crt").strip() == ca


def follow_doctor(release, application):
    """In a cluster without the setting."""
    assert "client-without-tls" not in findings(release)
    address = release.pod(application.name)["status"]["podIP"]
    application.stay_connected("primary")
    wait_finding(release, "client-without-tls", f"{release.primary()} without TLS: app at {address}")
    release.sql(f"select pg_terminate_backend(pid) from pg_stat_activity where client_addr = '{address}'")
    application.stay_connected("pooler")
    finding = wait_finding(release, "client-without-tls", "db-pooler-")
    assert f"app at {address}" in finding["message"], finding
    output(release, *finding["remedy"].partition("pgvigilctl ")[2].split())
    application.expect(plaintext=False)


@case("client-tls", own=True, roles=ROLES, backup={"enabled": True, "volume": {"size": "1Gi"}}, **POOLER,
      **{"monitoring.postgres": True})
def new_cluster(context):
    """A new cluster requires TLS, also after an upgrade, a restore or a reinstallation. A restored copy does not."""
    release, primary = context.up()
    context.installed = None
    wait_poolers(release)
    application = Application(release).start()
    assert requires_client_tls(release) is True
    application.expect(plaintext=False)
    follow_the_notes(release, application)
    release.test()
    metrics = f"/api/v1/namespaces/{release.namespace}/pods/{primary}:9187/proxy/metrics"
    wait_for("the exporter", lambda: "\npg_up 1\n" in release.kubectl("get", "--raw", metrics), 120, 2)
    wait_backup(release)

    release.upgrade(**{"postgresql.parameters.work_mem": "7MB"})
    wait_for("the new values", lambda: release.sql("show work_mem") == ["7MB"], 60, 1)
    output(release, "backup")
    output(release, "restore", "--latest", "--force")
    release.wait_healthy(180)
    output(release, "restore", "--finish", "--force")
    application.expect(plaintext=False)

    context.end_watch()
    release.uninstall()
    wait_for("the pods to end", lambda: not release.pods(), 200, 1)
    release.install(**release.values)
    release.wait_healthy(180)
    wait_poolers(release)
    application.expect(plaintext=False)

    for value in (False, True):
        release.upgrade(**{"settings.require_client_tls": value})
        application.expect(plaintext=not value)

    copy = Release(release.kubeconfig, release.namespace, "copy")
    copy.install(singleInstance=True, restore={"enabled": True, "source": {
        "volume": {"existingClaim": "db-backup"}, "path": f"/pgvigil/{release.namespace}/db"}})
    copy.kubectl("rollout", "status", "deployment/copy-ready", "--timeout=240s", timeout=250)
    assert requires_client_tls(copy) is None
    context.tear_down()


@case("client-tls-own-rules", singleInstance=True, **{
    "postgresql.hba": ["host all all all scram-sha-256"], "postgresql.initSQL": "select 1/0;"})
def own_rules(context):
    """A bootstrap that succeeds only in another pod sets the requirement too. The user's own line wins over it."""
    release = context.release
    context.tear_down()
    release.make_namespace()
    release.install(**context.values)
    wait_for("the failure", lambda: release.event("BootstrapFailed"), 180, 2)
    release.upgrade(**{"postgresql.initSQL": "select 1;"})
    release.kubectl("delete", "pod", "db-0", timeout=150)
    release.kubectl("rollout", "status", "deployment/db-ready", "--timeout=240s", timeout=250)
    assert requires_client_tls(release) is True
    application = Application(release).start()
    application.expect(plaintext=True, services=["primary"])
    application.stay_connected("primary")
    wait_finding(release, "client-without-tls", "postgresql.hba")
    release.upgrade(**{"postgresql.hba": ["hostssl all all all scram-sha-256"]})
    application.expect(plaintext=False, services=["primary"])
    context.tear_down()


def follow_advice_on_https(release):
    def advice():
        text = release.in_container(release.primary(), "sidecar", "sh", "-c", "pgvigilctl doctor || true")
        return re.search(r'"pgvigilctl (edit-config [^"]*require_https=true)"', " ".join(text.split()))
    output(release, *wait_for("doctor's advice", advice, 60, 2)[1].split(), "--force")
    wait_https(release, "required")


def wait_https(release, state):
    for pod in ("db-0", "db-1"):
        wait_for(f"HTTPS to be {state}", lambda p=pod: release.rest(p, "/patroni")[1]["pgvigil"]["https"] == state, 30)


@case("client-tls-from-1.1.0", own=True, **POOLER)
def from_1_1_0(context):
    """A cluster from before the requirement admits its clients until doctor's commands are run."""
    release = context.release
    context.tear_down()
    release.make_namespace()
    install_release(context, released.V1_1_0, {**DEFAULTS, "pooler.enabled": True})
    context.begin_watch()
    context.load()
    reinstall(context, {**DEFAULTS, **POOLER})
    wait_poolers(release)
    application = Application(release).start()
    assert requires_client_tls(release) is None
    assert release.secret("db-app", "ca.crt") == release.secret("db-server", "ca.crt")
    assert not release.rest("db-0", "/config", anonymous=True)[0]
    application.expect(plaintext=True)
    follow_doctor(release, application)
    follow_advice_on_https(release)
    context.tear_down()


@case("client-tls-renewed-ca", singleInstance=True, roles=ROLES, **{"tls.mode": "given"})
def renewed_ca(context):
    """The Secrets of the application and of a role follow the members' CA."""
    def prepare(release):
        domain = f"db.{release.namespace}.svc.cluster.local"
        make_secrets(release, {"db-server": [f"DNS:*.{domain}", "DNS:localhost", "IP:127.0.0.1"], "db-client": []})
        make_secrets(release, {"next": []})

    def expect(ca):
        for name in ("db-app", "db-role-shop"):
            wait_for(f"the CA in {name}", lambda n=name: "ca.crt" in release.get("secret", n)["data"]
                     and release.secret(n, "ca.crt") == ca, 40, 1)

    release, _ = context.up(prepare)
    first = release.secret("db-server", "ca.crt")
    expect(first)
    both = first + release.secret("next", "ca.crt")
    for name in ("db-client", "db-server"):
        release.kubectl("patch", "secret", name, "-p", json.dumps({"stringData": {"ca.crt": both}}))
    expect(both)
    context.tear_down()
