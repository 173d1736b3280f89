"""A cluster with intact data gets a primary, also if no server opens for sessions (V1 to V3)."""
import json
import re
import signal

from lab import stall
from lab.cluster import BIN, DATA, wait_for
from lab.docker import docker
from lab.proc import SIDECAR
from scenarios import evidence
from scenarios.members import restart_sidecar, roles, streaming
from scenarios.promotion import follow_remote
from scenarios.rejoin import ASYNC, PGDATA, catch_up, kill_postmaster, timeline, up
from scenarios.slots import patch
from scenarios.standbys import set_delay, wait_confirmed_twice

from . import case, now

SKIP_WARNING = "because the numbers between were taken"
STRICT = {"synchronous_mode_strict": True}
SSH_LIKE = {"recovery_conf": {"restore_command": "if [ -e /shared/down ]; then exit 255; else exit 1; fi"}}


def overflow_snapshot(context, primary, standbys):
    """Leaves a transaction with 100 subtransactions open across a checkpoint and the standbys' restartpoints."""
    primary.sql("create table nested (n int)")
    session = primary.connect()
    context.more.append(session.close)
    session.cursor().execute("savepoint s; insert into nested values (1);" * 100)
    primary.sql("checkpoint", timeout=60)
    for standby in standbys:
        catch_up(primary, standby)
        standby.sql("checkpoint", timeout=60)


def restart_closed(standby):
    """Restarts a standby, which then streams and accepts no session."""
    former = standby.postmaster()
    kill_postmaster(standby)
    wait_for("it streams again",
             lambda: standby.postmaster() not in (former, None) and standby.pids("walreceiver streaming"), 60, 0.3)
    assert standby.rest("/patroni")[1]["state"] == "starting"


def wait_alarm(node):
    return wait_for("the alarm no-primary", lambda: node.alarms().get("no-primary"), 60, 0.3)


def assert_no_alarm_was_raised(cluster):
    assert not [node for node in cluster.data if "alarm no-primary" in node.logs()]


@case("subtransactions-power-cut", short=True)
def power_cut(context):
    """All nodes lose power during a transaction with 100 subtransactions."""
    primary, standby = up(context)
    overflow_snapshot(context, primary, [standby])
    for node in context.cluster.nodes:
        node.kill()
    context.cluster.start()
    assert context.settle().sql("select count(*) from nested") == [(0,)]


@case("subtransactions-primary-alone")
def primary_alone(context):
    """The same on a later timeline, and only the former primary returns."""
    standby, primary = up(context, ttl=5)
    standby.ctl("switchover", "--force")
    context.cluster.wait_sync(standby=standby)
    overflow_snapshot(context, primary, [])
    for node in context.cluster.nodes:
        node.kill()
    context.cluster.start([primary, context.cluster.witness])
    assert context.settle(sync=False) is primary


def closed_standby_takes_over(context, restart_sidecar):
    primary, standby = up(context, ttl=5, dcs=STRICT)
    overflow_snapshot(context, primary, [standby])
    restart_closed(standby)
    context.writer.wait_writes()
    primary.sql("select pg_switch_wal()")
    if restart_sidecar:
        assert standby.signal(SIDECAR, signal.SIGKILL)
    context.writer.wait_writes()
    primary.kill()
    assert context.cluster.wait_leader() is standby
    wait_for("commits wait", lambda: standby.sql("select pid from pg_stat_activity where wait_event = 'SyncRep'"), 30)
    assert all(ack.node == primary.name for ack in context.writer.acks)
    primary.start()
    assert context.settle() is standby


@case("subtransactions-strict", short=True)
def strict(context):
    """A standby that acknowledges commits without having opened takes over, and keeps strict mode."""
    closed_standby_takes_over(context, False)


@case("subtransactions-strict-new-sidecar")
def strict_new_sidecar(context):
    """The same with a sidecar that has not started that server."""
    closed_standby_takes_over(context, True)


