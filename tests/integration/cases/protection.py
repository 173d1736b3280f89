"""Encryption and durability are not given up without notice."""

from lab.cluster import PASSWORDS, wait_for
from lab.tls import FILES, put_files
from scenarios.certificates import Authority
from scenarios.in_place import findings
from scenarios.promotion import assert_complete, follow_remote, remove_standby_cluster, wait_blocked, wait_primary
from scenarios.settings import set_parameters, start

from . import case


@case("fallback-keeps-ssl")
def fallback_keeps_ssl(context):
    """A member with an unusable key stays down instead of starting without SSL, until the key is repaired."""
    cluster, primary, standby = start(context)
    authority = Authority(context)
    for node in cluster.data:
        put_files(node.container, authority.issue(f"IP:{node.ip}"))
    standby.exec("chmod", "644", FILES["key"])
    set_parameters(cluster, ssl="on", ssl_cert_file=FILES["cert"], ssl_key_file=FILES["key"])
    standby.stop()
    standby.start()
    wait_for("repeated failures", lambda: standby.logs().count("exited during startup") >= 4, 90, 0.5)
    wait_for("the cause", lambda: FILES["key"] in " ".join(standby.alarms().values()), 30)
    primary.stop()
    primary.start()
    assert cluster.wait_leader(90) is primary
    standby.exec("chmod", "600", FILES["key"])
    context.settle()
    for node in cluster.data:
        assert node.sql("select ssl from pg_stat_ssl where pid = pg_backend_pid()") == [(True,)]


@case("promote-remote-two-addresses")
def remote_two_addresses(context):
    """One address of the remote is unreachable and the other refuses the login. The promotion waits."""
    remote, leader, _ = follow_remote(context)
    for node in context.cluster.data:
        entries = f"{context.cluster.subnet}.9 remote.test\n{remote.ip} remote.test\n"
        node.exec("tee", "-a", "/etc/hosts", user="root", stdin=entries)
    remote.sql("alter role replicator nologin")
    assert leader.rest("/config", "PATCH", {"standby_cluster": {"host": "remote.test"}})[0] == 200
    wait_for("the end of streaming", lambda: not remote.sql("select 1 from pg_stat_replication"), 30)
    context.writer.wait_writes(30)
    context.writer.stop()
    remove_standby_cluster(leader)
    wait_blocked(leader)
    remote.sql("alter role replicator login")
    assert_complete(context, wait_primary([leader]))


@case("promote-remote-gone")
def remote_gone(context):
    """No address of the remote's hosts has a server. The promotion needs no further confirmation."""
    remote, leader, _ = follow_remote(context)
    context.writer.stop()
    remote.exec("pg_ctl", "stop", "-D", "/tmp/old")
    hosts = f"{remote.ip},{context.cluster.subnet}.9"
    assert leader.rest("/config", "PATCH", {"standby_cluster": {"host": hosts}})[0] == 200
    leader.ctl("promote-cluster", "--force")
    assert_complete(context, leader)


@case("doctor-subscription")
def doctor_subscription(context):
    """doctor warns while the cluster applies a subscription."""
    cluster = context.up(dcs={"postgresql": {"parameters": {"wal_level": "logical"}}})
    context.load(pause=0.02)
    primary = cluster.wait_leader()
    primary.sql("create publication nothing", timeout=60)
    primary.sql("select pg_create_logical_replication_slot('feed', 'pgoutput')", timeout=60)
    publisher = f"host=127.0.0.1 dbname=postgres password={PASSWORDS['postgres']}"
    primary.sql("create subscription feed connection %s publication nothing with (create_slot = off)", publisher)

    def warns():
        return '"subscription"' in primary.ctl("doctor", "-f", "json", ok=None)

    wait_for("the warning", warns, 60, 1)
    primary.sql("drop subscription feed", timeout=60)
    wait_for("its end", lambda: not warns(), 60, 1)
    context.settle()


@case("doctor-unstated-risks")
def doctor_unstated_risks(context):
    """doctor warns of unlogged rows and of asynchronous mode, until its remedies are followed."""
    cluster = context.up()
    context.load(lanes=1, pause=0.05)
    primary = cluster.wait_leader()

    def expect(code, present):
        wait_for(f"{code}: {present}", lambda: (code in findings(primary)) == present, 30, 0.5)

    primary.sql("create unlogged table cache (n int)")
    assert not {"unlogged-table", "asynchronous"} & set(findings(primary))
    for sql, warns in (("insert into cache values (1)", True), ("delete from cache", False),
                       ("insert into cache values (2)", True),
                       ("comment on table cache is 'pgvigil: disposable'", False)):
        primary.sql(sql)
        expect("unlogged-table", warns)
    for value, warns in (("null", True), ("false", False), ("true", False)):
        primary.ctl("edit-config", "--force", "-s", f"synchronous_mode={value}")
        expect("asynchronous", warns)
    context.settle()
