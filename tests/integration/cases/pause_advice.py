"""In a pause, a command that cannot proceed fails immediately, and the advice of members and doctor works."""
import json
import re

from lab import backup
from lab.cluster import wait_for
from scenarios import rejoin
from scenarios.archive import hold_shared_volume
from scenarios.backups import VOLUME
from scenarios.etcd import pause
from scenarios.members import other_than, pg_ctl, roles, streaming, wait_state
from scenarios.standby_cluster import hosts, two_sites, wait_rows, wait_site

from . import case

AT_ONCE_S = 20  # each of these commands would otherwise wait for a minute or more


def commands_in(text):
    return re.findall(r'"pgvigilctl (.*?)"', text)


def refusal(node, command):
    said = node.ctl(*command.split(), ok=False, timeout=AT_ONCE_S)
    assert said and "pause" in said, (command, said)
    return said


def remedy_of(node, code):
    report = json.loads(node.exec("pgvigilctl", "-c", node.config_path, "doctor", "-f", "json", check=False))
    return {each["code"]: each["remedy"] for check in report["checks"] for each in check["findings"]}.get(code, "")


@case("pause-refusals")
def refusals(context):
    """With a running leader, and with one whose server is down. The advised restart lets the commands proceed."""
    cluster = context.make(shared=True)
    hold_shared_volume(cluster)
    backup.enable(cluster, VOLUME)
    cluster.start()
    primary = cluster.wait_healthy()
    standby = other_than(cluster, primary)
    backup.start(*cluster.data)
    backup.wait_backups(primary, ["full"])
    context.load(lanes=1, pause=0.1)
    pause(cluster)
    cluster.etcd("put", "/service/demo/pgvigil/rollout", json.dumps({"revision": "r", "text": "the cluster is paused"}))
    never = ("upgrade --to 18 --force", "restore --latest --force", "demote-cluster --host 127.0.0.1 --force",
             "rollout --wait")
    for command in never:
        assert commands_in(refusal(primary, command)) == ["resume"], command
    refusal(primary, "switchover --force")
    refusal(primary, f"restart {standby} --scheduled 2099-01-01T00:00+00:00 --force")

    pg_ctl(cluster, primary, "stop", "-m", "fast")
    wait_state(cluster, primary, "stopped")
    postmaster, advised = standby.postmaster(), f"restart {primary}"
    need_the_leader = (f"reinit {standby} --force --wait", "backup")
    for command in need_the_leader:
        assert advised in commands_in(refusal(standby, command)), command
    for command in never:
        refusal(primary, command)
    assert standby.rest("/reinitialize", "POST", {})[0] == 503
    assert standby.postmaster() == postmaster
    assert commands_in(remedy_of(standby, "no-primary")) == commands_in(remedy_of(standby, "postgres-down"))
    assert advised in commands_in(remedy_of(standby, "no-primary"))

    standby.ctl(*advised.split(), "--force")
    wait_state(cluster, primary, "running")
    for command in need_the_leader:
        standby.ctl(*command.split())
    pause(cluster, False)
    assert context.settle() is primary


@case("pause-promote-cluster")
def promote_cluster(context):
    """A standby leader whose server is down is not promoted, until the restart that the refusal advises."""
    cluster, remote, site = two_sites(context)
    writer = context.load()
    leader, _ = wait_site(site)
    leader.ctl("pause", "--wait")
    pg_ctl(cluster, leader, "stop", "-m", "fast")
    wait_for("its member to notice", lambda: leader.rest("/patroni")[1]["pgvigil"]["rule"] == "pause", 20, 0.2)
    advised = f"restart {leader}"
    assert advised in commands_in(refusal(leader, "promote-cluster --force"))
    assert "standby_cluster" in leader.rest("/config")[1]
    leader.ctl(*advised.split(), "--force")
    wait_site(site)
    remote[0].ctl("demote-cluster", "--force", "--host", hosts(site), "--port", "5432")
    leader.ctl("promote-cluster", "--force")
    writer.wait_writes(30)
    assert cluster.wait_leader() is leader
    wait_rows(writer, site)


@case("pause-higher-limits-advice")
def higher_limits(context):
    """Two states look alike: replay is paused by request, or for a higher limit. Each gets its own remedy."""
    cluster = context.up(ttl=5)
    primary, standby = roles(cluster)
    context.load()
    pause(cluster)

    def advice():
        """doctor either quotes the member, or refers to one of its alarms."""
        remedy = remedy_of(primary, "replay-paused")
        alarm = re.search(r"its alarm ([\w-]+)", remedy)
        return standby.alarms().get(alarm[1], "") if alarm else remedy

    standby.sql("select pg_wal_replay_pause()")
    standby.sql(wait_for("a statement", lambda: re.search(r"SELECT \w+\(\)", advice()), 30, 0.3)[0])
    wait_for("replay", lambda: not remedy_of(primary, "replay-paused"), 30, 0.3)

    primary.ctl("edit-config", "--force", "-p", "max_connections=150")
    primary.ctl("restart", primary.name, "--force")
    command, *_ = wait_for("a command", lambda: commands_in(advice()), 30, 0.3)
    assert "pg_wal_replay_resume" not in primary.ctl("doctor", ok=False)
    primary.ctl(*command.split(), "--force")
    wait_for("the higher limit", lambda: standby.sql("show max_connections") == [("150",)], 30, 0.3)
    cluster.wait_sync(30, standby)
    pause(cluster, False)
    assert context.settle() is primary


@case("pause-diverged-advice")
def diverged(context):
    """A standby that a failover has left past the fork is rewound by the commands that it names."""
    old, new, third = rejoin.up_with_third(context)
    context.stop_writer()
    rejoin.catch_up(old, new)
    pause(context.cluster)
    new.cut_wal(old, third)
    old.sql("create table discarded ()", options="-c synchronous_commit=local")
    rejoin.catch_up(old, third)
    old.kill()
    wait_for("the leader key to expire", lambda: context.cluster.key("leader") is None, 30)
    new.ctl("failover", "--force", "--candidate", new.name, timeout=60)
    new.heal()

    def reason_with(words):
        said = third.rest("/patroni")[1]["pgvigil"]["reason"]
        return words in said and said

    for words in "twice", "follows":
        advice = wait_for(f"the advice with '{words}'", lambda w=words: reason_with(w), 60, 0.3)
        new.ctl(*commands_in(advice)[0].split(), "--force", timeout=90)
    wait_for("the stream", lambda: third.name in streaming(new), 60, 0.3)
    assert third.sql("select to_regclass('discarded')") == [(None,)] and not rejoin.old_directories(third)
    pause(context.cluster, False)
    old.start()
    context.load()
    assert context.settle() is new
