"""Checks that a release uses TLS, and waits for the rollout that enables it."""
import yaml

from kubelab.cluster import wait_for
from lab.docker import CommandFailed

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


def requires_client_tls(release):
    """The dynamic setting; None if it is not set."""
    settings = release.in_container(release.wait_primary(), "sidecar", "pgvigilctl", "show-config")
    return yaml.safe_load(settings).get("require_client_tls")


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
    assert can_log_in(release, standby, "sslmode=disable") != (https or requires_client_tls(release))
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
