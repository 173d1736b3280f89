"""etcd found through SRV records, servers that listen on a name, log files, and pgvigilctl remove."""
import os
import signal
import types

from lab import faults
from lab.cluster import BIN, DATA, wait_for
from lab.dns import NameServer, name_of
from lab.docker import CommandFailed, docker, host_path
from lab.proc import SIDECAR
from scenarios import evidence
from scenarios.members import scratch, wait_renewals

from . import case

DOMAIN = "pgvigil.test"
ETCD = f"etcd.{DOMAIN}"
LOG = f"{DATA}/log/patroni.log"


def make_with_dns(context, edit, ttl):
    resolv = scratch(context) / "resolv.conf"
    resolv.touch()
    resolv.chmod(0o644)
    mount = ["-v", f"{host_path(resolv)}:/etc/resolv.conf:ro"]
    cluster = context.make(ttl=ttl, edit=edit, docker_options=mount)
    resolv.write_text(f"nameserver {cluster.subnet}.1\noptions timeout:1 attempts:1\n")
    server = NameServer(cluster)
    context.more.append(server.close)
    return cluster, server, mount


def start_etcd(cluster, server, mount):
    """One etcd that serves clients on two ports. Returns its container and address."""
    etcd = types.SimpleNamespace(container=f"{cluster.name}-etcd", ip=f"{cluster.subnet}.50")
    url = f"http://{etcd.ip}"
    docker("run", "-d", "--name", etcd.container, "--network", cluster.network, "--ip", etcd.ip, *mount,
           "--label", f"pgvigil={cluster.name}", "--entrypoint", "etcd", cluster.image, "--name=lab",
           "--data-dir=/tmp/etcd", f"--listen-client-urls={url}:2379,{url}:2479", f"--advertise-client-urls={url}:2379",
           f"--listen-peer-urls={url}:2380", "--log-level=warn", "--heartbeat-interval=50", "--election-timeout=500")
    server.addresses[ETCD] = etcd.ip
    cluster.etcd = lambda *argv, **_: docker("exec", etcd.container, "etcdctl", f"--endpoints={url}:2379", *argv)
    cluster.voters = []
    return etcd


@case("etcd-srv-and-remove")
def srv_and_remove(context):
    """SRV records that change, a failover while DNS is down, and the removal of the cluster once it is stopped."""
    def edit(_, config):
        del config["pgvigil"]["etcd"]
        config["etcd3"] = {"srv": DOMAIN, "srv_suffix": "pg"}

    cluster, server, mount = make_with_dns(context, edit, ttl=4)
    etcd = start_etcd(cluster, server, mount)
    cluster.start(cluster.data)
    wait_for("a warning about the missing records", lambda: all("no SRV records" in n.logs() for n in cluster.data), 30)
    records = f"_etcd-client-pg._tcp.{DOMAIN}"
    server.services[records] = [(ETCD, 2379)]
    server.services[f"_etcd-server._tcp.{DOMAIN}"] = [(ETCD, 1), (ETCD, 2380)]
    old = cluster.wait_leader(90)
    cluster.wait_sync(90)
    writer = context.load()

    server.services[records] = [(ETCD, 2479)]
    wait_for("the new endpoint", lambda: all(f"{ETCD}:2479" in n.logs() for n in cluster.data), 20, 0.3)
    for node in cluster.data:
        node.cut_ports([etcd], [2379])
        faults.injected.expect_no_traffic(node.container)
    wait_renewals(old, 4)
    assert old.ctl("dsn") == f"host={old.ip} port=5432"

    server.delay = None
    os.kill(old.postmaster(), signal.SIGKILL)
    new = cluster.wait_leader(30, other_than=old)
    writer.wait_writes(30)
    wait_for("an unanswered query", lambda: server.impaired, 20)
    cluster.wait_sync(60, standby=old)
    server.delay = 0
    assert context.settle() is new

    def remove(*answers):
        """With nothing but Patroni's variable, and the records of etcd's peer port."""
        try:
            docker("exec", "-i", "-e", f"PATRONI_ETCD3_SRV={DOMAIN}", "-e", "PGVIGILCTL_CONFIG_FILE=/dev/null",
                   etcd.container, "pgvigilctl", "remove", "demo", stdin="".join(f"{a}\n" for a in answers))
        except CommandFailed as error:
            return error.said
        return None

    answers = ("demo", "Yes I am aware", new.name)
    said = remove(*answers)
    assert "still running" in said, said
    assert cluster.key("leader") == new.name
    cluster.etcd("put", "/service/demo2/config", "{}")
    old.stop()
    wait_for("an empty /failsafe", lambda: cluster.key("failsafe") == "{}", 30, 0.2)  # or remove would need --dead
    new.kill()
    said = remove(*answers)
    assert said is None, said
    assert cluster.etcd("get", "--prefix", "/service/", "--keys-only").split() == ["/service/demo2/config"]

    advice = "start the member that was primary last"
    before = old.logs().count(advice)
    old.start()
    wait_for(f"{old} to wait for the last primary", lambda: old.logs().count(advice) > before, 30, 0.3)
    assert cluster.leader() is None
    new.start()
    assert cluster.wait_leader(60) is new
    assert not writer.missing(new)


@case("listen-on-names-log-files")
def listen_on_names(context):
    """PostgreSQL and REST listen on a name. DNS is down during a sidecar restart. The log is in rotated files."""
    def edit(node, config):
        config["restapi"]["listen"] = f"{name_of(node)}:8008"
        if not node.witness:
            config["log"] = {"dir": os.path.dirname(LOG), "file_size": 1000, "file_num": 2, "mode": "0640"}
            config["bootstrap"]["post_bootstrap"] = f"{BIN}/psql -w -c 'CREATE TABLE bootstrapped ()'"
            config["postgresql"].update(listen=f"{name_of(node)}:5432", krbsrvname="pg",
                                        bin_name={"pg_basebackup": "../bin/pg_basebackup"})

    cluster, server, _ = make_with_dns(context, edit, ttl=5)
    cluster.start()
    old = cluster.wait_healthy()
    writer = context.load()
    assert old.sql("SELECT current_setting('listen_addresses') FROM (SELECT count(*) FROM bootstrapped) c") \
        == [(name_of(old),)]
    wait_renewals(old, 2)

    postmaster = old.postmaster()
    server.delay = None
    assert old.signal(SIDECAR, signal.SIGKILL) == 1
    revisions = set()

    def renewed_for_two_ttl():
        revisions.add(cluster.etcd("get", "/service/demo/pgvigil/renewed", "-w", "fields").split('"ModRevision"')[1])
        return len(revisions) > 8
    wait_for("renewals by the restarted sidecar", renewed_for_two_ttl, 40, 0.3)
    assert server.impaired and old.postmaster() == postmaster
    assert '"state":"running"' in cluster.key("members/" + old.name).replace(" ", "")
    server.delay = 0
    assert cluster.wait_leader(20) is old

    os.kill(postmaster, signal.SIGKILL)
    new = cluster.wait_leader(30, other_than=old)
    writer.wait_writes(30)
    cluster.wait_sync(60, standby=old)
    assert context.settle() is new

    files = [line.split() for line in old.exec("sh", "-c", f"stat -c '%n %a %s' {LOG}*").splitlines()]
    assert [(name, mode) for name, mode, _ in files] == [(LOG + end, "640") for end in ("", ".1", ".2")], files
    assert all(int(size) <= 1000 for _, _, size in files), files
    assert evidence.message("start: pgvigil-sidecar") not in old.logs()