@case("subtransactions-strict-clone")
def strict_clone(context):
    """A new clone becomes synchronous although it cannot open before a commit that waits for it."""
    primary, standby = up(context, ttl=5, dcs=STRICT)
    overflow_snapshot(context, primary, [])
    former = standby.postmaster()
    standby.ctl("reinit", "--force", standby.name)
    wait_for("the clone streams",
             lambda: standby.postmaster() not in (former, None) and standby.pids("walreceiver streaming"), 120, 0.3)
    wait_for("it is synchronous", lambda: context.cluster.sync_standbys() == [standby.name], 30, 0.3)
    context.writer.wait_writes()
    assert standby.rest("/patroni")[1]["state"] == "starting"
    primary.kill()
    assert context.cluster.wait_leader() is standby
    primary.start()
    assert context.settle() is standby


@case("subtransactions-quorum")
def quorum(context):
    """Voters that never open elect one of them."""
    primary, _ = up(context, data=3, dcs={"synchronous_mode": "quorum"})
    cluster = context.cluster
    standbys = [node for node in cluster.data if node is not primary]
    wait_for("two voters", lambda: len(cluster.sync_standbys()) == 2, 60, 0.3)
    overflow_snapshot(context, primary, standbys)
    for node in [primary, *standbys]:
        node.kill()
    cluster.start(standbys)
    assert context.settle() in standbys


@case("subtransactions-outside-sync")
def outside_sync(context):
    """A closed standby that lacks commits does not take over, and the command in its alarm promotes it."""
    primary, standby = up(context, ttl=5)
    overflow_snapshot(context, primary, [standby])
    standby.stop()
    context.writer.wait_writes()
    primary.kill()
    standby.start()
    wait_for("the remedy", lambda: "pgvigilctl failover" in wait_alarm(standby), 60, 0.3)
    assert standby.rest("/patroni")[1]["state"] == "starting"
    standby.ctl("failover", "--candidate", standby.name, "--force")
    context.writer.wait_writes()
    assert "no-primary" not in standby.alarms()


@case("subtransactions-standby-cluster")
def standby_cluster(context):
    """A standby cluster whose servers never open is promoted after the loss of its remote."""
    remote, leader, other = follow_remote(context)
    overflow_snapshot(context, remote, [leader, other])
    context.writer.stop()
    catch_up(remote, other)
    remote.exec(f"{BIN}/pg_ctl", "-D", "/tmp/old", "-m", "immediate", "stop")
    for node in (leader, other):
        node.kill()
    context.cluster.start([leader, other])
    wait_for("etcd", lambda: leader.ctl("list"), 60, 0.5)
    leader.ctl("promote-cluster", "--force")
    assert not context.writer.missing(context.cluster.wait_leader())


@case("delayed-sync-standby-takes-over")
def delayed(context):
    """After a power cut, a standby with recovery_min_apply_delay proves the WAL that it has not replayed."""
    primary, standby = up(context, ttl=5)
    set_delay(primary, standby, "1h")
    wait_confirmed_twice(context.cluster)
    primary.kill()
    standby.kill()
    standby.start()
    assert context.settle(sync=False) is standby


@case("login-refused-power-cut")
def login_refused(context):
    """No server accepts the sidecar's login. Applications get a primary, on which the role can be repaired."""
    primary, standby = up(context, ttl=5)
    context.writer.stop()
    primary.sql("create role rescue superuser login password 'rescue'")
    for node in (primary, standby):
        assert node.signal(SIDECAR, signal.SIGSTOP)
    primary.sql("alter role postgres nologin")
    for node in context.cluster.nodes:
        node.kill()
    context.cluster.start()
    leader = context.cluster.wait_leader(90)
    assert "probe-failing" in leader.alarms()
    leader.exec(f"{BIN}/psql", "host=/tmp user=rescue password=rescue dbname=postgres",
                "-c", "alter role postgres login")
    assert not context.writer.missing(context.cluster.wait_healthy())


