"""What a cluster costs at rest, how fast its REST API answers, how soon it is there."""
import os
import re
import socket
import threading
import time

from clusters import GUARD, PATRONI, PATRONI_IMAGE, SIDECAR, etcd_requests, now, synchronous_on
from lab.cluster import wait_for
from lab.docker import docker


# --- at rest ---

def memory_in(rollup):
    """{"Private_Dirty", "Pss", "Anonymous", "Rss"} in MB, of the text of a smaps_rollup."""
    found = re.findall(r"^(Private_Dirty|Pss|Anonymous|Rss):\s+(\d+) kB", rollup, re.M)
    return {name: int(kb) / 1024 for name, kb in found}


def memory_of(pid):
    with open(f"/proc/{pid}/smaps_rollup") as f:
        return memory_in(f.read())


def cpu_of(pid):
    """Seconds of processor time of its threads, to the nanosecond: /proc/PID/stat has steps of 10 ms."""
    total = 0
    for task in os.listdir(f"/proc/{pid}/task"):
        with open(f"/proc/{pid}/task/{task}/schedstat") as f:
            total += int(f.read().split()[0])
    return total / 1e9


def managers(cluster, patroni):
    """{node name: pids} of what manages PostgreSQL: our sidecar with its guards and supervisor, or Patroni.
    Patroni's reaper, which exists only when it is PID 1, is left out."""
    found = {}
    for node in cluster.nodes:
        pids = sorted(node.pids(PATRONI if patroni else SIDECAR))[-1 if patroni else 0:]
        if len(pids) != 1:
            raise OSError(f"{node}: {len(pids)} processes match")
        found[node.name] = pids + node.pids(GUARD)
    return found


def total_memory(pids):
    each = [memory_of(pid) for pid in pids]
    return {name: sum(one[name] for one in each) for name in each[0]}


def at_rest(cluster, patroni, wanted, span, each):
    """each(figures) of `wanted` spans of so many seconds, one after the other."""
    pids = managers(cluster, patroni)

    def look():
        return now(), {n: sum(map(cpu_of, p)) for n, p in pids.items()}, etcd_requests(cluster)
    before = look()
    for _ in range(wanted):
        time.sleep(span)
        after = look()
        seconds = after[0] - before[0]
        each({"seconds": round(seconds, 2), "memory": {n: total_memory(p) for n, p in pids.items()},
              "cpu": {n: 100 * (after[1][n] - before[1][n]) / seconds for n in pids},
              "requests": {m: round(60 * (count - before[2].get(m, 0)) / seconds, 1)
                           for m, count in after[2].items() if count > before[2].get(m, 0)}})
        before = after


# --- REST ---

def sequential(node, count):
    """Milliseconds of each of `count` requests in sequence. Each has a new connection, as Patroni has no keep-alive."""
    request = f"GET /primary HTTP/1.1\r\nHost: {node.ip}:8008\r\nConnection: close\r\n\r\n".encode()
    times = []
    for _ in range(count):
        began = now()
        with socket.create_connection((node.ip, 8008), timeout=5) as connection:
            connection.sendall(request)
            answer_read(connection)
            times.append(1000 * (now() - began))
    return times


def answer_read(connection):
    """Reads one answer of status 200."""
    data = b""
    while b"\r\n\r\n" not in data:
        data += received(connection)
    head, body = data.split(b"\r\n\r\n", 1)
    if b" 200 " not in head.split(b"\r\n", 1)[0]:
        raise OSError(f"GET /primary: {head[:60]!r}")
    length = re.search(rb"(?im)^content-length:\s*(\d+)", head)
    if length is None:
        while connection.recv(65536):
            pass
        return
    while len(body) < int(length.group(1)):
        body += received(connection)


def received(connection):
    data = connection.recv(65536)
    if not data:
        raise OSError("the server closed the connection")
    return data


def throughput(node, seconds):
    """Requests per second of 8 clients that connect for each request, and the counts; any error fails the sample.
    The clients get a new network namespace, so that earlier samples have not used up their ports."""
    report = docker("run", "--rm", "--network", node.cluster.network, "--sysctl", "net.ipv4.ip_local_port_range=1024 65000",
                    PATRONI_IMAGE, "wrk", "-t", "1", "-c", "8", "-d", f"{seconds}s", "--timeout", "1s",
                    "-H", "Connection: close", f"http://{node.ip}:8008/primary")
    requests = int(re.search(r"(\d+) requests in", report).group(1))
    counts = {kind: int(n) for kind, n in re.findall(r"(connect|read|write|timeout|3xx responses:) (\d+)", report)}
    if counts.get("read", 0) >= requests:  # wrk counts one for each complete response without Content-Length
        counts["read"] = counts.get("read", 0) - requests
    errors = sum(counts.values())
    if errors or not requests:
        raise OSError(f"wrk: {errors} errors: {report[-400:]}")
    return float(re.search(r"Requests/sec:\s+([\d.]+)", report).group(1)), {"requests": requests, "errors": errors}


# --- from nothing ---

def form(cluster, timeout=120):
    """Starts all nodes of a made cluster at once; seconds from the command to a streaming synchronous standby."""
    began = now()
    threads = [threading.Thread(target=docker, args=("start", n.container)) for n in cluster.nodes]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    started = now() - began
    standby = wait_for("a synchronous standby", lambda: synchronous_on(cluster.data), timeout, 0.02)
    took = now() - began
    leader = next(n for n in cluster.data if n is not standby)
    state = leader.sql("select state || '/' || sync_state from pg_stat_replication")
    if ("streaming/sync",) not in state:
        raise OSError(f"{standby} calls itself synchronous, {leader} sees {state}")
    return took, {"containers_started": round(started, 3)}
