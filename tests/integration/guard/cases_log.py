"""The server log passes through the guard, which reports why the postmaster exited."""
import os
import pathlib

import wire
from cases import check
from cases_postgres import Postgres

FAILS = ['/bin/sh', '-c', 'echo "FATAL:  broken" >&2; exit 1']


def failure_of(sidecar, argv):
    sidecar.failure = None
    check(sidecar.start(argv)[0] == wire.OK, 'start')
    check(sidecar.until(lambda: sidecar.failure, 20), f'no failure was reported for {argv}')
    return sidecar.failure


def guard_logging_to(world, log):
    path = f'{world.folder}/s'
    world.popen([world.binary, '--socket', path, '--lock', f'{world.folder}/lock'], stderr=log)
    return wire.Sidecar(path)


def log_names_the_cause_of_a_failed_start(world):
    server = Postgres(world)
    argv = [f'{server.bin}/postgres', '-D', server.data, '-k', world.folder, '--listen_addresses=']
    text = failure_of(server.sidecar, [*argv, '--shared_preload_libraries=typo'])
    check(text.startswith('FATAL: ') and '"typo"' in text, text)
    check('"typo"' in pathlib.Path(server.log_path).read_text(), 'the line is missing from the log')
    for number, destination in enumerate([None, 'stderr', 'csvlog', 'jsonlog']):
        pathlib.Path(server.data, 'pg_hba.conf').write_text(f'host all all app{number}.invalid/32 trust\n')
        collector = ['--logging_collector=on', f'--log_destination={destination}'] if destination else []
        text = failure_of(server.sidecar, argv + collector)
        check(text.startswith('FATAL: ') and f'"app{number}.invalid/32"' in text, text)
    return text


def log_on_a_full_disk_keeps_the_cause(world):
    with open('/dev/full', 'wb') as log:
        sidecar = guard_logging_to(world, log)
    check(failure_of(sidecar, FAILS) == 'FATAL: broken', sidecar.failure)
    successor = wire.Sidecar(f'{world.folder}/s')
    check(successor.until(lambda: successor.failure == 'FATAL: broken'), 'a restarted sidecar is not told')


def log_that_blocks_does_not_delay_fencing(world):
    unread, log = os.pipe()
    sidecar = guard_logging_to(world, log)
    check(sidecar.deadline(700)[0] == wire.OK, 'deadline')
    check(sidecar.start(['/bin/sh', '-c', 'yes >&2'], primary=True, lease=7, revision=3)[0] == wire.OK, 'start')
    check(sidecar.wait_child(wire.CHILD_NONE) and sidecar.status.killed_by_deadline, 'not fenced')
    late = sidecar.gone_at - sidecar.deadline_was
    os.close(unread)
    os.close(log)
    check(late < 250, f'{late} ms late')


def log_that_blocks_does_not_stop_the_child(world):
    unread, log = os.pipe()
    sidecar = guard_logging_to(world, log)
    os.close(log)
    flood = 'yes "LOG:  #" | head -n 300000'
    check(failure_of(sidecar, ['/bin/sh', '-c', f'{flood}; {flood} >&2; {FAILS[2]}']) == 'FATAL: broken', 'the cause')
    with os.fdopen(unread) as lines:
        kept = 0
        while 'log lines' not in (line := lines.readline()):
            check(line == 'LOG:  #\n' or '#' not in line and line, f'a broken line: {line!r}')
            kept += 'FATAL' in line or '#' in line
    dropped = int(line.split()[2])
    check(dropped and kept + dropped == 600001, f'{kept} lines kept, and {dropped} reported as dropped')
    return f'{kept} lines kept'


def log_is_forwarded_completely(world):
    guard = world.guard()
    failure_of(guard.sidecar(), ['/bin/sh', '-c', 'yes "LOG:  #" | head -n 200000 >&2; ' + FAILS[2]])
    check(guard.log().count('#') == 200000 and 'FATAL:  broken' in guard.log(), 'lines were lost')


def log_lacks_etcds_warning_for_each_request(world):
    guard = world.guard()
    line = '{"level":"warn","msg":"ignoring common name in gRPC-gateway proxy request","common-name":"n1"}'
    failure_of(guard.sidecar(), ['/bin/sh', '-c', 'echo kept >&2; echo "$0" >&2; ' + FAILS[2], line])
    check('kept' in guard.log() and 'FATAL:  broken' in guard.log(), 'lines were lost')
    check(line not in guard.log().splitlines(), 'the warning was logged')


CASES = [log_names_the_cause_of_a_failed_start, log_on_a_full_disk_keeps_the_cause,
         log_that_blocks_does_not_delay_fencing, log_that_blocks_does_not_stop_the_child, log_is_forwarded_completely,
         log_lacks_etcds_warning_for_each_request]
