"""A replication client has the name of a member, and is not that member (S11)."""
import signal

from lab.cluster import DATA, PASSWORDS, wait_for
from lab.docker import docker
from scenarios import evidence
from scenarios.members import roles, wait_alarm, wait_renewals
from scenarios.standby_cluster import hosts, put_in_site_b, standby_leader
from scenarios.standbys import wait_commits

from . import case

TAKEN = "standby-name-taken"


def start_stranger(node, primary, name, *options):
    login = f"host={primary.ip} user=replicator password={PASSWORDS['replicator']} application_name={name}"
    docker("exec", "-d", "-u", "postgres", node.container, "sh", "-c",
           f"exec pg_receivewal -D $(mktemp -d) -d '{login}' {' '.join(options)}")


def end_stranger(node):
    node.signal(r"^\S*pg_receivewal ", signal.SIGKILL)


def wait_left_sync(cluster, primary, stranger):
    wait_for("an empty /sync", lambda: cluster.sync_standbys() == [], 30, 0.05)
    wait_alarm(primary, TAKEN, f" {stranger.ip} ")


@case("site-with-standbys-name")
def site_with_standbys_name(context):
    """A standby cluster's leader has the synchronous standby's name. It confirms nothing in its place."""
    cluster = context.make(data=3, ttl=10)
    cluster.start(cluster.voters)
    cluster.wait_healthy()
    primary, standby = roles(cluster)
    site = cluster.data[2]
    config = cluster.config_of(site)
    put_in_site_b(site, config, {"host": hosts(cluster.data[:2])})
    site.configure({**config, "name": standby.name})
    site.start()
    standby_leader([site])
    senders = "select application_name from pg_stat_replication where client_addr = %s and state = 'streaming'"
    names = wait_for("the site's stream", lambda: primary.sql(senders, site.ip), 60)
    writer = context.load()

    standby.cut_wal(primary)
    primary.sql("select pg_terminate_backend(pid) from pg_stat_replication where client_addr = %s", standby.ip)
    acknowledged = len(writer.acks)
    wait_for("further commits, or their wait", lambda: len(writer.acks) > acknowledged + 20 or primary.sql(
        "select from pg_stat_activity where wait_event = 'SyncRep' and now() - query_start > '0.1 s'"), 10, 0.02)
    primary.kill()
    standby.heal()
    if standby.name in cluster.sync_standbys():  # or else the primary had removed it, and nobody may succeed it
        assert not writer.missing(cluster.wait_leader(other_than=primary))
    primary.start()
    context.settle()
    assert names == [(f"standby:{standby.name}",)]
    assert not any(evidence.logged_alarm(TAKEN) in node.logs() for node in cluster.data)


@case("stranger-with-members-name")
def stranger_with_members_name(context):
    """The member leaves /sync while another client can confirm commits in its name, in any spelling, and returns."""
    cluster = context.up()
    writer = context.load()
    primary, standby = roles(cluster)
    for name in (standby.name, standby.name.upper()):
        start_stranger(cluster.witness, primary, name, "--synchronous")
        wait_left_sync(cluster, primary, cluster.witness)
        assert f"member {standby.name}," in primary.alarms()[TAKEN]
        assert TAKEN in standby.ctl("doctor", "-f", "json", ok=None)
        wait_commits(writer, 20)
        end_stranger(cluster.witness)
        cluster.wait_sync(60, standby)
        wait_for("the alarm to clear", lambda: TAKEN not in primary.alarms(), 30)
    context.settle()


@case("stranger-in-strict-mode")
def stranger_in_strict_mode(context):
    """The last standby is down, and stays in /sync. Commits go on waiting when another client takes its name."""
    cluster = context.up(dcs={"synchronous_mode_strict": True})
    writer = context.load()
    primary, standby = roles(cluster)
    standby.kill()
    start_stranger(cluster.witness, primary, standby.name, "--synchronous")
    wait_left_sync(cluster, primary, cluster.witness)
    acknowledged = len(writer.acks)
    wait_renewals(primary, 2)
    assert len(writer.acks) == acknowledged
    end_stranger(cluster.witness)
    standby.start()
    context.settle()


@case("stranger-with-dead-members-slot")
def stranger_with_dead_members_slot(context):
    """pg_receivewal takes the name and the slot of a standby that is down, and cannot report anything."""
    cluster = context.up(ttl=5, dcs={"synchronous_mode_strict": True})
    context.load()
    primary, standby = roles(cluster)
    standby.stop()
    start_stranger(cluster.witness, primary, standby.name, "--synchronous", "--slot", standby.name)
    wait_left_sync(cluster, primary, cluster.witness)
    end_stranger(cluster.witness)
    standby.start()
    context.settle()


@case("stranger-with-members-slot")
def stranger_with_members_slot(context):
    """A copy of the standby has its slot too. The member's own report shows that the stream is not its own."""
    cluster = context.up(ttl=5, dcs={"synchronous_mode_strict": True})
    context.load()
    primary, standby = roles(cluster)
    copy = cluster.witness
    login = f"host={primary.ip} user=replicator password={PASSWORDS['replicator']} application_name={standby.name}"
    copy.exec("pg_basebackup", "-D", "/tmp/copy", "-c", "fast", "-d", login.rsplit(" ", 1)[0], timeout=120)
    standby.cut_ports([primary], [5432])
    copy.exec("sh", "-ec", f"""cd /tmp/copy; touch standby.signal
        printf '%s\\n' "primary_conninfo = '{login}'" "primary_slot_name = {standby.name}" >>postgresql.auto.conf
        sed -i 's|{DATA}/pg/data|/tmp/copy|' postgresql.conf; pg_ctl -D . -l log -w start""")
    wait_left_sync(cluster, primary, copy)
    copy.exec("pg_ctl", "-D", "/tmp/copy", "-m", "immediate", "stop")
    standby.heal()
    context.settle()


@case("member-is-no-stranger")
def member_is_no_stranger(context):
    """Reconnects, a restart, a time without slots and a client that confirms nothing leave the member in /sync."""
    cluster = context.up(dcs={"synchronous_mode_strict": True})
    writer = context.load()
    primary, standby = roles(cluster)
    for _ in range(15):
        standby.signal("^postgres: .*walreceiver", signal.SIGTERM)
        writer.wait_writes(30)
        primary.sql("select pg_terminate_backend(pid) from pg_stat_replication where client_addr = %s", standby.ip)
        writer.wait_writes(30)
        wait_for("the stream", lambda: standby.sql("select from pg_stat_wal_receiver"), 30)
    start_stranger(cluster.witness, primary, standby.name)
    wait_for("that client", lambda: primary.sql(
        "select from pg_stat_replication where client_addr = %s and state = 'streaming'", cluster.witness.ip), 30)
    wait_renewals(primary, 2)
    end_stranger(cluster.witness)
    assert cluster.sync_standbys() == [standby.name]
    standby.ctl("restart", standby.name, "--force")
    for on in (False, True):
        assert primary.rest("/config", "PATCH", {"synchronous_mode": on, "postgresql": {"use_slots": on}})[0] == 200
        wait_for("the stream", lambda on=on: standby.sql("select slot_name is not null from pg_stat_wal_receiver")
                 == [(on,)], 30)
        wait_renewals(primary, 2)
    context.settle()
    assert evidence.message("shares its name") not in primary.logs()
    assert evidence.logged_alarm(TAKEN) not in primary.logs()
