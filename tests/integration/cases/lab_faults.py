"""The harness itself: faults that do nothing."""
import signal

from lab import faults
from scenarios.members import roles, wait_renewals

from . import case


@case("idle-fault-noticed")
def idle_fault_noticed(context):
    """A signal that finds no process is reported, and so is a cut that drops no packet."""
    cluster = context.up()
    context.load()
    primary, standby = roles(cluster)
    primary.signal("^no-such-program", signal.SIGKILL)
    primary.cut_ports([standby], [9])
    standby.cut([cluster.witness])
    wait_renewals(primary, 3)
    standby.heal()
    reported = faults.injected.ineffective()
    assert len(reported) == 2 and all(primary.container in fault for fault in reported), reported
    faults.injected = faults.Faults()
    context.settle()
