"""TLS by default, turning it on in a released cluster, and changes that the controller refuses."""

import time

import yaml

from kubelab import images
from kubelab.cluster import wait_for
from kubelab.release import CHART
from lab import released
from lab.docker import CommandFailed

from . import DEFAULTS, case

ROLLOUT_S = 400
DNS_S = 45  # the address of a replaced pod or Service stays cached for 30 s


def can_write(release, host, scheme, *options):
    """etcdctl without a client certificate, in the witness's pod."""
    witness = release.pods("witness")[0]["metadata"]["name"]
    endpoint = f"--endpoints={scheme}://{host}.{release.name}.{release.namespace}.svc:2379"
    try:
        release.in_container(witness, "etcd", "etcdctl", endpoint, "--command-timeout=2s", *options, "put", "/x", "1")
    except CommandFailed:
        return False
    return True


def can_log_in(release, pod, options):
    password = release.secret(f"{release.name}-app", "password")
    conninfo = f"host={release.name}-primary user=app dbname=app password={password} {options}"
    try:
        return release.in_container(pod, "postgres", "psql", conninfo, "-XAtc", "select 1") == "1"
    except CommandFailed:
        return False


def alarms(release, pod):
    fine, status = release.rest(pod, "/patroni")
    return [alarm["code"] for alarm in status["pgvigil"].get("alarms", [])] if fine else None


def assert_secure(release):
    primary = release.wait_healthy(180)
    standby = release.sync_standby()
    files = "/etc/pgvigil/tls"
    trust = f"--cacert={files}/ca.crt"
    identity = (f"--cert={files}/tls.crt", f"--key={files}/tls.key")
    wait_for("a write with a certificate", lambda: can_write(release, primary, "https", trust, *identity), DNS_S, 1)
    assert not can_write(release, primary, "https", trust), "etcd needs no client certificate"
    for host in (primary, standby, f"{release.name}-witness"):
        assert not can_write(release, host, "http"), f"{host} accepts plaintext"
    assert "sslmode='verify-full'" in release.sql("show primary_conninfo", standby)[0]
    assert release.sql("select distinct ssl from pg_stat_ssl join pg_stat_replication using (pid)") == ["t"]
    assert release.sql("select type from pg_hba_file_rules where 'replication' = any (database)") == ["hostssl"]
    verified = f"sslmode=verify-full sslrootcert={files}/ca.crt"
    wait_for("a verified login", lambda: can_log_in(release, standby, verified), DNS_S, 1)
    https = release.values.get("tls.mode") == "make"
    assert can_log_in(release, standby, "sslmode=disable") != https
    assert alarms(release, primary) == []
    if https:
        url = f"/api/v1/namespaces/{release.namespace}/pods/{primary}:8008/proxy/liveness"
        wait_for("port 8008 to refuse plaintext", lambda: not succeeds(release, "get", "--raw", url), 20, 1)


def succeeds(release, *argv):
    try:
        release.kubectl(*argv, timeout=30)
    except CommandFailed:
        return False
    return True


def wait_rollout(release):
    revision = release.get("statefulset", release.name)["metadata"]["annotations"]["pgvigil/revision"]
    command = ("exec", f"{release.name}-0", "-c", "sidecar", "--", "pgvigilctl", "rollout", revision)
    wait_for("the rollout", lambda: succeeds(release, *command), ROLLOUT_S, 3)


def sync(release, chart, **values):
    """As Argo CD does it: no lookup, and Release.IsInstall."""
    words = [word for key, value in values.items() for word in ("--set", f"{key}={value}")]
    text = release.helm("template", release.name, chart, "--no-hooks", *words)
    release.apply(*filter(None, yaml.safe_load_all(text)))
    release.values = values


def expect_refusal(context, mode):
    """No data pod is replaced and writes go on until helm rollback."""
    release, writer = context.release, context.writer

    def data_pods():
        return {pod["metadata"]["uid"] for pod in release.pods("data")}

    before, values, began = data_pods(), dict(release.values), time.time()
    release.upgrade(**{"tls.mode": mode})
    release.values = values
    wait_for("the Event TlsRefused", lambda: release.event("TlsRefused", began), 120, 1)
    writer.wait_writes(30, after=writer.now())
    assert release.labelled() == [release.primary()]
    release.helm("rollback", release.name)
    wait_rollout(release)
    release.wait_healthy(180)
    assert data_pods() == before


@case("tls-ca-lost")
def ca_lost(context):
    """Deleting the CA's Secret raises a warning; the CA is restored and the certificates stay."""
    release, _ = context.up()
    context.installed = None
    before, began = release.secret(f"{release.name}-server", "tls.crt"), time.time()
    release.kubectl("delete", "secret", f"{release.name}-ca")
    wait_for("the Event SecretRecreated", lambda: release.event("SecretRecreated", began), 120, 2)
    assert release.secret(f"{release.name}-server", "tls.crt") == before
    assert_secure(release)


@case("tls-changes")
def changes(context):
    """On a default installation tls.mode=off is refused and rolled back; make moves port 8008 to HTTPS."""
    release, _ = context.up()
    began = context.load().now()
    expect_refusal(context, "off")
    context.installed = None
    release.upgrade(**{"tls.mode": "make"})
    wait_rollout(release)
    assert_secure(release)
    return context.settle(began, moves=1)


@case("tls-upgrade", own=True)
def upgrade(context):
    """A released plaintext cluster upgrades without lookup, stays as it is and warns; require turns TLS on."""
    release = context.release
    context.tear_down()
    release.make_namespace()
    sync(release, str(released.tree() / "charts/pgvigil"), **DEFAULTS, **images.load_release(released.V0_1_0))
    release.wait_healthy(180)
    context.begin_watch()
    began = context.load().now()
    sync(release, CHART, **DEFAULTS)
    wait_rollout(release)
    primary = release.wait_healthy(180)
    assert can_write(release, primary, "http")
    assert release.sql("show ssl") == ["off"]
    assert alarms(release, primary) == ["plaintext"]
    wait_for("the Event Plaintext", lambda: release.event("Plaintext"), 30, 1)

    sync(release, CHART, **DEFAULTS, **{"tls.mode": "require"})
    wait_rollout(release)
    assert_secure(release)
    return context.settle(began, moves=2)


@case("tls-upgrade-make", own=True)
def upgrade_to_make(context):
    """Straight from the released plaintext cluster: given without Secrets is refused, and make turns TLS on."""
    release = context.release
    context.tear_down()
    release.make_namespace()
    release.install(str(released.tree() / "charts/pgvigil"), **DEFAULTS, **images.load_release(released.V0_1_0))
    release.wait_healthy(180)
    release.values = dict(DEFAULTS)
    context.begin_watch()
    began = context.load().now()
    expect_refusal(context, "given")
    release.upgrade(**{"tls.mode": "make"})
    wait_rollout(release)
    assert_secure(release)
    return context.settle(began, moves=1)