def crash_without_archive(context, primary):
    """False if the command has ended the standby before the primary released its key. That one restarts in place."""
    def promoted():
        return context.writer.acks[-1].timeline != context.writer.acks[0].timeline

    starts = evidence.planned(primary, "start primary")
    primary.exec("touch", "/shared/down")
    kill_postmaster(primary)
    wait_for("a new timeline, or a restart in place",
             lambda: promoted() or evidence.planned(primary, "start primary") > starts, 60)
    return promoted()


@case("restore-command-fatal", short=True)
def restore_command_fatal(context):
    """restore_command exits with 255. A member of /sync leads without the archive, and the other rejoins."""
    primary, standby = up(context, shared=True, dcs={"postgresql": SSH_LIKE})
    for _ in range(3):
        if crash_without_archive(context, primary):
            break
        primary.exec("rm", "/shared/down")
        wait_for("streaming", lambda: standby.name in streaming(primary), 60)
        wait_for("restore_command", lambda: standby.sql("show restore_command") != [("",)], 60)
        context.cluster.wait_healthy()
    else:
        raise AssertionError("the primary has restarted in place three times")
    context.settle()


@case("restore-command-fatal-while-streaming")
def restore_command_fatal_while_streaming(context):
    """Only history files fail, so the former primary starts as a standby, and the restarted successor streams from it.
    That does not bring back the command that ended its promotion."""
    command = "if [ -e /shared/down ]; then case %f in *.history) sleep 1; exit 255;; esac; fi; exit 1"
    primary, standby = up(context, shared=True, dcs={"postgresql": {"recovery_conf": {"restore_command": command}}})
    primary.exec("touch", "/shared/down")
    kill_postmaster(primary)
    wait_for("a new timeline", lambda: context.writer.acks[-1].timeline != context.writer.acks[0].timeline, 60)
    standby.exec("rm", "/shared/down")
    context.settle()


@case("restore-command-fatal-asynchronous")
def restore_command_fatal_asynchronous(context):
    """An asynchronous standby gives up the archive only on request. A former primary does not need it."""
    primary, standby = up(context, ttl=5, shared=True, dcs={**ASYNC, "postgresql": SSH_LIKE})
    primary.exec("touch", "/shared/down")
    primary.kill()
    wait_for("the cause", lambda: "restore_command" in wait_alarm(standby), 60, 0.3)
    assert standby.sql("select pg_is_in_recovery()") == [(True,)]
    standby.ctl("failover", "--candidate", standby.name, "--force")
    context.writer.wait_writes()
    standby.kill()
    standby.start()
    context.writer.wait_writes()
    assert all(node == primary.name for node, _, _ in context.writer.stop().missing(standby))


def stop_and_start(context, dcs, witness_first):
    primary, standby = up(context, dcs=dcs)
    primary.sql("create unlogged table cache as select generate_series(1, 100)")
    stopped = [standby, context.cluster.witness, primary] if witness_first else [standby, primary]
    for node in stopped:
        node.stop()
    context.cluster.start(stopped if witness_first else [primary, standby])
    assert context.settle(sync=dcs is not ASYNC) is primary
    assert primary.sql("select count(*) from cache") == [(100,)]
    assert timeline(primary) == 1


@case("unlogged-kept", short=True)
def unlogged(context):
    """A cluster that is stopped cleanly keeps its unlogged tables, its primary and its timeline."""
    stop_and_start(context, {}, False)


@case("unlogged-kept-asynchronous")
def unlogged_asynchronous(context):
    """The same if etcd stops first, and the standby could take over without the last commits."""
    stop_and_start(context, ASYNC, True)


@case("unlogged-kept-strict")
def unlogged_strict(context):
    """The same in strict mode, where the stopped standby stays in /sync."""
    stop_and_start(context, STRICT, False)


