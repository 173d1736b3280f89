"""Closes two gaps of pytest-timeout: calls that ignore its signal, and teardowns.

The timeout covers only the case itself (timeout_func_only), so that it never interrupts the saving of logs or the
removal of a cluster. The teardown gets a timeout of its own."""
import contextlib
import os
import signal
import socket
import threading
from collections.abc import Generator
from typing import Any

import pytest

SETTINGS = pytest.StashKey[Any]()


def shut_down_connections() -> None:
    """Ends this process's TCP connections. libpq resumes its wait after a signal, and Python runs the signal's
    handler only when libpq returns."""
    for descriptor in os.listdir("/proc/self/fd"):
        with contextlib.suppress(OSError):
            connection = socket.socket(fileno=int(descriptor))
            try:
                if connection.family in (socket.AF_INET, socket.AF_INET6) and int(descriptor) > 2:
                    connection.getpeername()  # fails for a listening socket
                    connection.shutdown(socket.SHUT_RDWR)
            finally:
                connection.detach()


class Timeouts:
    def __init__(self, config: pytest.Config) -> None:
        self.grace = float(config.getini("timeout_grace"))
        self.teardown = float(config.getini("teardown_timeout"))
        self.cancelled = threading.Event()
        self.thread: threading.Thread | None = None

    def insist(self, timeout: float) -> None:
        """Interrupts again and again, because the case may block once more in a `finally` clause."""
        self.cancelled.wait(timeout)
        while not self.cancelled.wait(self.grace):
            signal.pthread_kill(threading.main_thread().ident or 0, signal.SIGALRM)
            shut_down_connections()

    @pytest.hookimpl(tryfirst=True)
    def pytest_timeout_set_timer(self, item: pytest.Item, settings: Any) -> None:
        item.stash[SETTINGS] = settings
        if settings.method == "signal" and threading.current_thread() is threading.main_thread():
            self.cancelled.clear()
            self.thread = threading.Thread(target=self.insist, args=(settings.timeout,), daemon=True)
            self.thread.start()

    @pytest.hookimpl(tryfirst=True)
    def pytest_timeout_cancel_timer(self) -> None:
        self.cancelled.set()
        if self.thread is not None:
            self.thread.join()
            self.thread = None

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_teardown(self, item: pytest.Item) -> Generator[None]:
        hooks = item.config.hook
        if SETTINGS in item.stash:
            hooks.pytest_timeout_set_timer(item=item, settings=item.stash[SETTINGS]._replace(timeout=self.teardown))
        yield
        hooks.pytest_timeout_cancel_timer(item=item)
