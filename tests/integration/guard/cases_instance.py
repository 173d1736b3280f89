"""A guard serves one instance."""
import pathlib

import wire
from cases import check

A, B = b'a' * 32, b'b' * 32


def instance_of_another_directory_or_scope_is_refused(world):
    guard = world.guard()
    rightful = guard.sidecar(identity=A + A)
    for identity, code in ((B + A, wire.OTHER_DATA), (A + B, wire.OTHER_SCOPE), (b'', wire.OTHER_DATA)):
        other = guard.sidecar(identity=identity)
        check(other.status is None and other.replies[0][0] == code, other.replies)
        check(rightful.deadline(5000)[0] == wire.OK and not rightful.fenced, 'the rightful sidecar was fenced')
    successor = guard.sidecar(identity=A + A)
    check(successor.status and rightful.until(lambda: rightful.fenced), 'the same instance must take over')
    successor.close()
    check(guard.sidecar(identity=B + A).status is None, 'accepted while the rightful sidecar restarts')


def instance_keeps_a_file_at_the_path_of_its_socket(world):
    path = pathlib.Path(world.folder, 'notes')
    path.write_text('mine')
    guard = world.popen([world.binary, '--socket', str(path), '--lock', f'{world.folder}/lock'])
    check(guard.wait(10) == 1 and path.read_text() == 'mine', 'the file was replaced')


CASES = [instance_of_another_directory_or_scope_is_refused, instance_keeps_a_file_at_the_path_of_its_socket]
