"""Who may use the protected routes of port 8008, and how the password travels."""
import base64
import contextlib
import hmac
import json
import os
import signal
import subprocess

from lab.cluster import wait_for
from lab.docker import docker, pid_of
from lab.pooler import PASSWORD as POOLER_PASSWORD
from lab.pooler import Clients, accept_poolers, create_app, new_pooler
from lab.tls import FILES, POOLER_TLS, put_files
from scenarios.certificates import Authority, use_tls_in_test, wait_ready
from scenarios.etcd import up_external, wait_failsafe
from scenarios.members import other_than, restart_sidecar, scratch, wait_renewals

from . import case, now, unharmed

LOGIN = "admin:demo-rest"
SECRETS = (base64.b64encode(LOGIN.encode()),
           hmac.digest(POOLER_PASSWORD.encode(), b"pgvigil pooler registration", "sha256").hex().encode())
PROTECTED = (("GET", "/config"), ("PATCH", "/config"), ("PUT", "/config"), ("POST", "/switchover"),
             ("POST", "/failover"), ("POST", "/restart"), ("POST", "/reinitialize"), ("POST", "/reload"),
             ("POST", "/failsafe"), ("GET", "/pgvigil/views"), ("POST", "/pgvigil/accept"))
OPEN = ("/liveness", "/readiness", "/patroni", "/metrics", "/cluster", "/ui")


def status_from(node, url, *options):
    return int(node.exec("curl", "-so", "/dev/null", "-w", "%{http_code}", *options, url))


def assert_only_reads(cluster, words):
    """From the test's address, which is no member's, by plain HTTP and with the password."""
    for node in cluster.nodes:
        for method, path in PROTECTED:
            status, text = node.rest(path, method, None if method == "GET" else {"ttl": 77})
            assert status == 403, (node, method, path, status)
            assert words in text
        assert [node.rest(path)[0] for path in OPEN] == [200] * len(OPEN)


def without_password(_, config):
    del config["restapi"]["authentication"]


@case("rest-members-only")
def members_only(context):
    """Without a REST password, a stranger only reads the status. Each member, the witness too, controls the cluster."""
    cluster = context.up(data=3, edit=without_password)
    context.load()
    assert_only_reads(cluster, "restapi.authentication")
    for node in cluster.nodes:
        assert [status_from(node, f"http://{other.ip}:8008/config") for other in cluster.data] == [200] * 3
    primary = cluster.wait_leader()
    cluster.witness.ctl("switchover", "--force", "--candidate", cluster.sync_standbys()[0])
    cluster.wait_leader(other_than=primary)

    config = cluster.config_of(primary)
    config["restapi"]["allowlist"] = [f"{cluster.subnet}.0/24"]
    primary.configure(config)
    primary.ctl("reload", "demo", primary.name, "--force")
    wait_for("the remedy to work", lambda: primary.rest("/config")[0] == 200, 20)
    context.settle()


@case("rest-members-only-failsafe")
def members_only_failsafe(context):
    """Without a REST password, a standby whose sidecar restarts while etcd is away still admits the primary (L6)."""
    cluster, etcd = up_external(context, ttl=10)
    for node in cluster.data:
        config = cluster.config_of(node)
        without_password(node, config)
        config["restapi"]["connect_address"] = f"{node.container}:8008"  # a name, which has to be resolved
        node.configure(config)
        restart_sidecar(node)
        cluster.wait_sync()
    primary = cluster.wait_leader()
    standby = other_than(cluster, primary)
    wanted = {node.name: f"http://{node.container}:8008/patroni" for node in cluster.data}
    wait_for("/failsafe names all", lambda: json.loads(cluster.key("failsafe") or "{}") == wanted, 30, 0.2)
    wait_renewals(primary, 2)
    writer, postmaster, began = context.load(), primary.postmaster(), now()
    docker("kill", "--signal=STOP", etcd.container)
    wait_for("failsafe mode", lambda: primary.metric("patroni_failsafe_mode_is_active") == 1, 20, 0.2)
    wait_for("the return of the short lease (N3)", lambda: primary.metric("pgvigil_short_lease_seconds") == 0, 20, 0.2)
    restart_sidecar(standby)
    writer.wait_writes(40, after=now() + cluster.ttl)
    assert standby.metric("patroni_failsafe_mode_is_active") == 1
    assert standby.rest("/failsafe", "POST", {"name": primary.name})[0] == 403
    docker("kill", "--signal=CONT", etcd.container)
    words = unharmed(writer, primary, postmaster, began, now() - 0.5)
    context.settle()
    return words


@contextlib.contextmanager
def captured(context, nodes):
    """Yields a function that returns all bytes that these nodes have exchanged on port 8008."""
    folder = scratch(context)
    with contextlib.ExitStack() as stack:
        for node in nodes:
            process = stack.enter_context(subprocess.Popen(
                ["nsenter", "-t", str(pid_of(node.container)), "-n", "tcpdump", "-i", "eth0", "-U", "--immediate-mode",
                 "-Z", "root", "-w", folder / node.name, "port 8008"], stderr=subprocess.PIPE))
            stack.callback(process.terminate)
            assert b"listening" in process.stderr.readline()
        yield lambda: b"".join(file.read_bytes() for file in folder.iterdir())


