"""The advice for a member that has not fully rejoined works, and needs no clone."""
from lab.cluster import wait_for
from scenarios import evidence
from scenarios.members import roles
from scenarios.rejoin import catch_up, diverge, kill_postmaster

from . import case


def doctor(node):
    return node.ctl("doctor", ok=None)


@case("advice-limit-lowered-while-away")
def limit_lowered(context):
    """pg_rewind brings the lower limit in pg_control, but the WAL to replay still has a higher one."""
    cluster = context.up(ttl=5, dcs={"postgresql": {"parameters": {"max_connections": 200}}})
    context.load()
    old, new = roles(cluster)
    new.cut_wal(old)
    old.sql("create table lonely()", options="-c synchronous_commit=local")
    old.kill()
    cluster.wait_leader(60, other_than=old)
    new.heal()
    for limit in (150, 50):
        new.ctl("edit-config", "--force", "-p", f"max_connections={limit}")
        wait_for("the pending restart", lambda: new.rest("/patroni")[1].get("pending_restart"), 30)
        new.ctl("restart", "--force", new.name)
        assert new.sql("show max_connections") == [(str(limit),)]
    old.start()
    cluster.wait_sync(120, old)
    catch_up(new, old)
    assert 'run "pgvigilctl restart"' in old.alarms()["config-rejected"], old.alarms()
    assert "edit-config" not in doctor(new), doctor(new)
    new.ctl("restart", "--force", old.name)
    wait_for("the alarm's end", lambda: "config-rejected" not in old.alarms(), 30)
    assert old.sql("show max_connections") == [("50",)]
    context.settle()


@case("advice-stopped-in-pause")
def stopped_in_pause(context):
    cluster = context.up()
    context.load()
    primary, standby = roles(cluster)
    primary.ctl("pause", "--wait")
    kill_postmaster(standby)
    wait_for("the advice", lambda: f"pgvigilctl restart {standby}" in doctor(primary), 30, 1)
    assert "reinit" not in doctor(primary)
    primary.ctl("restart", "--force", standby.name)
    primary.ctl("resume", "--wait")
    context.settle()


@case("advice-rewind-is-off")
def rewind_is_off(context):
    cluster, old = diverge(context, {"use_pg_rewind": False})
    wait_for("the advice", lambda: "is off; turn it on" in old.rest("/patroni")[1]["pgvigil"]["reason"], 40)
    for _ in range(2):
        assert "is off; turn it on" in old.ctl("restart", "--force", old.name, ok=False)
    cluster.leader().ctl("edit-config", "--force", "-s", "postgresql.use_pg_rewind=true")
    context.settle()
    assert evidence.planned(old, "pg_rewind")
