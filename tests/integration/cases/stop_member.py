"""pgvigilctl stop keeps one member's PostgreSQL down, until pgvigilctl start."""
from lab.cluster import wait_for
from scenarios.in_place import findings
from scenarios.members import streaming
from scenarios.stall import holds, rejoined, stop_postmaster, up

from . import case


def is_stopped(node):
    status = node.rest("/patroni")[1]
    return status["state"] in ("stopped", "crashed") and "pgvigilctl start" in status["pgvigil"]["reason"]


@case("stop-member")
def stop_member(context):
    """A primary hands over. It stays stopped in a new container, keeps its etcd vote, and returns on request."""
    old, new = up(context)
    cluster = context.cluster
    for name in ("nosuch", cluster.witness.name):
        assert "no data member named" in new.ctl("stop", name, "--force", ok=False)
    for wrong in ([old.name], {old.name: "true"}):
        assert new.rest("/config", "PATCH", {"stopped_members": wrong})[0] == 400
    assert "was not stopped" in new.ctl("start", old.name, ok=False)
    for _ in range(2):
        assert "is stopped" in new.ctl("stop", old.name, "--force")
    assert cluster.wait_leader(60, other_than=old) is new
    old.kill()
    wait_for("the end of its key", lambda: not cluster.key(f"members/{old.name}"), 60, 0.5)
    assert "does not report" in new.ctl("stop", old.name, "--force")
    old.start()
    wait_for("the stop after a restart", lambda: is_stopped(old), 60, 0.3)
    assert "member-stopped" in findings(new)
    assert "pgvigilctl start" in new.ctl("reinit", old.name, "--force", ok=False)
    assert "pgvigilctl start" in new.ctl("restart", old.name, "--force", ok=False)

    cluster.witness.kill()
    holds("the quorum", 12, lambda: is_stopped(old) and not streaming(new))
    context.writer.wait_writes(30)
    cluster.witness.start()
    new.ctl("start", old.name)
    rejoined(context, old)
    assert "member-stopped" not in findings(new)
    assert context.settle() is new


@case("stop-member-hung")
def hung(context):
    """A hung primary that is not replaced automatically is stopped, in a pause too."""
    old, new = up(context, dcs={"primary_stall_timeout": 0})
    new.ctl("pause", "--wait")
    stop_postmaster(old)
    assert "no standby takes over" in new.ctl("stop", old.name, "--force")
    new.ctl("failover", "--candidate", new.name, "--force")
    assert context.cluster.wait_leader(60, other_than=old) is new
    new.ctl("resume")
    context.writer.wait_writes(60)
    assert is_stopped(old)
    new.ctl("start", old.name)
    rejoined(context, old)
    assert context.settle() is new


@case("stop-member-every")
def every(context):
    """A standby leaves the synchronous set, and members start again although none leads."""
    primary, standby = up(context)
    primary.ctl("stop", standby.name, "--force")
    context.writer.wait_writes(30)
    primary.ctl("stop", primary.name, "--force")
    for node in standby, primary:
        primary.ctl("start", node.name)
    rejoined(context, standby)
    assert context.settle() is primary


@case("stop-member-after-pause")
def after_pause(context):
    """A primary that went down in a pause and is then stopped does not keep its standby from taking over."""
    old, new = up(context)
    new.ctl("pause", "--wait")
    old.kill()
    old.start()
    wait_for("the restarted sidecar", lambda: old.rest("/patroni")[1]["pgvigil"]["rule"] == "pause", 60, 0.3)
    new.ctl("stop", old.name, "--force")
    new.ctl("resume")
    assert context.cluster.wait_leader(60, other_than=old) is new
    new.ctl("start", old.name)
    rejoined(context, old)
    assert context.settle() is new
