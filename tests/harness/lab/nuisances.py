"""Ordinary trouble for a node of pgvigil or Patroni. Each lasts as long as its context."""
import asyncio
import contextlib
import os
import select
import signal
import socket
import threading
from collections.abc import Callable, Coroutine, Iterator
from typing import Any

import psycopg2
from psycopg2 import extensions

from .cluster import PASSWORDS, Node
from .docker import docker

SPIN = "do $$ begin while clock_timestamp() < to_timestamp(%s) loop end loop; end $$"


def _connect_without_waiting_for_replies(node: Node) -> Any:
    connection = psycopg2.connect(host=node.ip, port=node.pg_port, user="postgres", password=PASSWORDS["postgres"],
                                  dbname="postgres", sslmode="disable", gssencmode="disable", async_=True)
    while (state := connection.poll()) != extensions.POLL_OK:
        poller = select.poll()
        poller.register(connection, select.POLLIN if state == extensions.POLL_READ else select.POLLOUT)
        assert poller.poll(30000), f"{node} does not complete a login"
    return connection


@contextlib.contextmanager
def backends(nodes: list[Node], each: int) -> Iterator[Callable[[float], None]]:
    """Opens sessions, and yields a function that keeps all of them busy until a Unix time."""
    with contextlib.ExitStack() as stack:
        cursors = [stack.enter_context(contextlib.closing(_connect_without_waiting_for_replies(node))).cursor()
                   for node in nodes for _ in range(each)]

        def spin(until: float) -> None:
            for cursor in cursors:
                cursor.execute(SPIN, (until,))
        yield spin


@contextlib.contextmanager
def _clients(start: Callable[[asyncio.TaskGroup], Coroutine[Any, Any, None]]) -> Iterator[None]:
    async def run() -> None:
        with contextlib.suppress(asyncio.CancelledError):
            async with asyncio.TaskGroup() as group:
                await start(group)
    loop = asyncio.new_event_loop()
    task = loop.create_task(run())
    thread = threading.Thread(target=loop.run_until_complete, args=(task,), daemon=True)
    thread.start()
    try:
        yield
    finally:
        loop.call_soon_threadsafe(task.cancel)
        thread.join()
        loop.close()


async def _get(node: Node, path: str, timeout: float) -> None:
    """Each request has a new connection, because Patroni keeps none."""
    with contextlib.suppress(OSError), socket.socket() as client:
        loop = asyncio.get_running_loop()
        client.setblocking(False)
        async with asyncio.timeout(timeout):
            await loop.sock_connect(client, (node.ip, node.rest_port))
            await loop.sock_sendall(client, f"GET {path} HTTP/1.0\r\n\r\n".encode())
            while await loop.sock_recv(client, 1 << 16):
                pass


def scrapers(node: Node, count: int) -> contextlib.AbstractContextManager[None]:
    """Each asks for /metrics again as soon as it has a response."""
    async def scrape() -> None:
        while True:
            await _get(node, "/metrics", 10)
            await asyncio.sleep(0)

    async def start(group: asyncio.TaskGroup) -> None:
        for _ in range(count):
            group.create_task(scrape())
    return _clients(start)


def health_checks(node: Node, each_second: int) -> contextlib.AbstractContextManager[None]:
    async def start(group: asyncio.TaskGroup) -> None:
        while True:
            group.create_task(_get(node, "/primary", 1))
            await asyncio.sleep(1 / each_second)
    return _clients(start)


@contextlib.contextmanager
def stopped(nodes: list[Node], pattern: str) -> Iterator[None]:
    pids = [pid for node in nodes for pid in node.pids(pattern)]
    assert len(pids) >= len(nodes), f"no process matches {pattern}"
    for pid in pids:
        os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        for pid in pids:
            os.kill(pid, signal.SIGCONT)


@contextlib.contextmanager
def frozen(node: Node) -> Iterator[None]:
    """As a paused virtual machine: its kernel does not respond either."""
    node.cut()
    docker("pause", node.container)
    try:
        yield
    finally:
        docker("unpause", node.container)
        node.heal()


@contextlib.contextmanager
def full_volume(node: Node, directory: str, primary: Node) -> Iterator[None]:
    """Fills the small volume of a standby, and then has the primary write more WAL files than it has."""
    files = int(node.sql("select count(*) from pg_ls_waldir()")[0][0])
    node.exec("sh", "-c", f"cat /dev/zero >{directory}/filler || test -s {directory}/filler")
    try:
        for _ in range(files + 1):
            primary.sql("select pg_logical_emit_message(false, 'filler', ''), pg_switch_wal()", timeout=30)
        yield
    finally:
        node.exec("rm", f"{directory}/filler")
