"""What a pod without credentials can do to a release.

    stranger.py <PLAN

PLAN is JSON: {"addresses": {pod: address}, "routes": [path, ...], "bodies": [object, ...]}. The program finds every
open TCP port of these pods, and speaks HTTP, HTTPS or PostgreSQL's protocol to it. It prints JSON: "ports" by pod,
"replies" as [pod, port, scheme, method, path, status, body], and the "logins" that succeeded."""
import http.client
import itertools
import json
import socket
import ssl
import sys
from concurrent.futures import ThreadPoolExecutor

import psycopg2

ETCD_ROUTES = ("/v3/kv/range", "/v3/kv/put", "/v3/cluster/member/list", "/members", "/version", "/debug/pprof/")
ETCD_BODY = {"key": "AA==", "range_end": "AA=="}
USERS = ("postgres", "replicator", "rewinder", "app", "pgvigil_pooler", "pgbouncer")
POSTGRES_PORTS = (5432, 6432)
UNVERIFIED = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
UNVERIFIED.check_hostname, UNVERIFIED.verify_mode = False, ssl.CERT_NONE
HEADERS = {"Content-Type": "application/json"}


def is_open(address: str, port: int) -> bool:
    with socket.socket() as probe:
        probe.settimeout(2)
        return probe.connect_ex((address, port)) == 0


def request(address: str, port: int, scheme: str, method: str, path: str, body: object) -> tuple[int, str] | None:
    """None if the port does not answer in this protocol."""
    connection = (http.client.HTTPSConnection(address, port, timeout=10, context=UNVERIFIED) if scheme == "https"
                  else http.client.HTTPConnection(address, port, timeout=10))
    try:
        connection.request(method, path, None if body is None else json.dumps(body), HEADERS)
        response = connection.getresponse()
        return response.status, response.read().decode(errors="replace")
    except (OSError, http.client.HTTPException):
        return None
    finally:
        connection.close()


def try_routes(pod: str, address: str, port: int, plan: dict) -> list[list]:
    replies = []
    calls = [("GET", path, None) for path in (*plan["routes"], *ETCD_ROUTES)]
    calls += [("POST", path, ETCD_BODY) for path in ETCD_ROUTES]
    calls += itertools.product(("POST", "PUT", "PATCH", "DELETE"), plan["routes"], plan["bodies"])
    for scheme in ("http", "https"):
        if not any(request(address, port, scheme, "GET", path, None) for path in ("/", "/metrics", "/version")):
            continue
        for method, path, body in calls:
            if reply := request(address, port, scheme, method, path, body):
                replies.append([pod, port, scheme, method, path, *reply])
    return replies


def try_logins(pod: str, address: str, port: int) -> list[str]:
    accepted = []
    for user, sslmode, options in itertools.product(USERS, ("disable", "require"), (
            {"dbname": "postgres"}, {"dbname": "app"}, {"dbname": "pgbouncer"}, {"replication": "true"})):
        try:
            psycopg2.connect(host=address, port=port, user=user, sslmode=sslmode, connect_timeout=10, **options).close()
            accepted.append(f"{user} at {pod}:{port}, {sslmode}, {options}")
        except psycopg2.Error:
            pass
    return accepted


def examine(pod: str, address: str, plan: dict) -> tuple[list[int], list[list], list[str]]:
    ports = [port for port in range(1, 65536) if is_open(address, port)]
    replies = [reply for port in ports if port not in POSTGRES_PORTS for reply in try_routes(pod, address, port, plan)]
    return ports, replies, [text for port in ports if port in POSTGRES_PORTS for text in try_logins(pod, address, port)]


def main(plan: dict) -> None:
    with ThreadPoolExecutor(4) as pool:
        results = pool.map(lambda item: examine(*item, plan), plan["addresses"].items())
        found = dict(zip(plan["addresses"], results, strict=True))
    print(json.dumps({"ports": {pod: result[0] for pod, result in found.items()},
                      "replies": [reply for result in found.values() for reply in result[1]],
                      "logins": [text for result in found.values() for text in result[2]]}))


main(json.load(sys.stdin))