@case("last-leader-set-back")
def set_back(context):
    """The primary's volume is set back to an earlier clean shutdown. It does not lead, and the standby does."""
    primary, standby = up(context, ttl=5)
    standby.stop()
    primary.stop()
    primary.on_volume(f"cp -a {DATA}/pg {DATA}/snapshot")
    context.cluster.start([primary, standby])
    assert context.cluster.wait_healthy() is primary
    wait_confirmed_twice(context.cluster)
    # The socket's lock file outlives the data, and its PID is in use after the restart.
    primary.exec("sed", "-i", "1s/.*/1/", "/tmp/.s.PGSQL.5432.lock")
    primary.kill()
    standby.kill()
    primary.on_volume(f"rm -r {DATA}/pg && mv {DATA}/snapshot {DATA}/pg")
    primary.start()
    wait_for("the refusal", lambda: "lacks WAL" in wait_alarm(primary), 60, 0.3)
    assert primary.sql("select pg_is_in_recovery()") == [(True,)]
    standby.start()
    assert context.settle() is standby


@case("cluster-set-back-with-archive")
def all_set_back(context):
    """Every volume, etcd's too, is set back to a clean shutdown. The archived timeline is not written again."""
    archive = {"parameters": {"archive_mode": "on", "archive_command": f"mkdir -p {DATA}/wal && cp %p {DATA}/wal/%f"},
               "recovery_conf": {"restore_command": f"cp {DATA}/wal/%f %p"}}
    primary, standby = up(context, ttl=5, dcs={"postgresql": archive})

    def while_stopped(script):
        for node in (standby, primary, context.cluster.witness):
            node.stop()
            node.on_volume(f"cd {DATA}; mkdir -p pg snapshot; {script}")
        context.cluster.start()
        return timeline(context.cluster.wait_healthy())
    assert while_stopped("cp -a pg etcd snapshot/") == 1
    context.writer.wait_writes()
    assert while_stopped("rm -r pg etcd; mv snapshot/* .") == 2
    assert context.settle() is primary


@case("subtransactions-failover-in-pause")
def in_pause(context):
    """A leader that keeps the key without a server yields to a closed standby on request."""
    primary, standby = up(context, ttl=5, dcs=STRICT)
    overflow_snapshot(context, primary, [standby])
    restart_closed(standby)
    primary.ctl("pause", "--wait")
    context.writer.stop()
    kill_postmaster(primary)
    wait_for("the remedy", lambda: "pgvigilctl failover" in wait_alarm(standby), 60, 0.3)
    standby.ctl("failover", "--candidate", standby.name, "--force")
    assert context.cluster.wait_leader() is standby
    assert not context.writer.missing(standby)


@case("start-timeout-zero", short=True)
def start_timeout_zero(context):
    """With primary_start_timeout 0, only a crash replaces the primary: no new sidecar, lost session or restart."""
    primary, standby = up(context, dcs={"primary_start_timeout": 0})
    postmaster, began = primary.postmaster(), now()
    for _ in range(3):
        assert primary.signal(SIDECAR, signal.SIGKILL)
        wait_for("the new sidecar", lambda: primary.rest("/patroni")[1]["pgvigil"]["rule"] == "idle", 30)
        assert primary.sql("select pg_terminate_backend(pid) from pg_stat_activity where application_name = 'pgvigil'")
        wait_confirmed_twice(context.cluster)
    assert primary.postmaster() == postmaster
    assert not [at for at, node in context.writer.failures if node == primary.name and at > began]
    assert primary.rest("/restart", "POST", {}, timeout=60)[0] == 200
    assert context.cluster.wait_healthy() is primary
    context.writer.wait_writes()
    context.cluster.wait_sync()
    primary.kill()
    assert context.settle(sync=False) is standby
    assert_no_alarm_was_raised(context.cluster)


