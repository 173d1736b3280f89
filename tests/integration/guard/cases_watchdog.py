"""G4: the guard drives a watchdog, here a FIFO with the protocol of Patroni's testing driver."""
import os
import struct

import wire
from cases import check

OFF, AUTOMATIC, REQUIRED = range(3)
SLEEP = ['/bin/sleep', '60']


class Device:
    def __init__(self, world):
        self.path = os.path.join(world.folder, 'watchdog')
        os.mkfifo(self.path)
        self.file = os.fdopen(os.open(self.path, os.O_RDONLY | os.O_NONBLOCK), 'rb', buffering=0)

    def read(self):
        return self.file.read(4096) or b''


def configure(sidecar, path, mode=REQUIRED, timeout_s=2):
    return sidecar.ask(wire.WATCHDOG, struct.pack('<IIii512s', mode, 1, timeout_s, 200, path.encode()))


def armed_primary(world, in_ms):
    device, guard = Device(world), world.guard()
    sidecar = guard.sidecar()
    check(configure(sidecar, device.path)[0] == wire.OK, 'a usable device was refused')
    sidecar.deadline(in_ms)
    check(device.read() == b'', 'armed without a server')
    check(sidecar.start(SLEEP, primary=True, lease=7, revision=3)[0] == wire.OK, 'not started')
    check(sidecar.status.watchdog_armed and device.read() == b'Ctimeout=2\n1', 'not armed with the start')
    return device, guard, sidecar


def watchdog_expires_before_the_lease(world):
    device, _, sidecar = armed_primary(world, 3000)
    with device.file:
        deadline, pings, seen = sidecar.status.deadline_ms, [], b''
        while sidecar.status.child != wire.CHILD_NONE:
            asked = wire.now_ms()
            configure(sidecar, device.path)
            seen += (news := device.read())
            pings += [asked] * news.count(b'1')
            sidecar.take(0.05)
        check(deadline - 500 < pings[-1] + 2000 <= deadline + 200, f'last ping {deadline - pings[-1]} ms before')
        check((seen + device.read()).endswith(b'V') and not sidecar.status.watchdog_armed, 'not disarmed')


def watchdog_is_disarmed_by_a_pause(world):
    device, _, sidecar = armed_primary(world, 20000)
    with device.file:
        sidecar.lift()
        check(sidecar.until(lambda: not sidecar.status.watchdog_armed) and device.read() == b'V', 'not disarmed')
        sidecar.deadline(20000)
        check(sidecar.status.watchdog_armed and device.read().startswith(b'Ctimeout=2\n1'), 'not armed again')
        configure(sidecar, '', OFF, 0)
        check(device.read() == b'V', 'not disarmed by the mode off')


def watchdog_stays_armed_for_a_sidecar_that_knows_it(world):
    device, guard, _ = armed_primary(world, 20000)
    with device.file:
        second = guard.sidecar()
        configure(second, device.path)
        second.deadline(20000)
        check(set(device.read()) == set(b'1'), 'disarmed by a restart of the sidecar')
        released = guard.sidecar()  # it would never ping
        check(released.deadline(20000)[0] == wire.OK and device.read() == b'V', 'still armed')


def watchdog_stays_armed_when_the_guard_dies(world):
    device, guard, _ = armed_primary(world, 20000)
    with device.file:
        guard.end()
        check(b'V' not in device.read(), 'disarmed')


def watchdog_that_fails_bars_a_primary_if_required(world):
    path = os.path.join(world.folder, 'file')
    sidecar = world.guard().sidecar()
    check(configure(sidecar, path)[0] == wire.SYSTEM, 'a missing device was accepted')
    with open(path, 'w'):
        check(configure(sidecar, path)[0] == wire.SYSTEM, 'a plain file was accepted')
    check(configure(sidecar, path, timeout_s=0)[0] == wire.INVALID, 'a timeout of 0 was accepted')
    for mode, code in ((REQUIRED, wire.REFUSED), (AUTOMATIC, wire.OK)):
        configure(sidecar, path, mode)
        sidecar.deadline(20000)
        check(sidecar.start(SLEEP, primary=True, lease=7, revision=3)[0] == code, f'start in mode {mode}')
    check(os.path.getsize(path) == 0, 'the file was written')


CASES = [watchdog_expires_before_the_lease, watchdog_is_disarmed_by_a_pause,
         watchdog_stays_armed_for_a_sidecar_that_knows_it, watchdog_stays_armed_when_the_guard_dies,
         watchdog_that_fails_bars_a_primary_if_required]
