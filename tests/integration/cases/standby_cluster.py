"""Standby clusters. Site A is n1, n2 and the witness; site B is n3 and n4, with another scope in A's etcd."""
import os
import signal
from types import SimpleNamespace

from lab import copies
from lab.cluster import BIN, DATA, PASSWORDS, wait_for
from lab.writer import Writer
from scenarios import evidence, replica_methods
from scenarios.standby_cluster import (
    SITE_B,
    answers,
    hosts,
    put_in_site_b,
    standby_leader,
    two_sites,
    wait_rows,
    wait_site,
)

from . import case

RESTORE = "cp /shared/%f %p"


def swap(context, demoted, promoted, *source):
    assert "successfully demoted" in demoted[0].ctl("demote-cluster", "--force", *source)
    assert context.cluster.leader() is None
    assert "successfully promoted" in promoted[0].ctl("promote-cluster", "--force")
    context.writer.wait_writes(30)
    assert context.cluster.wait_leader() in promoted


def reinit_leader(site, state="streaming"):
    leader, _ = wait_site(site, state)
    clones = evidence.planned(leader, "remove data")
    leader.ctl("reinit", leader.name, "--force", "--wait")
    assert evidence.planned(leader, "remove data") == clones + 1
    return wait_site(site, state)


def assert_not_rewound(nodes):
    for node in nodes:
        assert evidence.message("pg_rewind") not in node.logs(), f"{node} was rewound"


@case("standby-cluster-swap")
def standby_cluster_swap(context):
    """Two sites swap roles twice under load, with no lost row and no rewind."""
    cluster, a, b = two_sites(context)
    assert not any(evidence.message("postgresql.conf was edited") in node.logs() for node in b)
    assert "checkpoint starting: force wait" not in cluster.wait_leader().logs(), "the copy waited for a checkpoint"
    writer = context.load()
    leader, other = wait_site(b)
    statuses = [leader.rest(path)[0] for path in ("/leader", "/read-only", "/readiness", "/primary", "/replica")]
    assert statuses == [200, 200, 200, 503, 503], statuses
    assert leader.rest("/patroni")[1]["role"] == "standby_leader"
    assert (leader.metric("patroni_standby_leader"), other.metric("patroni_standby_leader")) == (1, 0)
    assert "Standby Leader" in other.ctl("list")
    assert "no-primary" not in other.ctl("doctor", "-f", "json", ok=None)
    assert "already in the required state" in other.ctl("demote-cluster", "--force", "--host", a[0].ip, ok=False)
    assert "At least --host" in a[0].ctl("demote-cluster", "--force", ok=False)

    swap(context, a, b, "--host", hosts(b))
    wait_site(a)
    wait_rows(writer, cluster.data)
    assert cluster.key("sync") is None
    wait_for("a synchronous standby in site B", lambda: any(answers(node, "/sync") for node in b), 30)
    swap(context, b, a, "--host", hosts(a), "--port", "5432")
    wait_site(b)
    context.settle()
    wait_rows(writer, b)
    assert_not_rewound(cluster.data)


@case("standby-cluster-failover")
def standby_cluster_failover(context):
    """A standby cluster switches over without a restart, fails over, and follows the remote's failover."""
    cluster, a, b = two_sites(context)
    writer = context.load()
    first, second = wait_site(b)
    postmasters = [node.postmaster() for node in b]
    assert "Successfully switched over" in first.ctl("switchover", "--force")
    assert wait_site(b) == (second, first)
    assert [node.postmaster() for node in b] == postmasters

    second.kill()
    assert standby_leader(b) is first
    primary = cluster.wait_leader()
    assert primary in a
    os.kill(primary.postmaster(), signal.SIGKILL)
    cluster.wait_leader(other_than=primary)
    second.start()
    assert wait_site(b) == (first, second)
    context.settle()
    wait_rows(writer, b)

    # Without etcd the standby leader loses its key, but keeps serving its readers.
    postmaster = first.postmaster()
    first.cut_ports(cluster.voters, [2379])
    assert standby_leader([second]) is second
    first.heal()
    assert wait_site(b) == (second, first)
    assert first.postmaster() == postmaster

    reinit_leader(b)
    wait_rows(writer, b)


