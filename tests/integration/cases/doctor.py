"""pgvigilctl doctor on healthy and broken clusters."""
import contextlib
import datetime
import http.server
import json
import signal
import socket
import threading
import time

from lab.cluster import wait_for
from lab.docker import run
from lab.neighbor import unverified
from lab.proc import SIDECAR
from lab.tls import CERTS, put_files
from scenarios.archive import archiving, backlog
from scenarios.certificates import Authority
from scenarios.members import roles

from . import case, now, within

CHECKS = ["members", "quorum", "leader", "sync-standby", "lag", "disk", "archive", "backup", "slots",
          "installation", "certificates", "client-tls", "pending-restart", "pause", "alarms"]
EXIT = {"ok": 0, "critical": 1, "warning": 3, "unknown": 4}


class Report:
    def __init__(self, node, *options):
        *body, code = node.exec("sh", "-c", 'pgvigilctl doctor -f json "$@"; echo $?', "sh", *options).splitlines()
        self.body = json.loads("".join(body))
        self.status = self.body["status"]
        self.checks = {check["id"]: check["status"] for check in self.body["checks"]}
        findings = [(check["id"], found) for check in self.body["checks"] for found in check["findings"]]
        self.problems = {(name, f["code"], f["member"]) for name, f in findings if f["status"] != "unknown"}
        assert list(self.checks) == CHECKS
        assert int(code) == EXIT[self.status], self
        assert all(found["message"] and found["remedy"] for _, found in findings), self

    def __repr__(self):
        return json.dumps([check for check in self.body["checks"] if check["findings"]])


def wait_report(node, holds, *options):
    seen = []

    def look():
        seen.append(Report(node, *options))
        return holds(seen[-1])
    try:
        wait_for("the expected report", look, 60, 0.5)
    except Exception as error:
        raise AssertionError(f"{error}; {seen[-1:]}") from error
    return seen[-1]


def wait_problems(node, problems, *options):
    return wait_report(node, lambda report: report.problems == problems, *options)


def wait_healthy(node, *options):
    return wait_report(node, lambda report: report.status == "ok", *options)


@case("doctor-synchronous-commit")
def synchronous_commit(context):
    """A level that defeats synchronous mode is reported, from the settings or from ALTER SYSTEM."""
    cluster = context.up(ttl=5, dcs={"postgresql": {"parameters": {"synchronous_commit": "local",
                                                                 "allow_alter_system": "on"}}})
    context.load()
    primary, standby = roles(cluster)
    wait_problems(primary, {("sync-standby", "commits-not-synchronous", node.name) for node in (primary, standby)})
    primary.ctl("edit-config", "--force", "-p", "synchronous_commit=null")
    wait_healthy(primary)
    primary.sql("alter system set synchronous_commit = off")
    primary.sql("select pg_reload_conf()")
    wait_problems(primary, {("sync-standby", "commits-not-synchronous", primary.name)})
    primary.sql("alter system reset synchronous_commit")
    time.sleep(9)  # two surveys of the files, which must not end the warning
    wait_problems(primary, {("sync-standby", "commits-not-synchronous", primary.name)})
    primary.sql("select pg_reload_conf()")
    wait_healthy(primary)


