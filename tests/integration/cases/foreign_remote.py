"""The remote of a standby cluster has other WAL under the same timeline number, or its first host is lost."""
import json

from lab import copies
from lab.cluster import PASSWORDS, wait_for
from scenarios import evidence
from scenarios.members import restart_sidecar, switch, wait_alarm, wait_no_alarms, wait_renewals
from scenarios.rejoin import catch_up, old_directories, timeline_of
from scenarios.standby_cluster import answers, hosts, standby_leader, two_sites, wait_rows, wait_site

from . import case

LOCAL = "-c synchronous_commit=local"


def set_source(node, source):
    patch = {"standby_cluster": source}
    wait_for("the changed setting", lambda: node.rest("/config", "PATCH", patch)[0] == 200, 30, 0.2)


def promote(site):
    leader, other = wait_site(site)
    set_source(leader, None)
    wait_for("the promotion", lambda: answers(leader, "/primary"), 60)
    return leader, other


def both_on_timeline_2(context, auto_reclone=False):
    """Site B is 3 MB ahead within one segment. Returns A's primary and standby, and B's."""
    cluster, a, b = two_sites(context)
    wait_rows(context.load().stop(), b)
    former = cluster.wait_leader()
    source = next(node for node in a if node is not former)
    former.sql("select pg_switch_wal(); create table rows (site text)")
    catch_up(former, standby_leader(b))
    leader, other = promote(b)
    assert leader.rest("/config", "PATCH", {"postgresql": {"auto_reclone": auto_reclone}})[0] == 200
    leader.sql("insert into rows select 'b' from generate_series(1, 50000)", timeout=60)
    wait_for("the switchover", lambda: answers(source, "/primary") or switch(former, source) == 200, 60, 0.5)
    source.sql("insert into rows values ('a')", timeout=30)
    assert timeline_of(source) == timeline_of(leader) == 2
    return source, former, leader, other


def sites_of(node):
    return node.sql("select distinct site from rows")


def wait_not_followed(leader):
    wait_alarm(leader, "reinit-required", f'"pgvigilctl reinit {leader.name}"')
    assert wait_for("a session", lambda: sites_of(leader), 30) == [("b",)]
    wait_for("the end of the stream", lambda: "replication_state" not in leader.rest("/patroni")[1], 30, 0.2)


def reinit_site(source, leader, other):
    for node in (leader, other):
        wait_alarm(node, "reinit-required", f'"pgvigilctl reinit {node.name}"')
        node.ctl("reinit", node.name, "--force", "--wait")
    wait_site([leader, other])
    copies.insist(lambda: source, [leader, other], 60)
    wait_no_alarms(leader, other)
    assert sites_of(other) == [("a",)]


@case("foreign-remote-through-config")
def through_config(context):
    """The site is demoted through /config. It does not stream, keeps its WAL, and is not promoted without consent."""
    source, former, leader, other = both_on_timeline_2(context)
    set_source(leader, {"host": hosts([former, source])})
    wait_not_followed(leader)
    leader.ctl("restart", leader.name, "--force")
    wait_not_followed(leader)
    set_source(leader, None)
    wait_alarm(leader, "promotion-blocked", "same number")
    wait_renewals(leader, 2)
    assert leader.sql("select pg_is_in_recovery()") == [(True,)]
    leader.ctl("demote-cluster", "--force", "--accept-loss", "--host", hosts([former, source]))
    reinit_site(source, leader, other)


@case("foreign-remote-recloned")
def recloned(context):
    """With the defaults, the site is cloned again. The data that it moves aside still starts, and has its own rows."""
    source, former, leader, other = both_on_timeline_2(context, auto_reclone=True)
    set_source(leader, {"host": hosts([former, source])})
    for node in (leader, other):
        wait_for("the source's row", lambda n=node: sites_of(n) == [("a",)], 90, 0.3)
    old, = old_directories(leader)
    rows = leader.exec("sh", "-ec", f"rm {old}/standby.signal; echo 'select count(*) from rows' |"
                       f" postgres --single -D {old} -c synchronous_standby_names= postgres")
    assert 'count = "50000"' in rows, rows


@case("foreign-remote-standby-host")
def standby_host(context):
    """The host is a standby, and returns only after the demotion. The promotion needs consent."""
    source, former, leader, _ = both_on_timeline_2(context)
    catch_up(source, former)
    set_source(leader, {"host": former.ip, "port": 1})
    standby_leader([leader])
    set_source(leader, {"port": 5432})
    wait_not_followed(leader)
    set_source(leader, None)
    wait_alarm(leader, "promotion-blocked", "same number")
    leader.ctl("promote-cluster", "--force", "--accept-loss")
    assert answers(leader, "/primary") and sites_of(leader) == [("b",)]


@case("foreign-remote-only-at-promotion")
def only_at_promotion(context):
    """The remote has no primary any more, so only the promotion can compare. Without the remote, it goes on."""
    source, former, leader, _ = both_on_timeline_2(context)
    source.ctl("demote-cluster", "--force", "--host", source.ip, "--port", "1")
    context.incomparable = dict.fromkeys((source, former), "belongs to the other site")
    set_source(leader, {"host": hosts([former, source])})
    standby_leader([leader])
    set_source(leader, None)
    wait_alarm(leader, "promotion-blocked", "same number")
    set_source(leader, {"host": hosts([former, source]), "port": 1})
    wait_for("the end of the promotion", lambda: "promotion-blocked" not in leader.alarms(), 30)
    leader.ctl("promote-cluster", "--force")
    assert sites_of(leader) == [("b",)]


