"""Exclusive use of something on this machine."""
import errno
import socket


def reserve(name: str) -> socket.socket | None:
    """None if another process has the reservation. It lasts until the socket is closed or the process dies. An
    abstract socket is visible in every dev container, since they share the host's network."""
    reservation = socket.socket(socket.AF_UNIX)
    try:
        reservation.bind(f"\0pgvigil-{name}")
    except OSError as error:
        reservation.close()
        if error.errno != errno.EADDRINUSE:
            raise
        return None
    return reservation