@case("doctor-degraded", short=True)
def degraded(context):
    """Healthy from every member; then a pending restart, pause, paused replay and a dead standby."""
    cluster = context.up(ttl=5)
    context.load()
    primary, standby = roles(cluster)
    witness = cluster.witness
    by_rest = ("-d", f"http://{witness.ip}:{witness.rest_port}")
    by_etcd = ("-e", f"http://{witness.ip}:{witness.etcd_port}", "--scope", "demo")
    for node, options in ((primary, ()), (standby, ()), (witness, ()), (witness, by_rest), (witness, by_etcd)):
        report = wait_healthy(node, *options)
        assert {name for name, status in report.checks.items() if status != "ok"} == {
            "archive", "backup", "certificates", "client-tls", *(["installation"] if options else [])}
    text = wait_for("exit status 0 with the text format", lambda: witness.ctl("doctor"), 60, 0.5)
    assert all(name in text for name in CHECKS), text
    for options in ("--wait", "--timeout 0", "--timeout soon", "n1"):
        assert witness.exec("sh", "-c", f"pgvigilctl doctor {options} >/dev/null 2>&1; echo $?") == "2", options
    report = Report(witness, "-e", f"http://{witness.ip}:{witness.etcd_port}", "--scope", "misspelt")
    assert report.problems >= {("members", "no-members", None)} and "ok" not in report.checks.values(), report

    primary.ctl("edit-config", "--force", "-p", "max_connections=70")
    primary.ctl("pause", "--wait")
    standby.sql("select pg_wal_replay_pause()")
    wait_report(witness, lambda r: r.problems >= {("pause", "paused", None), ("lag", "replay-paused", standby.name)})
    standby.sql("select pg_wal_replay_resume()")
    primary.ctl("resume", "--wait")
    wait_problems(witness, {("pending-restart", "restart-required", node.name) for node in cluster.data})
    primary.ctl("edit-config", "--force", "-p", "max_connections=60")
    wait_healthy(witness)

    standby.kill()
    wait_for("the standby's key to expire", lambda: cluster.key(f"members/{standby}") is None, 30, 0.3)
    down = {("members", "unreachable", standby.name), ("sync-standby", "no-sync-standby", None),
            ("lag", "not-streaming", standby.name)}
    report = wait_problems(witness, down | {("quorum", "etcd-member-down", standby.name)})
    assert report.status == "warning"
    assert {report.checks[name] for name in ("disk", "slots", "pending-restart", "alarms")} == {"unknown"}
    assert wait_problems(witness, down, *by_rest).checks["quorum"] == "unknown"
    standby.start()
    wait_healthy(witness)
    context.settle()


@contextlib.contextmanager
def reporting_etcd(node, reachable):
    """The URL of a relay to the node's REST API, whose statuses report these values in turn for etcd."""
    class Relay(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            body = node.rest(self.path)[1]
            if "details" in body:
                body["details"]["etcd"]["reachable"] = reachable.pop(0)
            self.send_response(200)
            self.end_headers()
            self.wfile.write(json.dumps(body).encode())

        def log_message(self, *_):
            pass

    with socket.create_connection((node.ip, node.rest_port)) as probe:
        host = probe.getsockname()[0]
    with http.server.ThreadingHTTPServer((host, 0), Relay) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://{host}:{server.server_port}"
        finally:
            server.shutdown()


@case("doctor-no-quorum")
def no_quorum(context):
    """A member that misses etcd for a moment is no problem. With two of three members frozen, doctor names the cause
    in bounded time and calls nothing else healthy."""
    cluster = context.up(ttl=5)
    context.load()
    primary, standby = roles(cluster)
    wait_healthy(standby)
    for lasts in (False, True):
        with reporting_etcd(cluster.witness, [False, not lasts]) as url:
            report = Report(standby, "-d", url)
        assert (("quorum", "etcd-unreachable", cluster.witness.name) in report.problems) == lasts, report
    frozen = (primary, cluster.witness)
    for node in frozen:
        assert node.signal(SIDECAR + r"|^\S*etcd ", signal.SIGSTOP) == 2
    lost = {("quorum", "no-quorum", None), *(("members", "unreachable", node.name) for node in frozen)}
    for options in ((), ("-d", f"http://{standby.ip}:{standby.rest_port}"),
                    ("-e", f"http://{standby.ip}:{standby.etcd_port}", "--scope", "demo")):
        report = wait_report(standby, lambda r: r.problems >= lost | {("leader", "no-primary", None)}, *options)
        assert report.status == "critical"
        assert {name for name, status in report.checks.items() if status in ("ok", "skipped")} <= {"pause"}, report
    began = now()
    Report(standby)
    took = now() - began
    report = Report(standby, "-d", f"http://{primary.ip}:{primary.rest_port}", "--timeout", "1")
    assert report.status == "critical" and not {"ok", "skipped"} & set(report.checks.values()), report
    for node in frozen:
        node.signal(SIDECAR + r"|^\S*etcd ", signal.SIGCONT)
    wait_healthy(standby)
    context.settle()
    return within("doctor", took, 9)


@case("doctor-archive")
def failing_archive(context):
    """A failing archive_command is reported under "archive" until it works again."""
    cluster, primary, _ = archiving(context)
    assert wait_healthy(cluster.witness).checks["archive"] == "ok"
    backlog(context, primary)
    wait_problems(cluster.witness, {("archive", "archive-failing", primary.name)})
    cluster.witness.exec("rm", "/shared/down")
    primary.sql("select pg_switch_wal()")
    assert wait_healthy(cluster.witness).checks["archive"] == "ok"
    context.settle()


def issue(authority, node, name, days_left):
    """A certificate with a lifetime of a year, as files for put_files."""
    end = datetime.datetime.now(datetime.UTC) + datetime.timedelta(days=days_left)
    cert, key = authority.folder / f"{name}.pem", authority.folder / f"{name}.key"
    run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
        "-not_before", f"{end - datetime.timedelta(days=365):%Y%m%d%H%M%SZ}", "-not_after", f"{end:%Y%m%d%H%M%SZ}",
        "-subj", "/CN=member", "-keyout", str(key), "-out", str(cert), "-CA", str(authority.ca),
        "-CAkey", f"{authority.folder}/ca.key", "-addext", f"subjectAltName=IP:{node.ip},IP:127.0.0.1",
        "-addext", "basicConstraints=CA:FALSE")
    return {cert.name: cert.read_bytes(), key.name: key.read_bytes()}


