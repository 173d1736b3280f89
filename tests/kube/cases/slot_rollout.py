"""A rollout and the logical slots."""
import shlex

from kubelab.cluster import wait_for
from kubelab.release import CHART
from kubelab.tls import wait_rollout

from . import case

SLOTS = "select slot_name from pg_replication_slots where slot_type = 'logical' and not temporary"


@case("slot-rollout", own=True, **{"postgresql.parameters.wal_level": "logical"})
def slot_rollout(context):
    """The alarm's command declares a slot. A rollout waits for the standby's copy until the values accept the loss."""
    release, primary = context.up()
    standby = release.sync_standby()
    began = context.load().now()
    release.sql("select pg_create_logical_replication_slot('cdc', 'pgoutput', failover => true)")

    def alarm():
        raised = release.rest(primary, "/patroni")[1]["pgvigil"].get("alarms", [])
        return {each["code"]: each["message"] for each in raised}
    command = wait_for("the alarm", lambda: alarm().get("slot-undeclared"), 30, 1).split("run: ")[1]
    release.helm(*({"RELEASE": release.name, "CHART": str(CHART)}.get(word, word) for word in shlex.split(command)[1:]))
    release.values["settings.slots.cdc"] = {"type": "logical", "database": "postgres", "plugin": "pgoutput"}
    wait_for("the copy", lambda: release.sql(SLOTS, standby) == ["cdc"] and not alarm(), 150, 2)

    release.sql("select pg_switch_wal()")
    release.in_container(primary, "sidecar", "pgvigilctl", "reinit", standby, "--force")
    wait_for("the clone", lambda: release.healthy() and release.sql(SLOTS, standby) == [], 180, 2)
    release.upgrade(**{"podAnnotations.roll": "once"})
    wait_for("the Event", lambda: release.event("SlotNotCopied"), 240, 2)
    assert release.primary() == primary
    release.upgrade(**{"controller.acceptSlotLoss": True})
    wait_rollout(release)
    return context.settle(began)
