"""The connection pooler."""
import base64
import itertools
import time

import pytest

from kubelab import images
from kubelab.cluster import wait_for
from kubelab.dns import put_dns_on
from kubelab.poolers import (
    POOLER,
    Pgbench,
    PooledWriter,
    move_poolers_off_data_nodes,
    postgres_image,
    switch_over,
    wait_poolers,
)
from kubelab.release import CHART, KILL_POSTMASTER, container_status
from kubelab.tls import wait_rollout
from lab.docker import CommandFailed, docker, run
from suite.speed import within

from . import case


def delete_primary(release):
    old = release.wait_healthy()
    release.kubectl("delete", "pod", old, timeout=150)
    release.wait_primary(other_than=old)


def drain_primary(release):
    old = release.wait_healthy()
    node = release.node_of(old)
    try:
        release.kubectl("drain", node, "--delete-emptydir-data", "--ignore-daemonsets", "--force", "--timeout=150s",
                        timeout=160)
        release.wait_primary(other_than=old)
    finally:
        release.kubectl("uncordon", node)


def change_image(release):
    images.rename({postgres_image(): postgres_image() + "-next"})
    release.wait_healthy()
    before = {pod["metadata"]["uid"] for pod in release.pods("data")}
    release.upgrade(**{"postgres.image": postgres_image() + "-next"})
    wait_for("new data pods", lambda: not release.uids() & before, 300, pause=1)


def change_parameter(release):
    release.wait_healthy()
    release.upgrade(**{"postgresql.parameters.max_connections": 120})
    wait_for("max_connections 120 on every data pod",
             lambda: all(release.sql("show max_connections", pod["metadata"]["name"]) == ["120"]
                         for pod in release.pods("data")), 240, pause=1)


def maintain(context, steps):
    release, _ = context.up()
    poolers = wait_poolers(release)
    bench = Pgbench(release).start()
    bench.wait_transactions()
    for step in steps:
        step(release)
    release.wait_healthy(240)
    bench.wait_transactions()
    words = bench.finish()
    assert wait_poolers(release) == poolers, "a pooler pod was replaced"
    return words


@case("pooler-maintenance", own=True, **POOLER)
def pooler_maintenance(context):
    """20 switchovers, a deleted primary pod, a drain, a new image and a restart: pgbench notices none of them."""
    context.installed = None
    try:
        release, _ = context.up()
        move_poolers_off_data_nodes(release)
        return maintain(context, [switch_over] * 20 + [delete_primary, drain_primary, change_image, change_parameter])
    finally:
        context.installed = None


@case("pooler-rollout", **POOLER)
def pooler_rollout(context):
    """The part of that which leaves the nodes alone. The primary is deleted twice, so one has a new address."""
    try:
        return maintain(context, [switch_over, delete_primary, delete_primary, change_parameter])
    finally:
        context.installed = None


@case("pooler-session-mode", own=True, **{**POOLER, "pooler.mode": "session"})
def pooler_session_mode(context):
    """Each client has a backend of its own, also after a switchover. An upgrade without a mode touches no pod."""
    release, _ = context.up()
    poolers = wait_poolers(release)
    uri = release.secret(f"{release.name}-app", "pooler-uri")
    client = PooledWriter(release).start()

    def sees_only_its_own_state():
        look = ("-c", "select current_setting('app.tenant', true) is null")
        return client.exec("psql", uri, "-Atq", *look, "-c", "set app.tenant = 'one'", *look).split() == ["t", "f"]
    try:
        assert sees_only_its_own_state() and sees_only_its_own_state()
        switch_over(release)
        assert sees_only_its_own_state()
    finally:
        client.remove()
    with pytest.raises(CommandFailed, match="mode is missing"):
        release.helm("upgrade", release.name, CHART, "--reuse-values", "--set=pooler.mode=")
    assert wait_poolers(release) == poolers


