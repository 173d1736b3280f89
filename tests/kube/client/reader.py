"""reader.py HOST: opens a connection every 50 ms, and notes in /tmp/reads whether a standby (S), the primary (P) or
nobody (E) has answered."""
import contextlib
import socket
import sys
import time

import psycopg2

address = socket.gethostbyname(sys.argv[1])
with open("/tmp/reads", "a", buffering=1, encoding="utf-8") as log:
    while True:
        try:
            connection = psycopg2.connect(hostaddr=address, dbname="postgres", connect_timeout=5)
            with contextlib.closing(connection):
                cursor = connection.cursor()
                cursor.execute("select pg_is_in_recovery()")
                log.write(f"{'S' if cursor.fetchone()[0] else 'P'} {time.time():.4f}\n")
        except psycopg2.Error as error:
            log.write(f"E {time.time():.4f} {' '.join(str(error).split())}\n")
        time.sleep(0.05)