@case("failover-during-crash-recovery")
def during_recovery(context):
    """An asynchronous primary recovers slowly. The command in the standby's alarm replaces it at once."""
    cluster = context.make(ttl=5, dcs=ASYNC)
    stall.install(cluster.data)
    cluster.start()
    primary, standby = roles(cluster)
    wait_for("the standby streams", lambda: standby.name in streaming(primary), 120, 0.3)
    writer = context.load(pause=0.02)
    stall.hang(primary, ms=1000, directory=f"{PGDATA}/base")  # recovery first syncs about 900 files there
    kill_postmaster(primary)
    assert f"pgvigilctl failover --candidate {standby.name}" in wait_alarm(standby)
    assert primary.rest("/patroni")[1]["state"] == "starting"
    standby.ctl("failover", "--candidate", standby.name, "--force")
    wait_for("a commit on the standby", lambda: writer.acks[-1].node == standby.name, 30)
    stall.end_stall(primary)


def other_leads_and_is_lost(context, first, second):
    first.stop()
    wait_for("commits on the other", lambda: context.writer.acks[-1].node == second.name, 60)
    wait_for("/history", lambda: context.cluster.key("history"), 30, 0.2)
    second.kill()
    first.start()


@case("check-timeline", short=True)
def check_timeline(context):
    """A member that has missed a timeline waits for the one that has it."""
    first, second = up(context, ttl=5, dcs={**ASYNC, "check_timeline": True})
    other_leads_and_is_lost(context, first, second)
    wait_for("the refusal", lambda: "check_timeline" in wait_alarm(first), 60, 0.3)
    second.start()
    assert timeline(context.settle(sync=False)) == 3
    assert SKIP_WARNING not in first.logs() + second.logs()


def replace_and_rejoin(context, old, new, expected_timeline):
    """The stopped member replaces the primary without meeting it. Only that primary's commits may be lost."""
    old.kill()
    new.start()
    assert timeline(context.cluster.wait_leader()) == expected_timeline
    old.start()
    wait_for("the other follows", lambda: old.name in streaming(new), 90, 0.3)
    assert all(node == old.name for node, _, _ in context.writer.stop().missing(new))


@case("timeline-not-reused")
def timeline_not_reused(context):
    """Without check_timeline, members that lead in turn and never meet each take a new number."""
    first, second = up(context, ttl=5, dcs={**ASYNC, "maximum_lag_on_failover": 1 << 30})
    cluster = context.cluster
    other_leads_and_is_lost(context, first, second)
    assert timeline(cluster.wait_leader()) == 3
    wait_for("it is recorded", lambda: cluster.key("pgvigil/timeline") == "3", 30, 0.2)
    replace_and_rejoin(context, first, second, expected_timeline=4)


def skip_finding(node):
    report = json.loads(node.exec("pgvigilctl", "-c", node.config_path, "doctor", "-f", "json", check=False))
    return next((each for check in report["checks"] for each in check["findings"]
                 if each["code"] == "timeline-skipped"), None)


@case("timeline-skipped-acknowledged")
def skip_acknowledged(context):
    """doctor warns only once pg_receivewal has streamed, here from a standby, and then until its command is run."""
    first, second = up(context, ttl=5, dcs={**ASYNC, "maximum_lag_on_failover": 1 << 30})
    client = f"-d 'host={first.ip} user=replicator password=demo-replication'"
    cluster, keeper = context.cluster, context.cluster.witness
    other_leads_and_is_lost(context, first, second)
    assert timeline(cluster.wait_leader()) == 3
    keeper.exec("sh", "-ec", f"mkdir /tmp/wal; pg_basebackup {client} -D /tmp/base -c fast -r 10M")
    assert not skip_finding(first)
    second.start()
    wait_for("the other follows", lambda: second.name in streaming(first), 90, 0.3)
    first.ctl("edit-config", "--force", "-s", "postgresql.basebackup.max-rate=10M")
    first.ctl("reinit", second.name, "--force", "--wait")
    wait_for("the clone follows", lambda: second.name in streaming(first), 90, 0.3)
    assert not skip_finding(first)
    docker("exec", "-d", keeper.container, "sh", "-c",
           f"exec pg_receivewal {client.replace(first.ip, second.ip)} -D /tmp/wal")
    wait_for("the record", lambda: cluster.key("pgvigil/receiver"), 30, 0.2)
    assert keeper.signal(r"^\S*pg_receivewal", signal.SIGKILL)
    first.ctl("switchover", "--force")
    assert timeline(cluster.wait_leader(other_than=first)) == 4
    wait_for("the former primary follows", lambda: first.name in streaming(second), 90, 0.3)
    finding = wait_for("the warning", lambda: skip_finding(second), 30, 0.5)
    second.ctl(*re.findall('"pgvigilctl (.*?)"', finding["remedy"])[0].split(), "--force")
    wait_for("its end", lambda: not skip_finding(second), 30, 0.5)
    assert not first.alarms() and not second.alarms()