@case("pooler-enabled-later")
def pooler_enabled_later(context):
    """Enabled on a running release: the URI, verified TLS on both sides, a new password, and a replaced pooler pod."""
    release, _ = context.up()
    context.installed = None
    release.upgrade(**POOLER, **{"pooler.drainTimeout": 5})  # the writer never lets go of a connection
    wait_rollout(release)  # the data pods are replaced to receive the poolers' password
    wait_poolers(release)
    primary = release.wait_healthy(240)
    context.begin_watch()
    data_nodes = {pod["spec"]["nodeName"] for pod in release.pods("data")}
    if len(release.get("nodes")["items"]) > 3:
        assert not data_nodes & {pod["spec"]["nodeName"] for pod in release.pods("pooler")}

    context.writer = writer = PooledWriter(release).start()
    began = writer.now()
    writer.exec("sh", "-c", "cat >/tmp/ca.crt", stdin=release.secret(f"{release.name}-server", "ca.crt"))

    def server_uses_tls():
        uri = release.secret(f"{release.name}-app", "pooler-uri") + "?sslmode=verify-full&sslrootcert=/tmp/ca.crt"
        return writer.exec("psql", uri, "-Atc", "select ssl from pg_stat_ssl where pid = pg_backend_pid()") == "t"
    assert server_uses_tls()
    pooler = release.pods("pooler")[0]["metadata"]["name"]
    settings = release.in_container(pooler, "pooler", "cat", "/run/pgvigil-pooler/pgbouncer.ini")
    assert "server_tls_sslmode = verify-ca" in settings
    certificate = release.secret(f"{release.name}-pooler-tls", "tls.crt")
    purposes = run("openssl", "x509", "-noout", "-purpose", stdin=certificate)
    assert "SSL client : No" in purposes, "etcd would accept the pooler's certificate"

    def verifier():
        return release.sql("select rolpassword from pg_authid where rolname = 'pgvigil_pooler'", primary)
    before = verifier()
    release.kubectl("patch", "secret", f"{release.name}-pooler", "-p",
                    f'{{"data": {{"password": "{base64.b64encode(b"another-password").decode()}"}}}}')
    release.kubectl("annotate", "pods", "--all", "touched=yes")  # the kubelet then updates the volumes at once
    wait_for("the new password", lambda: verifier() != before, 120, pause=1)
    wait_poolers(release)
    switch_over(release)
    assert server_uses_tls()
    assert not [line for line in writer.lines(began) if line[0] == "E"]

    for pod in release.pods("pooler"):
        release.kubectl("delete", "pod", pod["metadata"]["name"], timeout=60)
        wait_poolers(release)
    errors = [line for line in writer.lines(began) if line[0] == "E"]
    assert 4 <= len(errors) <= 8, errors  # each lane loses its connection once or twice
    return context.settle(began)


AWAY = 20


@case("pooler-api-down", own=True, **POOLER)
def pooler_api_down(context):
    """The postmaster is killed while the Kubernetes API is down: writes through the pooler stop for at most 2 s."""
    release, primary = context.up()
    wait_poolers(release)
    context.writer = writer = PooledWriter(release).start()
    pod = release.get("pod", primary)
    control = context.machine.container("control")
    began = writer.now()
    docker("pause", control)
    try:
        context.machine.container_task(pod["spec"]["nodeName"], container_status(pod, "postgres"), "exec",
                                       "--exec-id", "kill", argv=("sh", "-c", KILL_POSTMASTER))
        time.sleep(AWAY)  # the outage is what is tested
    finally:
        docker("unpause", control)
    release.wait_primary(other_than=primary)
    return context.settle(began, 2)


@case("pooler-node-lost", own=True, **POOLER)
def pooler_node_lost(context):
    """The primary's node is lost silently with a CoreDNS replica: clients without TCP settings write in ttl + 3 s."""
    release, primary = context.up()
    move_poolers_off_data_nodes(release)
    node = release.node_of(primary)
    put_dns_on(release, node)
    context.writer = writer = PooledWriter(release).start()
    began = writer.now()
    context.machine.cut(node)
    docker("kill", context.machine.container(node))
    try:
        release.wait_primary(other_than=primary, timeout=90)
        promoted = writer.now()
        wait_for("every client to write",
                 lambda: len({line[2] for line in writer.lines(promoted) if line[0] == "A"}) == 4, 30)
    finally:
        docker("start", context.machine.container(node))
    acks = [(float(line[1]), line[2]) for line in writer.lines(began - 5) if line[0] == "A"]
    gaps = {lane: max(b - a for a, b in itertools.pairwise(at for at, each in acks if each == lane))
            for lane in {lane for _, lane in acks}}
    words = context.settle(began, 10 + 3, timeout=300)
    within(f"the longest write gap of the clients {gaps}", max(gaps.values()), 10 + 3)
    return words
