"""A clone that makes no progress."""
import signal

from lab.cluster import wait_for
from lab.proc import SIDECAR
from scenarios.members import roles

from . import case, now

ALARM = "transfer-stalled"


@case("clone-stalled")
def clone_stalled(context):
    """A slow clone raises no alarm. One that receives nothing does, and a restart of the sidecar repeats it."""
    cluster = context.up()
    context.load(pause=0.2)
    primary, standby = roles(cluster)
    slow = cluster.config_of(standby)
    slow["postgresql"]["basebackup"] = {"max-rate": "64k"}
    standby.stop()
    standby.wipe("pg/data")
    standby.configure(slow)
    standby.start()
    sender = "walsender.*sending backup"
    wait_for("the clone", lambda: primary.pids(sender), 90, 0.5)
    began = now()
    assert wait_for("a minute of it", lambda: standby.alarms().get(ALARM) or now() > began + 65, 90, 1) is True
    assert primary.signal(sender, signal.SIGSTOP)
    wait_for("the alarm", lambda: ALARM in standby.alarms(), 120, 1)
    assert "no progress" in primary.ctl("doctor", ok=False)
    standby.configure(cluster.config_of(standby))
    standby.signal(SIDECAR, signal.SIGKILL)
    cluster.wait_sync(120, standby=standby)
    primary.signal(sender, signal.SIGCONT)
    context.settle()
    assert ALARM not in standby.alarms()