@case("standby-cluster-diverged")
def standby_cluster_diverged(context):
    """A site that was promoted for a drill is demoted again and rewound against the remote."""
    cluster, a, b = two_sites(context)
    site_a = SimpleNamespace(data=a, wait_leader=cluster.wait_leader, leader=cluster.leader)
    context.writer = Writer(site_a).start()
    context.writer.wait_writes(30)
    drilled, other = wait_site(b)
    assert drilled.rest("/config", "PATCH", {"standby_cluster": None})[0] == 200
    wait_for("the promotion", lambda: answers(drilled, "/primary"), 30)
    drilled.sql("create table drill as select 1", timeout=30)
    wait_for(f"the table on {other}", lambda: other.sql("select * from drill"), 30)
    assert drilled.rest("/config", "PATCH", {"standby_cluster": {"host": hosts(a)}})[0] == 200
    context.settle()
    wait_rows(context.writer, b)
    wait_site(b)
    for node in b:
        assert node.sql("select to_regclass('drill')") == [(None,)]
        assert "pg_rewind" in node.logs()


@case("standby-cluster-same-timeline")
def standby_cluster_same_timeline(context):
    """Both sites begin a timeline 2. The demotion needs consent and no rewind, and the alarms' command repairs it."""
    cluster, a, b = two_sites(context, dcs={"postgresql": {"use_pg_rewind": True, "auto_reclone": False}})
    wait_rows(context.load().stop(), b)  # both sites are about to accept writes
    other = cluster.wait_leader()
    leader = next(node for node in a if node is not other)
    remote, _ = wait_site(b)
    assert "successfully promoted" in remote.ctl("promote-cluster", "--force")
    wait_for("the promotion", lambda: answers(remote, "/primary"), 30)
    remote.sql("create table kept as select generate_series(1, 100000)", timeout=30)
    other.sql("create table lost (n int)", timeout=30)
    other.ctl("switchover", "--candidate", leader.name, "--force")
    wait_for("the switchover", lambda: answers(leader, "/primary"), 30)
    leader.sql("insert into lost values (1)", timeout=30)
    wait_for(f"{other} to replay timeline 2", lambda: other.sql("table lost"), 60)
    history = "select pg_read_file('pg_wal/00000002.history')"
    assert leader.sql(history) != remote.sql(history)

    assert "--accept-loss" in leader.ctl("demote-cluster", "--force", "--host", hosts(b), ok=False)
    assert "standby_cluster" not in leader.rest("/config")[1]
    assert "successfully demoted" in leader.ctl("demote-cluster", "--force", "--accept-loss", "--host", hosts(b))
    for node in (leader, other):
        alarm = wait_for(f"the alarm of {node}", lambda n=node: n.alarms().get("reinit-required"), 60)
        assert "same number" in alarm and f'"pgvigilctl reinit {node.name}"' in alarm, alarm
        assert node.sql("table lost") == [(1,)]
        node.ctl("reinit", node.name, "--force", "--wait")
    wait_site(a)
    copies.insist(lambda: remote, a, 60)
    wait_for("the alarms to clear", lambda: not any("reinit-required" in node.alarms() for node in a), 30)
    assert not any(evidence.planned(node, "pg_rewind") for node in a)


@case("standby-cluster-last-copy-broken")
def standby_cluster_last_copy_broken(context):
    """The only running member's data is damaged, so nobody leads. The command in its alarm copies the remote."""
    _, _, b = two_sites(context)
    writer = context.load()
    last, other = wait_site(b)
    other.kill()
    last.exec("truncate", "--size=0", f"{DATA}/pg/data/global/pg_control")
    os.kill(last.postmaster(), signal.SIGKILL)
    wait_for("the alarm", lambda: f"reinit {last.name}" in last.alarms().get("reinit-required", ""), 60)
    wait_for("no leader", lambda: last.rest("/patroni")[1].get("cluster_unlocked"), 30)
    last.ctl("reinit", last.name, "--force", "--wait")
    assert standby_leader([last]) is last
    wait_rows(writer, [last])


