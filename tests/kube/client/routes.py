"""routes.py [ROUTES]: writes over several routes at once, through one change of primary.

ROUTES is JSON: {route: [connection string, ...]}. The program creates /tmp/ready once every route writes, and ends when
each has written to another server for a while. It prints {route: [[time, row, server], ...]}, the acknowledged commits.
Without ROUTES it only keeps its pod running."""
import contextlib
import json
import os
import signal
import sys
import threading
import time
import uuid
from collections.abc import Callable
from pathlib import Path

import psycopg2

Ack = tuple[float, str, str]

PAUSE = 0.02  # seconds between two commits or connection attempts
STALLED = 0.05  # seconds without a commit, after which a route tries all its connection strings
STEADY = 2  # seconds of writes before and after the change; longer than kube-proxy's sync period
TIMEOUT = 60


def write(conninfo: str, acks: list[Ack]) -> None:
    with contextlib.closing(psycopg2.connect(conninfo)) as connection:
        connection.autocommit = True
        cursor = connection.cursor()
        while True:
            row = uuid.uuid4().hex
            cursor.execute("insert into routed values (%s) returning host(inet_server_addr())", (row,))
            if not connection.notices:  # a warning says that no standby has confirmed the commit
                acks.append((time.time(), row, cursor.fetchone()[0]))
            connection.notices.clear()
            time.sleep(PAUSE)


def keep_writing(conninfo: str, acks: list[Ack], errors: dict[str, str]) -> None:
    while True:
        if not acks or time.time() - acks[-1][0] > STALLED:
            try:
                write(conninfo, acks)
            except psycopg2.Error as error:
                errors[conninfo] = str(error)
        time.sleep(PAUSE)


def main(routes: dict[str, list[str]]) -> None:
    acks: dict[str, list[Ack]] = {route: [] for route in routes}
    errors: dict[str, str] = {}

    def wait_all(what: str, reached: Callable[[list[Ack]], bool]) -> None:
        deadline = time.monotonic() + TIMEOUT
        while late := [route for route in routes if not reached(acks[route])]:
            if time.monotonic() > deadline:
                sys.exit(f"{late}: no {what} within {TIMEOUT} s; last errors: {errors}")
            time.sleep(0.1)

    def wait_steady() -> None:
        until = time.time() + STEADY
        wait_all("further commit", lambda seen: seen[-1][0] > until)

    for route, conninfos in routes.items():
        for conninfo in conninfos:
            threading.Thread(target=keep_writing, args=(conninfo, acks[route], errors), daemon=True).start()
    wait_all("commit", bool)
    wait_steady()
    Path("/tmp/ready").touch()
    wait_all("commit on another server", lambda seen: seen[-1][2] != seen[0][2])
    wait_steady()
    print(json.dumps(acks), flush=True)
    os._exit(0)  # OpenSSL's exit handler would free what the threads still use


if sys.argv[1:]:
    main(json.loads(sys.argv[1]))
else:
    signal.pause()