@case("timeline-skipped-second-archive")
def skipped_second_archive(context):
    """The manual's remedy restores across a skipped number from an archive that pg_receivewal fills."""
    first, second = up(context, ttl=5, dcs={**ASYNC, "maximum_lag_on_failover": 1 << 30})
    client = f"-d 'host={first.ip} user=replicator password=demo-replication'"
    keeper = context.cluster.witness
    patch(context.cluster, {"slots": {"barman": {"type": "physical"}}})
    slot = "select 1 from pg_replication_slots where slot_name = 'barman'"
    wait_for("the slot and its copy", lambda: first.sql(slot) and second.sql(slot), 30)
    keeper.exec("sh", "-ec", f"mkdir /tmp/wal; pg_basebackup {client} -D /tmp/base -c fast -X none")
    other_leads_and_is_lost(context, first, second)
    assert timeline(context.cluster.wait_leader()) == 3
    wait_for("the warning", lambda: SKIP_WARNING in first.logs(), 30, 0.2)
    restart_sidecar(first)
    wait_for("the new sidecar's warning", lambda: first.logs().count(SKIP_WARNING) == 2, 30, 0.2)
    assert [row["TL"] for row in json.loads(first.ctl("history", "-f", "json"))] == [1]
    assert "barman" in wait_for("doctor's warning", lambda: skip_finding(keeper), 30, 0.5)["message"]
    first.sql("create table later as select generate_series(1, 500)")
    first.sql("select pg_switch_wal()")
    end = first.sql("select pg_logical_emit_message(true, 'test', 'end')::text")[0][0]
    keeper.exec("sh", "-ec", f"pg_receivewal {client} -S barman -D /tmp/wal -n -E {end}")
    keeper.exec("sh", "-ec", """cd /tmp/base; touch recovery.signal; echo local all all trust >pg_hba.conf
        test ! -e /tmp/wal/00000002.history
        printf '%s\\n' "restore_command='cp /tmp/wal/%f %p'" recovery_target_timeline=3 hot_standby=off >postgresql.conf
        pg_ctl -D . -o '-k /tmp' -l /tmp/restore.log -W start""")
    count = ("psql", "-h", "/tmp", "-Atc", "select count(*) from later")
    assert wait_for("the end of recovery", lambda: keeper.exec(*count), 90, 0.5) == "500"


@case("timeline-lost-before-published")
def timeline_lost_before_published(context):
    """A new primary commits and is lost without /history. Its successor forks at the same position."""
    first, second = up(context, ttl=5, dcs={**ASYNC, "maximum_lag_on_failover": 1 << 30})
    cluster = context.cluster
    first.stop()
    wait_for("commits on the other", lambda: context.writer.acks[-1].node == second.name, 60)
    second.sql("create table abandoned as select generate_series(1, 1000)")
    second.sql("checkpoint", timeout=60)
    wait_for("/history", lambda: cluster.key("history"), 30, 0.2)
    assert second.signal(SIDECAR, signal.SIGSTOP)
    cluster.etcd("del", "/service/demo/history", node=cluster.witness)
    replace_and_rejoin(context, second, first, expected_timeline=3)
    context.compare_copies()