@case("standby-cluster-reinit-without-source")
def standby_cluster_reinit_without_source(context):
    """A reinit that cannot copy the remote reports the cause. The leader keeps its data and stays available."""
    cluster, a, b = two_sites(context)
    writer = context.load()
    leader, _ = wait_site(b)

    def set_source(**source):
        assert leader.rest("/config", "PATCH", {"standby_cluster": source})[0] == 200
        wait_for("the new /config", lambda: all(
            leader.rest("/config")[1]["standby_cluster"].get(key) == value for key, value in source.items()), 30)

    set_source(create_replica_methods=["missing"])
    assert "has no section" in leader.ctl("reinit", leader.name, "--force", ok=False)
    set_source(create_replica_methods=None, port=5439)
    wait_for("no action", lambda: "not streaming" in leader.rest("/patroni")[1]["pgvigil"]["reason"], 30)
    assert "was canceled because the connection" in leader.ctl("reinit", leader.name, "--force", "--wait", ok=False)
    assert standby_leader(b) is leader
    set_source(port=5432)
    assert wait_site(b)[0] is leader
    wait_rows(writer, b)
    assert evidence.planned(leader, "remove data") == 1, "the request was retried"
    assert evidence.message("%s data directory") % evidence.message("removing") not in leader.logs()
    assert cluster.leader() in a
    reinit_leader(b)
    wait_rows(writer, b)


@case("standby-cluster-reinit-during-clone")
def standby_cluster_reinit_during_clone(context):
    """The only member gets a reinit while it copies the remote, whose source then goes. The copy is kept."""
    cluster, a, b = two_sites(context)
    writer = context.load()
    only, other = wait_site(b)
    copy = (f"test ! -e /tmp/gone && PGPASSWORD={PASSWORDS['replicator']} pg_basebackup -h {cluster.leader().ip}"
            f" -U replicator -c fast -D {DATA}/pg/data && touch /tmp/gone && until test -e /tmp/go; do sleep 0.1; done")
    config = cluster.config_of(only)
    config["postgresql"]["once"] = {"command": f"sh -c '{copy}'", "no_leader": True, "no_params": True}
    assert only.rest("/config", "PATCH", {"standby_cluster": {"create_replica_methods": ["once"]}})[0] == 200
    for node in (other, only):
        node.stop()
    only.configure(config)
    only.wipe("pg/data")
    only.start()
    wait_for("the copy", lambda: only.exec("ls", "/tmp/gone"), 90, 0.3)
    only.ctl("reinit", only.name, "--force")
    only.exec("touch", "/tmp/go")
    assert standby_leader([only]) is only
    wait_rows(writer, [only])
    assert not evidence.planned(only, "remove data") and cluster.leader() in a


@case("standby-cluster-archive")
def standby_cluster_archive(context):
    """Two sites that share only a WAL archive swap roles, and the former primary follows without a rewind."""
    slow_copy = "sleep 1 && cp %p /shared/%f.tmp && mv /shared/%f.tmp /shared/%f"  # the demotion must wait for it
    archiving = {"archive_mode": "on", "archive_command": slow_copy}
    cluster, a, b = two_sites(context, shared=True, dcs={"postgresql": {"parameters": archiving}})
    writer = context.load()
    source = {"host": None, "port": None, "restore_command": RESTORE}
    assert b[0].rest("/config", "PATCH", {"standby_cluster": source})[0] == 200
    leader, _ = wait_site(b, "in archive recovery")
    assert "has no host" in leader.ctl("reinit", leader.name, "--force", ok=False)
    swap(context, a, b, "--restore-command", RESTORE)
    writer.stop()
    wait_rows(writer, b)
    cluster.wait_leader().sql("select pg_switch_wal()")
    wait_rows(writer, a)
    for node in a:
        copies.Comparison(cluster.wait_leader(), 60).check(node, follows=False)
        context.incomparable[node] = "gets only archived WAL, and was compared without new commits"
    assert_not_rewound(cluster.data)
    assert not any(node.alarms() for node in cluster.data)


