"""Reads through psycopg, with a new connection each time. tests/kube/kubelab/readers.py has the input and output."""
import os
import threading
import time

import psycopg

PLACE = "select case when pg_is_in_recovery() then 'standby' else 'primary' end"


def say(line):
    os.write(1, f"{line}\n".encode())


def read(route):
    last = None
    while True:
        try:
            with psycopg.connect(os.environ[route], autocommit=True) as connection:
                place = connection.execute(PLACE).fetchone()[0]
                say(f"A {route} {place}")
                if place != last:
                    try:
                        connection.execute("insert into driven values ('psycopg')")
                        say(f"W {route} {place}")
                    except psycopg.errors.ReadOnlySqlTransaction:
                        say(f"R {route} {place}")
                    last = place
        except psycopg.Error as error:
            say(f"E {route} {str(error)!r}")
        time.sleep(0.25)


for name in ("READ", "REPLICAS"):
    threading.Thread(target=read, args=(name,)).start()
