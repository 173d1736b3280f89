"""External etcd (`etcd3:`), and an etcd whose database is full (E5)."""
import os
import re
import signal

from lab.cluster import wait_for
from lab.docker import docker
from lab.tls import CERTS
from scenarios.etcd import up_external
from scenarios.members import wait_renewals

from . import case, now, unharmed, within


@case("external-etcd-tls-password", short=True)
def external(context):
    """External etcd with TLS, user and password: failover, a restart of etcd that forgets all tokens, a password that is
    changed there."""
    cluster, etcd = up_external(context)
    writer = context.load()
    old = cluster.leader()
    began = now()
    os.kill(old.postmaster(), signal.SIGKILL)
    cluster.wait_leader(30, other_than=old)
    writer.wait_writes(30)
    gap = writer.gap(began - 1)
    cluster.wait_sync(60, standby=old)
    docker("restart", "-t", "1", etcd.container)
    began = now()
    wait_for("two ttl passed", lambda: now() - began > 6, 20, 0.2)  # the tokens from before are forgotten
    writer.wait_writes(30)
    etcd.set_password("other")
    wait_for("the refusal in a log", lambda: any("etcd denied access" in n.logs() for n in cluster.data), 20, 0.2)
    etcd.set_password("lab-demo")
    writer.wait_writes(30, after=now() + cluster.ttl)  # an earlier commit may be of a lease that is running out (L2)
    context.settle()
    return within("write gap", gap, 3.0)  # the bound itself is the business of postmaster-killed


def lease_warnings(node):
    return re.findall(r"(?:WARN|ERROR) +\S+ lease: .*", node.logs())


@case("external-etcd-token-expires")
def token_expires(context):
    """Tokens expire every 2 s and the auth store changes: each renewal logs in again, and none is lost."""
    jwt = f"--auth-token=jwt,priv-key={CERTS}/server.key,sign-method=RS256,ttl=2s"
    cluster, etcd = up_external(context, ttl=10, options=[jwt])
    writer = context.load()
    primary = cluster.leader()
    postmaster, began, before = primary.postmaster(), now(), lease_warnings(primary)
    wait_renewals(primary, 3)
    etcd.ctl("role", "add", "another")
    wait_renewals(primary, 3)
    assert lease_warnings(primary) == before, lease_warnings(primary)[len(before):]
    result = unharmed(writer, primary, postmaster, began)
    assert context.settle() is primary
    return result


def said_everywhere(cluster):
    words = []
    for node in cluster.data:
        words.append(str(node.rest("/patroni", timeout=1)[1].get("pgvigil", {})))
    return words


@case("external-etcd-no-space")
def external_no_space(context):
    """An external etcd at NOSPACE: the primary writes on, failover impossible is said (E5); mended, it is over."""
    cluster, etcd = up_external(context, quota=4 << 20, ttl=10)
    writer = context.load()
    leader = cluster.leader()
    etcd.fill()
    wait_for("failover impossible in REST", lambda: any("failover impossible" in w for w in said_everywhere(cluster)), 40)
    assert any("failover impossible" in n.logs() for n in cluster.data)
    assert cluster.leader() is leader
    writer.wait_writes(10)
    revision = etcd.ctl("endpoint", "status", "-w", "fields").split('"Revision" :')[1].split()[0]
    etcd.ctl("compact", revision)
    etcd.ctl("defrag")
    etcd.ctl("alarm", "disarm")
    wait_for("the alarm is over", lambda: not any("failover impossible" in w for w in said_everywhere(cluster)), 40)
    context.settle()
    return "reported, and over once mended"


@case("managed-etcd-no-space")
def managed_no_space(context):
    """Managed etcd at NOSPACE: reported, and mended without a person (E5)."""
    cluster = context.up(ttl=3)
    context.load()
    began = now()
    node = cluster.voters[-1]
    out = node.exec("sh", "-c", "head -c 1400000 /dev/zero | tr '\\0' x > /tmp/junk; n=0; while [ $n -lt 260 ]; do "
                    f"etcdctl --endpoints=http://{node.ip}:2379 put /junk < /tmp/junk 2>&1 | grep -q 'space exceeded' "
                    "&& break; n=$((n + 1)); done; echo $n", timeout=240)
    assert int(out) < 260, "etcd never was full"
    wait_for("failover impossible in a log", lambda: any("failover impossible" in n.logs() for n in cluster.nodes), 30, 0.3)
    wait_for("etcd takes writes again", lambda: "OK" in cluster.etcd("put", "/junk", "small"), 90, 0.5)
    context.settle()
    return f"full after {out} puts; mended {now() - began:.0f} s after the first"