@case("doctor-certificates")
def certificates(context):
    """The certificates that REST, etcd and PostgreSQL present on other members: valid, expiring and expired."""
    def edit(node, config):
        config["restapi"].update(certfile=f"{CERTS}/rest.pem", keyfile=f"{CERTS}/rest.key", cafile=f"{CERTS}/ca.pem")
        etcd = config["pgvigil"]["etcd"]
        etcd.update(cert=f"{CERTS}/etcd.pem", key=f"{CERTS}/etcd.key", ca=f"{CERTS}/ca.pem")
        for member in etcd["members"]:
            member.update({key: url.replace("http:", "https:") for key, url in member.items()})
        if not node.witness:
            config["postgresql"]["parameters"].update(ssl="on", ssl_cert_file=f"{CERTS}/pg.pem",
                                                      ssl_key_file=f"{CERTS}/pg.key")

    def renew(node, name, days_left):
        put_files(node.container, issue(authority, node, name, days_left))
        node.signal(SIDECAR, signal.SIGHUP)

    cluster = context.make(edit=edit)
    authority = Authority(context)
    for node in cluster.nodes:
        put_files(node.container, {"ca.pem": authority.ca.read_bytes()})
        for name in ("rest", "etcd", "pg"):
            put_files(node.container, issue(authority, node, name, 300))
        node.rest_tls = unverified()
    witness = cluster.witness
    cluster.etcd = lambda *argv: witness.exec(
        "etcdctl", f"--endpoints=https://{witness.ip}:{witness.etcd_port}", f"--cacert={CERTS}/ca.pem",
        f"--cert={CERTS}/etcd.pem", f"--key={CERTS}/etcd.key", *argv)
    cluster.start()
    cluster.wait_healthy()
    context.load()
    primary, standby = roles(cluster)
    assert wait_healthy(primary).checks["certificates"] == "ok"
    assert all("status" in member for member in witness.rest("/pgvigil/overview")[1]["members"])

    for node, name in ((witness, "rest"), (witness, "etcd"), (standby, "pg")):
        renew(node, name, 10)
        assert wait_problems(primary, {("certificates", "certificate-expiring", node.name)}).status == "warning"
        wait_for("the alarm", lambda n=node, f=name: f"/{f}.pem" in n.alarms()["certificate-expiring"], 10)
        renew(node, name, 300)
        wait_healthy(primary)
    renew(witness, "rest", -1)
    expired = {("certificates", "certificate-expired", witness.name), ("members", "unreachable", witness.name)}
    assert wait_problems(primary, expired).status == "critical"
    context.settle()
