"""Notes when the leader key changes hands, when a member turns read-write and when the Service leads to it, for ever.

    takeovers.py RELEASE MEMBER…

/tmp/takeovers gets one line each: K time member (the key is held by it) · R time member (it was
read-write when asked then, and in recovery a few milliseconds before) · C time member (a session through the
Service had its answer). Times are the clock's.

A writer that is not through soon waits for its own kernel, which repeats a SYN after a second: a Service that leads nowhere
leaves it unanswered, since Linux refuses six times at once and then once a second (icmp_ratelimit). From then on the
Service is tried every 20 ms, whatever became of the tries before."""
import base64
import json
import os
import select
import socket
import ssl
import sys
import threading
import time
import urllib.request
from contextlib import closing

import psycopg2

RELEASE, MEMBERS = sys.argv[1], sys.argv[2:]
KEY = f"/service/{RELEASE}/leader".encode()
SERVICE = socket.getaddrinfo(f"{RELEASE}-primary", 5432, socket.AF_INET, socket.SOCK_STREAM)[0][4]
POLL, IDLE = 0.005, 0.1     # between questions to a standby, to a primary or to nobody
SOON = 0.3                  # a writer is through by then, or waits
TRY, TRIES = 0.02, 500      # of a new route
log = open("/tmp/takeovers", "a", buffering=1, encoding="utf-8")


def note(kind, when, member):
    log.write(f"{kind} {when:.4f} {member}\n")


def follow_key():
    """By way of the witness, which no failover touches."""
    request = {"create_request": {"key": base64.b64encode(KEY).decode()}}
    tls = None
    if os.path.exists("/tls/tls.crt"):
        tls = ssl.create_default_context(cafile="/tls/ca.crt")
        tls.load_cert_chain("/tls/tls.crt", "/tls/tls.key")
    url = f"{'https' if tls else 'http'}://{RELEASE}-witness.{RELEASE}.{os.environ['NAMESPACE']}.svc:2379/v3/watch"
    while True:
        try:
            with urllib.request.urlopen(url, json.dumps(request).encode(), timeout=600, context=tls) as stream:
                for line in stream:
                    when = time.time()
                    for event in json.loads(line)["result"].get("events", []):
                        if event.get("type") != "DELETE":
                            note("K", when, base64.b64decode(event["kv"]["value"]).decode())
        except (OSError, ValueError, KeyError):
            pass
        time.sleep(IDLE)


def wait_for_route():
    """Until a connection to the Service is there; False: none came of all tries."""
    tries = []
    try:
        for _ in range(TRIES):
            attempt = socket.socket()
            attempt.setblocking(False)
            attempt.connect_ex(SERVICE)
            tries.append(attempt)
            until = time.monotonic() + TRY
            while tries and time.monotonic() < until:
                _, ended, _ = select.select([], tries, [], max(until - time.monotonic(), 0))
                for attempt in ended:
                    if attempt.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) == 0:
                        return True
                    tries.remove(attempt)
                    attempt.close()
            time.sleep(max(until - time.monotonic(), 0))
        return False
    finally:
        for attempt in tries:
            attempt.close()


def follow_route(member):
    """To a member that has just turned read-write. The former primary may still answer: then once more."""
    time.sleep(SOON)
    address = socket.gethostbyname(f"{member}.{RELEASE}")
    while wait_for_route():
        try:
            with closing(psycopg2.connect(host=SERVICE[0], dbname="postgres", connect_timeout=2)) as connection:
                cursor = connection.cursor()
                cursor.execute("select host(inet_server_addr())")
                if cursor.fetchone()[0] == address:
                    note("C", time.time(), member)
                    return
        except psycopg2.Error:
            pass
        time.sleep(TRY)


def follow_member(member):
    host = f"{member}.{RELEASE}"
    while True:
        connection = None
        try:
            connection = psycopg2.connect(
                host=host, dbname="postgres", connect_timeout=2, tcp_user_timeout=1000, keepalives_idle=1,
                keepalives_interval=1, keepalives_count=2)
            connection.autocommit = True
            with connection.cursor() as cursor:
                standby = False
                while True:
                    when = time.time()
                    cursor.execute("select pg_is_in_recovery()")
                    before, standby = standby, cursor.fetchone()[0]
                    if before and not standby:
                        note("R", when, member)
                        threading.Thread(target=follow_route, args=(member,), daemon=True).start()
                    time.sleep(POLL if standby else IDLE)
        except psycopg2.Error:
            pass
        finally:
            if connection is not None:
                connection.close()
        time.sleep(IDLE)


threading.Thread(target=follow_key, daemon=True).start()
for name in MEMBERS[1:]:
    threading.Thread(target=follow_member, args=(name,), daemon=True).start()
follow_member(MEMBERS[0])
