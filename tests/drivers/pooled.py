"""Writes through psycopg's pool. tests/harness/lab/drivers.py describes the input and output."""

import os
import sys
import threading
import time
import uuid

import psycopg
from psycopg_pool import ConnectionPool


def write(pool: ConnectionPool, pause_ms: int) -> None:
    while True:
        row = str(uuid.uuid4())
        try:
            with pool.connection() as connection:
                connection.execute("insert into driven values (%s)", (row,))
            os.write(1, f"A {row}\n".encode())
        except psycopg.Error as error:
            os.write(1, f"E {error!r}\n".encode())
        time.sleep(pause_ms / 1000)


TIMEOUTS = "connect_timeout=7 tcp_user_timeout=5000 keepalives_idle=2 keepalives_interval=1"
settings = {"max_lifetime": 30, "conninfo": TIMEOUTS} if "RECYCLE" in os.environ else {}
with ConnectionPool(check=ConnectionPool.check_connection, **settings) as shared:
    for pause in sys.argv[1:]:
        threading.Thread(target=write, args=(shared, int(pause))).start()
    threading.Event().wait()
