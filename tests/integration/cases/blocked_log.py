"""A member whose output nobody reads."""
import signal

from lab.cluster import DATA, wait_for
from scenarios.members import psql, roles, wait_alarm, wait_no_alarms
from scenarios.standbys import wait_commits

from . import case

THROUGH_A_PIPE = """#!/bin/sh
mkfifo /tmp/output; cat /tmp/output &
exec pgvigil-guard --supervise -- "$@" >/tmp/output 2>&1
"""
FLOOD = "do $$ begin for i in 1..3000 loop raise log '%', repeat('x', 1000); end loop; end $$"


@case("log-blocked")
def blocked(context):
    """The standby's output, which etcd shares, is not read. A switchover is refused, and a failover succeeds."""
    cluster = context.up(ttl=5)
    old, new = roles(cluster)
    context.load(pause=0.02)
    new.stop()
    new.on_volume(f"cat >{DATA}/run; chmod +x {DATA}/run", stdin=THROUGH_A_PIPE)
    new.docker_options = ("--entrypoint", f"{DATA}/run")
    new.recreate()
    cluster.wait_healthy()
    cluster.wait_sync(60, standby=new)
    psql(new, FLOOD)
    assert not new.alarms() and not new.metric("pgvigil_log_lines_dropped_total")

    new.signal("^cat /tmp/output", signal.SIGSTOP)
    psql(new, FLOOD)
    wait_alarm(new, "log-blocked")
    wait_for("the count", lambda: new.metric("pgvigil_log_lines_dropped_total") > 1000, 30, 0.3)
    wait_for("the member's key", lambda: "pgvigil_log_blocked" in cluster.key(f"members/{new.name}"), 30, 0.2)
    assert "log-blocked" in old.ctl("switchover", "--force", ok=False)
    assert cluster.leader() is old
    old.kill()
    assert cluster.wait_leader(40, other_than=old) is new
    wait_commits(context.writer, 10)

    new.signal("^cat /tmp/output", signal.SIGCONT)
    old.start()
    context.settle()
    wait_no_alarms(new)
    assert "log lines because the output was blocked" in new.logs()
