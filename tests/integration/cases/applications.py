"""Real applications with the recipes of docs/configure/pooler.md, a declared role and verified TLS."""
import contextlib
import os
import signal
from pathlib import Path
from types import SimpleNamespace

from lab import engine_api
from lab.applications import Miniflux, Redmine, User, Wagtail
from lab.cluster import wait_for
from lab.docker import docker, host_path
from lab.pooler import accept_poolers, new_pooler
from lab.tls import FILES, POOLER_TLS, put_files
from scenarios import in_place, roles
from scenarios.certificates import Authority
from scenarios.pooler import rejoined, switch_over

from . import case, now

NEEDS = "applications-image"
HAPROXY = Path(__file__).parents[3] / "deploy/haproxy/haproxy.cfg"
TLS = "sslmode=verify-full&sslrootcert=/ca.crt"


def use_tls(node, config):
    config["bootstrap"].pop("initdb_extra", None)  # lib/pq refuses the few SCRAM iterations of other cases
    if not node.witness:
        config["postgresql"]["parameters"].update(ssl="on", ssl_cert_file=FILES["cert"], ssl_key_file=FILES["key"])


def set_up(context, authority):
    """Returns the direct URI, through HAProxy on the witness, and the pooler's."""
    cluster = in_place.make(context, accept_poolers, roles.use_file, use_tls)
    pooler, proxy = new_pooler(cluster), cluster.witness
    pooler.create()
    context.others.append(pooler)
    pooler.configure({**pooler.default_config(), "pgbouncer": {"settings": POOLER_TLS}})
    for node in (*cluster.data, pooler):
        put_files(node.container, authority.issue(f"IP:{node.ip},IP:{proxy.ip}"))
    primary = in_place.start(context)
    roles.write(cluster, roles.FILE, "{roles: [{name: app, password: trial}], databases: [{name: app, owner: app}]}")
    wait_for("the database", lambda: roles.query(primary, "select 1", "app", "trial", "app"), 60, 0.5)
    pooler.start()
    pooler.wait_ready()
    proxy.exec("sh", "-c", "cat >/tmp/haproxy.cfg && haproxy -D -f /tmp/haproxy.cfg",
               stdin=HAPROXY.read_text().replace("10.0.0", cluster.subnet), user="root")
    uris = [f"postgresql://app:trial@{address}/app?{TLS}" for address in (f"{proxy.ip}:5000", f"{pooler.ip}:6432")]
    wait_for("HAProxy to drop the standby", lambda: all(
        proxy.exec("psql", uris[0].partition("?")[0], "-Atc", "show in_hot_standby") == "off" for _ in range(2)), 30)
    return uris


def live_through(context, kind):
    authority = Authority(context)
    direct_uri, pooled_uri = set_up(context, authority)
    cluster = context.cluster

    def run(uri, command, *options):
        return docker("run", *options, f"--network=container:{cluster.witness.container}", f"--env=DATABASE_URL={uri}",
                      f"--label=pgvigil={cluster.name}", f"--volume={host_path(authority.ca)}:/ca.crt:ro",
                      kind.image, "sh", "-c", command, timeout=600)

    def serve(uri, port, users):
        container = run(uri, f"exec {kind.serve}", "--detach", f"--env=PORT={port}")
        context.others.append(SimpleNamespace(name=f"application-{port}", logs=lambda: engine_api.logs(container)))
        return [stack.enter_context(User(kind(f"{cluster.witness.ip}:{port}"))) for _ in range(users)]

    def confirmed():
        for user in users:
            user.wait_writes()
        return [write for user in users for write in list(user.writes)]

    def missing(writes):
        stored = {name for name, in cluster.wait_leader().sql(kind.stored, dbname="app")}
        return [write for write in writes if write.name not in stored]

    run(direct_uri, kind.install, "--rm")
    with contextlib.ExitStack() as stack:
        direct, *pooled = users = serve(direct_uri, 8001, 1) + serve(pooled_uri, 8002, 2)
        assert not missing(confirmed()) and not direct.failures, direct.failures
        primary = switch_over(cluster)
        assert not missing(confirmed())
        assert not [failure for user in pooled for failure in user.failures]

        os.kill(primary.postmaster(), signal.SIGKILL)
        rejoined(cluster, primary)
        confirmed()
        moment = in_place.step(context, "a")
        before = confirmed()
        assert not missing(before)

        in_place.restore(cluster.witness, "--time", moment.text)
        restored = now()
        in_place.check_restored(context, moment, "a")
        kept = [write for write in confirmed() if write.confirmed < moment.before or write.sent > restored]
        undone = [write for write in before if write.sent > moment.after]
        assert not missing(kept) and undone and missing(undone) == undone
    context.settle()
    return (f"{len(kept)} writes kept, {len(undone)} undone by the restore; "
            f"failed requests: {len(direct.failures)} direct, {sum(len(user.failures) for user in pooled)} pooled")


@case("application-wagtail")
def wagtail(context):
    """Django on psycopg keeps every confirmed write through a switchover, a crash and a restore, on both routes."""
    return live_through(context, Wagtail)


@case("application-redmine")
def redmine(context):
    """The same with Rails."""
    return live_through(context, Redmine)


@case("application-miniflux")
def miniflux(context):
    """The same with Go's lib/pq."""
    return live_through(context, Miniflux)
