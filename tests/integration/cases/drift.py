"""Members whose local files differ, or would not start."""
import json
import signal

from lab.cluster import wait_for
from lab.proc import SIDECAR
from scenarios.evidence import message
from scenarios.members import roles, wait_alarm, wait_no_alarms

from . import case


def differences(node):
    report = json.loads(node.exec("pgvigilctl", "doctor", "-f", "json", check=False))
    return [found["message"] for check in report["checks"] for found in check["findings"]
            if found["code"] == "members-differ"]


def reload_with(node, change=lambda config: None):
    config = node.cluster.config_of(node)
    change(config)
    node.configure(config)
    assert node.signal(SIDECAR, signal.SIGHUP)


@case("members-differ")
def members_differ(context):
    """doctor and the sidecars find a section and a password that differ. A broken file needs no reload to be found."""
    cluster = context.up(ttl=5)
    context.load()
    primary, standby = roles(cluster)
    assert not differences(primary)
    assert message("this raises an alarm if it lasts") not in "".join(node.logs() for node in cluster.nodes)

    reload_with(primary, lambda config: config.update(pooler={"password": "a-pooler-password"}))
    reload_with(cluster.witness, lambda config: config["restapi"]["authentication"].update(password="another"))
    standby.configure({**cluster.config_of(standby), "log": {"level": "a-secret"}})
    section = f"pooler.password is set on {primary} but not on {standby}"
    wait_for("doctor's finding", lambda: section in "".join(differences(primary)), 30, 0.5)
    wait_for("the section in the log", lambda: section in standby.logs(), 90, 1)
    wait_for("the password in the log", lambda: f"accepted on w but not on {primary}" in cluster.witness.logs(), 90, 1)
    wait_for("the broken file", lambda: "restart-would-fail" in standby.alarms(), 60, 1)
    wait_alarm(standby, "restart-would-fail", "log.level")
    assert "a-secret" not in str(standby.alarms())
    status, said = standby.rest("/reload", "POST", {})
    assert status == 409 and "log.level" in said
    assert not any("members-differ" in node.alarms() for node in cluster.nodes)

    for node in cluster.nodes:
        reload_with(node)
    wait_for("no difference", lambda: not differences(primary), 30, 0.5)
    wait_no_alarms(*cluster.nodes)
    context.settle()
