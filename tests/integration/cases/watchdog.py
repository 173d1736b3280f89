"""G4, with a FIFO and Patroni's testing driver in place of a device."""
import json
import os
import re
import signal
import threading

from lab.cluster import DATA, wait_for
from lab.docker import pid_of
from lab.proc import SIDECAR
from scenarios.members import restart_sidecar, switch

from . import case, now

FIFO = f"{DATA}/watchdog"


def with_watchdog(node, config):
    if not node.witness:
        config["watchdog"] = {"mode": "required", "driver": "testing", "device": FIFO, "safety_margin": 2}


class Device:
    """Makes the node's FIFO, and notes when a watchdog would have reset the node."""

    def __init__(self, context, node):
        node.exec("mkfifo", FIFO)
        self.fd = os.open(f"/proc/{pid_of(node.container)}/root{FIFO}", os.O_RDWR)
        self.timeout, self.expires, self.was_late = None, None, False
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()
        context.more.append(self.close)

    def run(self):
        while True:
            for word in re.findall(rb"Ctimeout=\d+\n|.", os.read(self.fd, 65536)):
                if word == b"X":
                    return
                self.was_late = self.fired()
                if word.startswith(b"C"):
                    self.timeout = int(word.split(b"=")[1])
                else:
                    self.expires = now() + self.timeout if word == b"1" else None

    def fired(self):
        expires = self.expires
        return self.was_late or (expires is not None and now() > expires)

    def close(self):
        os.write(self.fd, b"X")
        self.thread.join()
        os.close(self.fd)


def wait_armed(device, armed=True):
    wait_for(f"the watchdog is {'' if armed else 'dis'}armed", lambda: (device.expires is not None) == armed, 15)


@case("watchdog")
def watchdog(context):
    """Only a member with a device leads. Pause, restarts and a partition reset nothing; a frozen guard does."""
    cluster = context.make(ttl=5, edit=with_watchdog)
    cluster.start()
    a, b = cluster.data
    on_a = Device(context, a)
    assert cluster.wait_healthy() is a
    writer = context.load()
    wait_for("a timeout of ttl - safety_margin", lambda: on_a.timeout == 3, 10)
    assert b.rest("/patroni")[1]["watchdog_failed"] is True and "watchdog-failed" in b.alarms()
    assert "watchdog" in a.ctl("doctor", ok=False)
    assert switch(a, b) == 412
    on_b = Device(context, b)
    wait_for(f"{b} is a candidate", lambda: not any(
        member.get("tags", {}).get("nofailover") for member in a.rest("/cluster")[1]["members"]), 15)
    assert "watchdog_failed" not in b.rest("/patroni")[1] and on_b.timeout is None

    restart_sidecar(a)
    for pause in (True, False):
        a.rest("/config", "PATCH", {"pause": pause})
        wait_armed(on_a, not pause)
    wait_for("the end of the pause is recorded",
             lambda: not json.loads(cluster.key("pgvigil/release")).get("lifted"), 20)
    a.cut([b, cluster.witness])
    cluster.wait_leader(30, other_than=a)
    wait_armed(on_a, False)
    wait_armed(on_b)
    a.heal()
    cluster.wait_sync(standby=a)
    assert not on_a.fired() and not on_b.fired(), "a watchdog expired although the guard worked"

    b.signal(r"^\S*pgvigil-guard .*--lock", signal.SIGSTOP)
    b.signal(SIDECAR, signal.SIGSTOP)
    wait_for("the watchdog expires", on_b.fired, cluster.ttl, 0.01)
    assert a.sql("select pg_is_in_recovery()") == [(True,)], "promoted before the reset"
    b.kill()
    cluster.wait_leader(30, other_than=b)
    writer.wait_writes(30)
    b.start()
    context.settle()
