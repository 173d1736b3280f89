"""pgvigilctl does nothing other than what was asked, and stops when a member fails."""
import json
import signal

from lab.cluster import wait_for
from lab.proc import SIDECAR

from . import case, now, within


def exit_status(node, command):
    return int(node.exec("sh", "-c", f"pgvigilctl {command} >/dev/null 2>&1; echo $?", timeout=150))


@case("ctl-unsupported-options", short=True)
def unsupported_options(context):
    """An option, argument or REST key that is not implemented is refused before anything happens."""
    cluster = context.up()
    context.load()
    primary = cluster.leader()
    standby = next(node for node in cluster.data if node is not primary)
    postmasters = [primary.postmaster(), standby.postmaster()]
    for command in (f"reinit {standby} --scheduled 2099-01-05T03:00", f"--scheduled 2099-01-05T03:00 reinit {standby}",
                    f"restart --member {standby}", f"failover --candidate {standby} --leader other",
                    "pause --timeout 5", "reload --any", f"switchover {standby}", f"switchover -- {standby}",
                    "flush other switchover", "rollout a b", "restart" + f" {standby}" * 17):
        assert exit_status(primary, f"--force {command}") == 2, command
    assert standby.rest("/reinitialize", "POST", {"schedule": "2099-01-05T03:00Z"})[0] == 400
    for command in ("list demo -e -t -f tsv", "-k history -f json", "reload demo -r any --force",
                    "flush demo switchover -r any --force", "edit-config -q -s loop_wait=5 --force"):
        assert exit_status(primary, command) == 0, command
    assert [primary.postmaster(), standby.postmaster()] == postmasters
    assert exit_status(primary, f"restart --force -- {standby}") == 0
    assert primary.postmaster() == postmasters[0] and standby.postmaster() != postmasters[1]
    assert exit_status(primary, f"reinit {standby} --force --from-leader --wait") == 0
    context.settle()


@case("ctl-stops-at-failure")
def stops_at_failure(context):
    """restart and reinit leave the remaining members alone after a failure, and list shows its cause."""
    cluster = context.up()
    context.load()
    primary = cluster.leader()
    standby = next(node for node in cluster.data if node is not primary)
    postmaster = primary.postmaster()
    assert "Success" not in primary.ctl("reinit", primary.name, standby.name, "--force", ok=False)
    assert "Alarms" not in primary.ctl("list", "-e", "-f", "tsv")
    primary.ctl("edit-config", "--force", "-p", "shared_preload_libraries=no_such_library")
    wait_for("a pending restart", lambda: standby.rest("/patroni")[1].get("pending_restart"), 30)
    assert exit_status(primary, f"restart {standby} {primary} --force") == 1
    assert primary.postmaster() == postmaster
    for form in ("pretty", "tsv", "yaml", "json"):
        wait_for(f"the FATAL message in {form}", lambda form=form: "FATAL" in primary.ctl("list", "-f", form), 20, 0.3)

    wait_for("the fallback", lambda: standby.rest("/replica")[0] == 200, 60)
    rows = {row["Member"]: row for row in json.loads(primary.ctl("list", "-f", "json"))}
    assert "config-rejected" in [alarm["code"] for alarm in rows[standby.name]["Alarms"]]
    assert exit_status(primary, f"restart {standby} {primary} --force") == 1
    assert primary.postmaster() == postmaster

    primary.ctl("edit-config", "--force", "-p", "shared_preload_libraries=null")
    wait_for("recovery", lambda: not standby.alarms() and standby.rest("/replica")[0] == 200, 60)
    assert exit_status(primary, f"restart {standby} --force") == 0
    assert standby.signal(SIDECAR, signal.SIGSTOP) == 1
    began = now()
    primary.ctl("list")
    took = now() - began
    standby.signal(SIDECAR, signal.SIGCONT)
    context.settle()
    return within("list with a frozen member", took, 3)