@case("standby-cluster-from-backup")
def standby_cluster_from_backup(context):
    """A site that knows only the other's pgBackRest repository is created from it, fails over and is promoted."""
    def edit(node, config):
        if node.name in SITE_B:
            replica_methods.restoring(node, config)
            put_in_site_b(node, config, {**replica_methods.ARCHIVING["recovery_conf"],
                                         "create_replica_methods": ["pgbackrest"]})
            config["bootstrap"]["dcs"]["postgresql"] = {}
    cluster = replica_methods.make_with_pgbackrest(context, edit, data=4, dcs={"postgresql": replica_methods.ARCHIVING})
    a, b = cluster.data[:2], cluster.data[2:]
    cluster.start(cluster.voters)
    primary = cluster.wait_healthy()
    writer = context.load()
    replica_methods.take_backup(primary)
    cluster.start(b)
    first, second = wait_site(b, "in archive recovery")
    first.kill()
    assert standby_leader([second]) is second
    first.start()
    assert wait_site(b, "in archive recovery") == (second, first)
    second, first = reinit_leader(b, "in archive recovery")

    writer.stop()
    primary.sql("select pg_switch_wal()")
    wait_rows(writer, b)
    assert "successfully demoted" in a[0].ctl("demote-cluster", "--force", "--host", hosts(b))
    assert "successfully promoted" in first.ctl("promote-cluster", "--force")
    assert not writer.missing(second)
    second.sql("create table promoted as select 1", timeout=30)
    wait_for(f"the table on {first}", lambda: first.sql("select * from promoted"), 30)


SOURCE = f"""set -e
cd /tmp; mkdir etc; echo {PASSWORDS["postgres"]} >password
{BIN}/initdb -D old -U postgres --pwfile password -A scram-sha-256 --data-checksums >/dev/null
mv old/postgresql.conf old/pg_hba.conf old/pg_ident.conf etc/
printf '%s\\n' "data_directory = '/tmp/old'" "listen_addresses = '*'" "unix_socket_directories = '/tmp'" \\
    >>etc/postgresql.conf
echo "ssl_cert_file = '/tmp/etc/none.crt'" >>old/postgresql.auto.conf
printf '%s\\n' 'host all all all scram-sha-256' 'host replication all all scram-sha-256' >>etc/pg_hba.conf
{BIN}/pg_ctl -D etc -l old.log -w start
"""


@case("standby-cluster-from-postgresql")
def standby_cluster_from_postgresql(context):
    """An unmanaged server with other roles, and its configuration outside PGDATA, moves into a cluster."""
    def edit(node, config):
        config["bootstrap"]["dcs"]["standby_cluster"] = {"host": node.cluster.witness.ip, "primary_slot_name": "moving"}
        if not node.witness:
            del config["postgresql"]["pg_hba"]
            logins = config["postgresql"]["authentication"]
            logins["remote"] = {"username": "copier", "password": "another secret"}
            for role in ("replication", "rewind"):
                logins[role]["password_file"] = f"{DATA}/{logins[role]['username']}"
    cluster = context.make(ttl=5, edit=edit)
    for node in cluster.data:
        node.on_volume("; ".join(f"echo {password} >{DATA}/{role}" for role, password in PASSWORDS.items()))
    cluster.start()
    source = cluster.witness
    source.exec("sh", "-c", SOURCE)
    source.sql("select pg_create_physical_replication_slot('moving', true)")
    source.sql("create role copier login replication password 'another secret'")
    source.sql("create table moved as select generate_series(1, 1000)")
    wait_site(cluster.data)
    assert source.sql("select active from pg_replication_slots where slot_name = 'moving'") == [(True,)]
    source.sql("insert into moved values (0)")
    source.exec(f"{BIN}/pg_ctl", "-D", "/tmp/old", "-m", "fast", "-w", "stop")
    cluster.data[0].ctl("promote-cluster", answers="y\n")
    primary = cluster.wait_healthy()
    context.load()
    primary.stop()
    cluster.wait_leader(other_than=primary)
    primary.start()
    assert context.settle().sql("select count(*) from moved") == [(1001,)]