def up_with_https(context, authority, *edits):
    def edit(node, config):
        config["pgvigil"]["tls"] = {"mode": "require", "restapi": True, **FILES}
        for each in (accept_poolers, *edits):
            each(node, config)
    cluster = context.make(edit=edit, dcs={"failsafe_mode": True})
    use_tls_in_test(cluster)
    for node in cluster.nodes:
        put_files(node.container, authority.issue(f"IP:{node.ip}"))
    cluster.start()
    create_app(wait_ready(cluster))
    return cluster


def start_pooler(context, authority, **rest):
    pooler = new_pooler(context.cluster)
    pooler.create()
    put_files(pooler.container, authority.issue(f"IP:{pooler.ip}"))
    pooler.configure({**pooler.default_config(), "rest": rest, "pgbouncer": {"settings": POOLER_TLS}})
    pooler.start()
    context.others.append(pooler)
    return pooler


@case("rest-https")
def https(context):
    """A new cluster with TLS refuses plain HTTP, and no program sends a credential in clear, also in a failover."""
    authority = Authority(context)
    cluster = up_with_https(context, authority)
    context.load()
    primary = cluster.wait_leader()
    standby = other_than(cluster, primary)
    wait_failsafe(cluster)  # with http in every api_url
    assert_only_reads(cluster, "https://")
    assert status_from(primary, "http://127.0.0.1:8008/config", "-u", LOGIN) == 200
    by_https = (standby, f"https://{primary.ip}:8008/config", "--cacert", FILES["ca"])
    assert [status_from(*by_https, "-u", login) for login in (LOGIN, "admin:wrong")] == [200, 401]
    assert "require_https" not in standby.ctl("doctor", ok=None)

    # The programs must also choose HTTPS where nothing would refuse plain HTTP.
    standby.ctl("edit-config", "-s", "require_https=false", "--force")
    wait_for("plain HTTP", lambda: all(node.rest("/config")[0] == 200 for node in cluster.nodes), 20)
    with captured(context, cluster.nodes) as traffic:
        pooler = start_pooler(context, authority, cacert=FILES["ca"])
        pooler.wait_ready()
        with Clients(pooler) as clients:
            cluster.witness.ctl("switchover", "--force", "--candidate", standby.name)
            cluster.wait_sync(standby=primary)
            clients.wait_writes()
        assert not clients.errors
        os.kill(standby.postmaster(), signal.SIGKILL)
        cluster.wait_leader(other_than=standby)
        cluster.wait_sync(standby=standby)
        assert "ttl" in standby.ctl("-d", f"http://{primary.ip}:8008", "show-config")
        assert "ttl" in standby.ctl("get", "/config")
        assert standby.ctl("get", "/patroni", "patroni.name") == f'"{standby.name}"'
        advice = standby.ctl("doctor", ok=None)
        assert b"GET /patroni" in traffic()
        assert not [secret for secret in SECRETS if secret in traffic()]
        primary.rest("/config")
        wait_for("the capture to show a password in clear", lambda: SECRETS[0] in traffic(), 10)
    assert '"pgvigilctl edit-config -s require_https=true"' in advice
    standby.ctl("edit-config", "-s", "require_https=true", answers="y\n")
    wait_for("the refusal", lambda: all(node.rest("/config")[0] == 403 for node in cluster.nodes), 20)
    context.settle()


@case("rest-https-without-password")
def https_without_password(context):
    """The members control a cluster that requires HTTPS and has no REST password."""
    cluster = up_with_https(context, Authority(context), without_password)
    context.load()
    primary = cluster.wait_leader()
    assert status_from(cluster.witness, f"http://{primary.ip}:8008/config") == 403
    cluster.witness.ctl("switchover", "--force", "--candidate", other_than(cluster, primary).name)
    cluster.wait_leader(other_than=primary)
    context.settle()


@case("rest-https-pooler-without-ca")
def pooler_without_ca(context):
    """A pooler that cannot verify the members keeps its credential. The remedy that it names needs no restart."""
    authority = Authority(context)
    cluster = up_with_https(context, authority)
    context.load()
    with captured(context, cluster.data) as traffic:
        pooler = start_pooler(context, authority, cacert=FILES["cert"])
        wait_for("the remedy", lambda: "set rest.cacert" in pooler.logs(), 20)
        pooler.configure({**pooler.default_config(), "rest": {"cacert": FILES["ca"]},
                          "pgbouncer": {"settings": POOLER_TLS}})
        docker("kill", "--signal=HUP", pooler.container)
        pooler.wait_ready()
        assert SECRETS[1] not in traffic() and b"/pgvigil/pooler" not in traffic()
    context.settle()


@case("rest-https-pooler-plain-member")
def pooler_with_plain_member(context):
    """A pooler with a CA neither gives its credential to a member without HTTPS, nor follows it."""
    cluster = context.up(edit=accept_poolers)
    context.load()
    with captured(context, cluster.data) as traffic:
        pooler = start_pooler(context, Authority(context), cacert=FILES["ca"])
        wait_for("a failed poll of each member", lambda: pooler.logs().count("cannot follow") >= len(cluster.data), 20)
        assert pooler.rest("/readiness")[0] != 200
        assert traffic() and SECRETS[1] not in traffic()
    context.settle()