@case("foreign-remote-on-earlier-timeline")
def earlier_timeline(context):
    """The site has gone on to timeline 3. The source's own timeline 2 still has a row that it lacks."""
    source, former, leader, other = both_on_timeline_2(context)
    wait_for("the switchover", lambda: answers(other, "/primary") or switch(leader, other) == 200, 60, 0.5)
    set_source(other, {"host": hosts([former, source])})
    leader = standby_leader([leader, other])
    set_source(leader, None)
    wait_alarm(leader, "promotion-blocked", "same number")
    leader.ctl("promote-cluster", "--force", "--accept-loss")
    assert sites_of(leader) == [("b",)]


@case("foreign-remote-set-back")
def set_back(context):
    """The remote's primary has lost WAL, and stays on its timeline. The site keeps its data, and raises an alarm."""
    cluster, a, b = two_sites(context, dcs={"postgresql": {"auto_reclone": True}})
    context.load().stop()
    primary = cluster.wait_leader()
    leader, _ = wait_site(b)
    primary.sql("select pg_switch_wal(); create table rows (site text)")
    copy = cluster.witness
    copy.exec("sh", "-ec", f"PGPASSWORD={PASSWORDS['replicator']} pg_basebackup -h {primary.ip} -U replicator"
              " -c fast -D /tmp/copy", timeout=120)
    primary.sql("insert into rows select 'b' from generate_series(1, 50000)", timeout=60)
    catch_up(primary, leader)
    copy.exec("sh", "-ec", "cd /tmp/copy; pg_ctl -D . -l log -w start -o '-c hba_file=pg_hba.conf "
              "-c ident_file=pg_ident.conf -c synchronous_standby_names='")
    set_source(leader, {"host": copy.ip})
    wait_not_followed(leader)
    copy.sql("insert into rows select 'a' from generate_series(1, 100000)", timeout=60)
    copy.exec("pg_ctl", "-D", "/tmp/copy", "-w", "stop")
    wait_renewals(leader, 4)
    copy.exec("sh", "-ec", "cd /tmp/copy; pg_ctl -D . -l log -w restart")
    wait_renewals(leader, 4)
    wait_not_followed(leader)
    assert not evidence.planned(leader, "move data aside")
    set_source(leader, {"host": hosts(a)})
    wait_site(b)
    wait_no_alarms(leader)


@case("remote-first-host-lost")
def first_host_lost(context):
    """The site has WAL that the source's failover discards. It is rewound although two hosts stay silent."""
    cluster, a, b = two_sites(context, dcs={"synchronous_mode_strict": True})
    context.load().stop()
    old = cluster.wait_leader()
    new = next(node for node in a if node is not old)
    leader, _ = wait_site(b)
    set_source(leader, {"host": hosts([old, old, new])})
    wait_for("the order", lambda: hosts([old, old, new]) in leader.sql("show primary_conninfo")[0][0], 30)
    catch_up(old, new)
    new.cut_wal(old)
    old.sql("create table discarded ()", options=LOCAL)
    catch_up(old, leader)
    for node in b:
        node.cut_ports([old], [5432])
    old.kill()
    wait_for("the promotion", lambda: answers(new, "/primary"), 60, 0.2)
    new.sql("create table kept as select 1", options=LOCAL, timeout=30)
    wait_for("the rewind", lambda: evidence.planned(leader, "pg_rewind"), 60, 0.5)
    for node in b:
        wait_for("the repair", lambda n=node: n.sql("select to_regclass('discarded') from kept") == [(None,)], 150, 0.5)
    assert f"pgvigilctl reinit {leader.name}" not in leader.logs()
    new.heal()
    old.start()
    cluster.wait_sync(90, old)


@case("given-up-timeline-outlasts-restart")
def given_up_timeline(context):
    """Only a member that is down has the source's timeline 2. After a restart, the promotion still skips it."""
    cluster, a, b = two_sites(context)
    context.load().stop()
    former = cluster.wait_leader()
    source = next(node for node in a if node is not former)
    ahead, behind = wait_site(b)
    behind.stop()
    assert switch(former, source) == 200
    source.sql("create table later as select 1", timeout=30)
    wait_for("timeline 2", lambda: ahead.sql("table later") and ahead.rest("/patroni")[1]["timeline"] == 2, 60, 0.2)
    set_source(ahead, {"port": 1})
    wait_renewals(ahead, 2)
    ahead.stop()
    behind.start()
    standby_leader([behind])
    wait_renewals(behind, 2)
    restart_sidecar(behind)
    standby_leader([behind])
    set_source(behind, None)
    wait_for("the dismissal", lambda: behind.ctl("dismiss", "member", ahead.name, "--force"), 30, 0.5)
    wait_for("the promotion", lambda: answers(behind, "/primary"), 60, 0.5)
    assert timeline_of(behind) == 3, json.dumps(behind.rest("/history")[1])
    ahead.start()
    wait_for("the repair", lambda: ahead.sql("select to_regclass('later')") == [(None,)], 120, 0.5)
