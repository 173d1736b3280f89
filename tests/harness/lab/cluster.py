"""Nodes as containers on a network of their own: made, started, stopped, cut off, looked at."""
import contextlib
import json
import os
import re
import time
import urllib.error
import urllib.request

import psycopg2
import yaml

from . import engine_api, etcd_gateway, faults, pace
from .docker import CommandFailed, docker, in_network_of, is_running, pid_of, run
from .engine import create_network, create_volume, remove_labelled
from .proc import live_process

IMAGE = os.environ.get("NODE_IMAGE", "pgvigil/node")
PASSWORDS = {"postgres": "demo-superuser", "replicator": "demo-replication", "rewinder": "demo-rewind"}
DATA = "/var/lib/pgvigil"
PG = os.environ.get("PG") or "17"
BIN = f"/usr/lib/postgresql/{PG}/bin"
CLIENT_BIN = "/usr/lib/postgresql/17/bin"  # where the tests run, whatever the nodes have


class Timeout(Exception):
    pass


def wait_for(what, look, timeout, pause=None, slows_writer=True):
    """Waits until look() is true and returns it; else says what was seen last."""
    end = time.monotonic() + timeout
    last = None
    with contextlib.ExitStack() as slowed:
        while True:
            polled = time.monotonic()
            try:
                last = look()
                if last:
                    return last
            except (OSError, CommandFailed, psycopg2.Error, ValueError, KeyError) as error:
                last = error
            if time.monotonic() > end:
                raise Timeout(f"{what}: not within {timeout} s; last seen: {last!r}")
            waited = polled - end + timeout
            if waited > 1 and slows_writer:
                slows_writer = False
                slowed.enter_context(pace.long_wait())
            time.sleep(pace.poll_pause(waited, time.monotonic() - polled) if pause is None else pause)


class Node:
    pg_port, rest_port, etcd_port, peer_port = 5432, 8008, 2379, 2380
    rest_tls = None  # an SSLContext, with which rest() uses HTTPS
    config_path = "/etc/pgvigil/pgvigil.yml"
    docker_options = ()

    def __init__(self, cluster, name, number, witness):
        self.cluster = cluster
        self.name = name
        self.witness = witness
        self.ip = f"{cluster.subnet}.{10 + number}"
        self.container = f"{cluster.name}-{name}"
        self.volume = f"{cluster.name}-{name}"

    def __repr__(self):
        return self.name

    # --- life ---

    def create(self):
        small = self.cluster.disk_mb and f"size={self.cluster.disk_mb}m,uid=999,gid=999,mode=0700"
        create_volume(self.volume, self.cluster.name, tmpfs=small)
        command = ["pgvigil-sidecar"] + (["--witness"] if self.witness else []) + ["/etc/pgvigil/pgvigil.yml"]
        options = ["--cap-add", "SYS_PTRACE"] if os.environ.get("LAB_TRACE") else []
        options += ["-e", f"PGVIGIL_GRACE={self.cluster.grace}"] if self.cluster.grace else []
        options += [*pace.docker_options(), *self.cluster.docker_options, *self.docker_options]
        if self.cluster.shared:
            create_volume(f"{self.cluster.name}-shared", self.cluster.name, tmpfs="uid=999,gid=999")
            options += ["-v", f"{self.cluster.name}-shared:/shared"]
        docker("create", "--name", self.container, "--hostname", self.name, "--network", self.cluster.network,
               "--ip", self.ip, "--label", f"pgvigil={self.cluster.name}", "--shm-size", "256m",
               "-v", f"{self.volume}:{DATA}", *options, self.cluster.image, *command)
        self.configure(self.cluster.config_of(self))

    def configure(self, config):
        """Writes the node's configuration into its container, which may be stopped."""
        import io
        import tarfile
        content = yaml.safe_dump(config, sort_keys=False).encode()
        packed = io.BytesIO()
        with tarfile.open(fileobj=packed, mode="w") as tar:
            entry = tarfile.TarInfo("pgvigil.yml")
            entry.size, entry.mode, entry.uid, entry.gid = len(content), 0o600, 999, 999
            tar.addfile(entry, io.BytesIO(content))
        engine_api.request("PUT", f"/containers/{self.container}/archive", packed.getvalue(), path="/etc/pgvigil/")

    def start(self):
        engine_api.request("POST", f"/containers/{self.container}/start")

    def stop(self, grace=30):
        faults.injected.cut_ends(self.container)
        docker("stop", "-t", str(grace), self.container, timeout=grace + 60)

    def kill(self):
        """The node is gone at once: every process of it, and its network with them."""
        faults.injected.cut_ends(self.container)
        docker("kill", self.container)

    def remove(self, volume=True):
        docker("rm", "-f", self.container, check=False)
        if volume:
            docker("volume", "rm", "-f", self.volume, check=False)

    def recreate(self, empty=False):
        """Another container of the same name and address; its disk empty if so said."""
        docker("rm", "-f", self.container, check=False)
        if empty:
            docker("volume", "rm", "-f", self.volume)
        self.create()
        self.start()

    def on_volume(self, script, stdin=None, timeout=60):
        """Runs a shell script on the volume of a stopped node; what it printed."""
        return run("docker", "run", "--rm", "-i", "--user", "postgres", "--network", "none", "--entrypoint", "sh",
                   "-v", f"{self.volume}:{DATA}", self.cluster.image, "-ec", script, stdin=stdin, timeout=timeout)

    def wipe(self, folder):
        """Removes <volume>/<folder> of a stopped node."""
        self.on_volume(f"rm -rf {DATA}/{folder}")

    @property
    def running(self):
        return is_running(self.container)

    # --- inside ---

    def exec(self, *argv, user="postgres", timeout=60, check=True, stdin=None):
        more = [] if stdin is None else ["-i"]
        return docker("exec", *more, "-u", user, self.container, *argv, timeout=timeout, check=check, stdin=stdin)

    def ctl(self, verb, *argv, answers="", ok=True, timeout=150):
        """What pgvigilctl says there, with the node's own configuration; `answers` are typed to its questions. `ok`:
        whether it must succeed or fail; None: either."""
        try:
            said = self.exec("pgvigilctl", "-c", self.config_path, verb, *argv, stdin=answers, timeout=timeout)
        except CommandFailed as error:
            if ok:
                raise
            return error.said
        assert ok is not False, f"pgvigilctl {verb} {' '.join(argv)} did not fail: {said}"
        return said

    def processes(self):
        """[(pid as this machine sees it, command line)] of the node."""
        try:
            root = pid_of(self.container)
            namespace = os.readlink(f"/proc/{root}/ns/pid")
        except (CommandFailed, OSError):
            return []
        found = []
        for entry in os.listdir("/proc"):
            if not entry.isdigit():
                continue
            try:
                if os.readlink(f"/proc/{entry}/ns/pid") != namespace:
                    continue
                with open(f"/proc/{entry}/cmdline", "rb") as f:
                    found.append((int(entry), f.read().replace(b"\0", b" ").decode(errors="replace").strip()))
            except OSError:
                continue
        return found

    def pids(self, pattern):
        return [pid for pid, line in self.processes() if re.search(pattern, line)]

    def postmaster(self):
        """The pid of the postmaster as this machine sees it; None when there is none."""
        # A new child has the postmaster's command line for a moment, and process IDs wrap around.
        # The sidecar checks settings with "postgres -C".
        pids = self.pids(r"^\S*/?postgres (?!(.* )?-C ).*(-D|data)")
        return next((p.pid for p in map(live_process, pids) if p and p.parent not in pids), None)

    def signal(self, pattern, signum):
        """Sends a signal to the processes whose command line matches; how many there were."""
        pids = self.pids(pattern)
        for pid in pids:
            try:
                os.kill(pid, signum)
            except ProcessLookupError:
                pass
        faults.injected.signal_sent(self.container, pattern, signum, len(pids))
        return len(pids)

    def logs(self, since=None):
        if not since:
            try:
                return engine_api.logs(self.container)
            except CommandFailed as error:
                if not error.said:
                    raise
                return error.said
        import subprocess
        done = subprocess.run(["docker", "logs", "--since", since, self.container], capture_output=True, text=True,
                              errors="replace", timeout=60)
        return done.stdout + done.stderr

    # --- network ---

    def _nft(self, script):
        in_network_of(self.container, "nft", "-f", "-", stdin=script)

    def _drop(self, inbound, outbound):
        """Drops what matches one of these on its way in, or out, and nothing else any more: no RST, just silence."""
        rules = ["add table inet cut", "flush table inet cut"]
        for way, hook, matches in (("in", "prerouting priority -400", inbound), ("out", "postrouting priority 400", outbound)):
            if matches:
                rules.append(f"add chain inet cut {way} {{ type filter hook {hook}; }}")
                rules += [f"add rule inet cut {way} {match} counter drop" for match in matches]
        faults.injected.cut_ends(self.container)
        self._nft("\n".join(rules) + "\n")
        faults.injected.cut_begins(self.container)

    def cut(self, others=None, inbound=True, outbound=True):
        """Drops packets from and to the given nodes, or all."""
        peers = "" if others is None else "{ " + ", ".join(n.ip for n in others) + " }"
        self._drop([f"iifname eth0 {'ip saddr ' + peers if peers else ''}"] if inbound else [],
                   [f"oifname eth0 {'ip daddr ' + peers if peers else ''}"] if outbound else [])

    def cut_ports(self, others, ports, inbound=True, outbound=True):
        """Drops TCP with these ports on either end, from and to the given nodes."""
        peers = "{ " + ", ".join(n.ip for n in others) + " }"
        plist = "{ " + ", ".join(str(p) for p in ports) + " }"
        ends = [f"tcp {end} {plist}" for end in ("sport", "dport")]
        self._drop([f"ip saddr {peers} {end}" for end in ends] if inbound else [],
                   [f"ip daddr {peers} {end}" for end in ends] if outbound else [])

    def cut_wal(self, primary, *standbys):
        """Until heal(), this node neither streams from `primary` nor fetches its unsent WAL after a crash,
        nor catches up with `standbys`."""
        peers = ", ".join(node.ip for node in (primary, *standbys))
        self.cut_ports([primary], [primary.pg_port])
        self._nft("add chain inet cut rest { type filter hook output priority 0; }\n"
                  f"add rule inet cut rest ip daddr {{ {peers} }} tcp dport {primary.rest_port} counter reject with tcp reset\n")

    def cut_new_connections(self, other, port):
        """Makes this node's connection attempts to a port of the other time out."""
        self._drop([], [f"ip daddr {other.ip} tcp dport {port} tcp flags syn"])

    def close_port(self, port):
        """Drops whatever arrives for this port from outside, as a firewall does."""
        self._drop([f"iifname eth0 tcp dport {port}"], [])

    def lose(self, percent):
        """Loses so many of a hundred packets that it sends, whichever."""
        self._drop([], [f"oifname eth0 numgen random mod 100 < {percent}"])

    def heal(self):
        faults.injected.cut_ends(self.container)
        self._nft("add table inet cut\ndelete table inet cut\n")

    # --- from outside ---

    def rest_url(self, path):
        return f"{'https' if self.rest_tls else 'http'}://{self.ip}:{self.rest_port}{path}"

    def rest(self, path, method="GET", body=None, timeout=2.0, auth=True):
        """(status, parsed JSON or text)."""
        request = urllib.request.Request(self.rest_url(path), method=method)
        if auth and (method != "GET" or path == "/config"):
            import base64
            request.add_header("Authorization", "Basic " + base64.b64encode(b"admin:demo-rest").decode())
        if body is not None:
            request.data = json.dumps(body).encode()
            request.add_header("Content-Type", "application/json")
        try:
            with urllib.request.urlopen(request, timeout=timeout, context=self.rest_tls) as answer:
                status, text = answer.status, answer.read().decode()
        except urllib.error.HTTPError as error:
            status, text = error.code, error.read().decode()
        try:
            return status, json.loads(text)
        except ValueError:
            return status, text

    def alarms(self):
        """The active alarms as {code: message}."""
        return {a["code"]: a["message"] for a in self.rest("/patroni")[1]["pgvigil"].get("alarms", [])}

    def metric(self, name, label=""):
        """A value of /metrics; `label` is like 'slot="n1"'. None if there is no such sample."""
        found = re.search(rf"^{name}{{.*{label}}} (\S+)$", self.rest("/metrics")[1], re.MULTILINE)
        return float(found.group(1)) if found else None

    def etcd_metric(self, name):
        """What its etcd member says of itself."""
        with urllib.request.urlopen(f"http://{self.ip}:{self.etcd_port}/metrics", timeout=2) as answer:
            return float(re.search(rf"^{name} (\S+)$", answer.read().decode(), re.MULTILINE).group(1))

    def connect(self, user="postgres", dbname="postgres", timeout=2, options=""):
        return psycopg2.connect(host=self.ip, port=self.pg_port, user=user, password=PASSWORDS.get(user, ""), dbname=dbname,
                                connect_timeout=timeout, application_name="lab", options=options,
                                tcp_user_timeout=int(timeout * 1000))

    def sql(self, query, *args, timeout=5, options="", dbname="postgres"):
        """Rows of one query (autocommit); [] for commands without a result."""
        connection = self.connect(options=f"-c statement_timeout={int(timeout * 1000)} {options}", dbname=dbname)
        try:
            connection.autocommit = True
            with connection.cursor() as cursor:
                cursor.execute(query, args or None)
                return [] if cursor.description is None else cursor.fetchall()
        finally:
            connection.close()


class Cluster:
    """`data` data nodes n1, n2 …, and a witness w; a network of its own. disk_mb: small disks, lost when a node stops.
    grace: the seconds from a stop to the kill that the nodes are told of, where it is not the guard's default.
    shared: all nodes mount one volume at /shared."""

    def __init__(self, name, lane=0, data=2, ttl=10, dcs=None, image=IMAGE, edit=None, disk_mb=None, grace=None,
                 docker_options=(), shared=False):
        self.name = name
        self.image = image
        self.initdb_extra = pace.initdb_options() if image == IMAGE and int(PG) >= 16 else []
        self.network = name
        self.subnet = f"10.213.{lane}"
        self.ttl = ttl
        self.dcs = dcs or {}
        self.edit = edit
        self.docker_options = docker_options
        self.disk_mb = disk_mb
        self.grace = grace
        self.shared = shared
        self.nodes = [Node(self, f"n{i + 1}", i + 1, False) for i in range(data)]
        self.nodes.append(Node(self, "w", max(9, data + 1), True))
        self.voters = [self.nodes[0], self.nodes[1], self.nodes[-1]]

    @property
    def data(self):
        return [n for n in self.nodes if not n.witness]

    @property
    def witness(self):
        return self.nodes[-1]

    def node(self, name):
        return next(n for n in self.nodes if n.name == name)

    def config_of(self, node):
        config = self.default_config(node)
        if self.edit:
            self.edit(node, config)
        return config

    def default_config(self, node):
        config = {
            "scope": "demo",
            "name": node.name,
            "restapi": {"listen": "0.0.0.0:8008", "connect_address": f"{node.ip}:8008",
                        "authentication": {"username": "admin", "password": "demo-rest"}},
            "bootstrap": {"dcs": {"ttl": self.ttl, "synchronous_mode": True, **self.dcs,
                                  "postgresql": {"use_pg_rewind": True, "use_slots": True,
                                                 "parameters": {"max_connections": 60},
                                                 **self.dcs.get("postgresql", {})}}},
            "pgvigil": {
                "tls": {"mode": "off"},
                "state_dir": f"{DATA}/pgvigil" if not node.witness else f"{DATA}/etcd/pgvigil",
                "etcd": {
                    "members": [{"name": v.name, "peer_url": f"http://{v.ip}:2380",
                                 "client_url": f"http://{v.ip}:2379", "api_url": f"http://{v.ip}:8008"}
                                for v in self.voters],
                    "data_dir": f"{DATA}/etcd/data",
                },
            },
        }
        if not node.witness:
            config["postgresql"] = {
                "listen": "0.0.0.0:5432",
                "connect_address": f"{node.ip}:5432",
                "data_dir": f"{DATA}/pg/data",
                "bin_dir": BIN,
                "authentication": {
                    "superuser": {"username": "postgres", "password": PASSWORDS["postgres"]},
                    "replication": {"username": "replicator", "password": PASSWORDS["replicator"]},
                    "rewind": {"username": "rewinder", "password": PASSWORDS["rewinder"]},
                },
                "pg_hba": ["local all all scram-sha-256",
                           "host all all 0.0.0.0/0 scram-sha-256",
                           "host replication all 0.0.0.0/0 scram-sha-256"],
                "parameters": {"shared_buffers": "64MB", "max_wal_size": "512MB",
                               "unix_socket_directories": "/tmp"},
            }
            config["pgvigil"]["state_dir"] = f"{DATA}/pg/pgvigil"
            if self.initdb_extra:
                config["bootstrap"]["initdb_extra"] = self.initdb_extra
        return config

    # --- life ---

    def make(self):
        self.destroy()
        create_network(self.network, f"{self.subnet}.0/24", f"pgvigil={self.name}")
        for node in self.nodes:
            node.create()

    def start(self, nodes=None):
        for node in nodes or self.nodes:
            node.start()

    def destroy(self):
        remove_labelled(f"pgvigil={self.name}")

    # --- looking ---

    def view(self):
        """/cluster as the first node that answers tells it."""
        last = None
        for node in self.nodes:
            try:
                status, body = node.rest("/cluster", timeout=1)
                if status == 200:
                    return body
            except OSError as error:
                last = error
        raise OSError(f"no node answers: {last}")

    def leader(self):
        """The node that says of itself that it is the primary; None."""
        for node in self.data:
            try:
                if node.rest("/primary", timeout=1)[0] == 200:
                    return node
            except OSError:
                continue
        return None

    def wait_leader(self, timeout=60, other_than=None):
        def look():
            leader = self.leader()
            return leader if leader is not None and leader is not other_than else None
        return wait_for(f"a leader{f' other than {other_than}' if other_than else ''}", look, timeout)

    def etcd(self, *argv, node=None, timeout=10):
        """etcdctl in a node's container, against its own member."""
        nodes = [node] if node else [n for n in self.voters if n.running]
        last = None
        for candidate in nodes:
            try:
                return candidate.exec("etcdctl", f"--endpoints=http://{candidate.ip}:{candidate.etcd_port}", *argv, timeout=timeout)
            except CommandFailed as error:
                last = error
        raise last or CommandFailed("no node runs")

    def key(self, name):
        """A key of the cluster; None when it is absent."""
        # A case with TLS or an external etcd replaces the method etcd.
        urls = (f"http://{n.ip}:{n.etcd_port}" for n in self.voters if "etcd" not in vars(self) and n.running)
        out = etcd_gateway.get(urls, f"/service/demo/{name}") or self.etcd("get", f"/service/demo/{name}", "-w", "json")
        import base64
        kvs = json.loads(out).get("kvs")
        return base64.b64decode(kvs[0].get("value", "")).decode() if kvs else None

    def sync_standbys(self):
        sync = json.loads(self.key("sync") or "{}")
        return sorted((sync.get("sync_standby") or "").split(",")) if sync.get("sync_standby") else []

    def wait_sync(self, timeout=90, standby=None):
        """Until /sync names a standby (that one). It can still name one that has just stopped."""
        def look():
            names = self.sync_standbys()
            return names if names and (standby is None or standby.name in names) else None
        return wait_for("a synchronous standby in /sync", look, timeout)

    def voters_started(self):
        """Names of the nodes whose own sidecar says that their etcd member is a started voter."""
        def votes(node):
            try:
                return node.rest("/pgvigil/etcd", timeout=1)[1].get("voter")
            except (OSError, AttributeError):
                return False
        return [n.name for n in self.voters if votes(n)]

    def wait_three_voters(self, timeout=120):
        wait_for("three etcd voters", lambda: len(self.voters_started()) == 3, timeout, pause=0.3)

    def wait_published(self, position):
        """Until the leader has published this WAL position, in bytes, or a later one."""
        wait_for("the published position", lambda: json.loads(self.key("status"))["optime"] >= position, 30, 0.3)

    def wait_healthy(self, timeout=120):
        """A primary, its sync standbys, three voters."""
        leader = self.wait_leader(timeout)
        self.wait_sync(timeout)
        self.wait_three_voters(timeout)
        return leader

    def raft_leader(self):
        """The node whose etcd member leads raft."""
        for node in self.voters:
            if not node.running:
                continue
            try:
                out = json.loads(node.exec("etcdctl", f"--endpoints=http://{node.ip}:{node.etcd_port}", "endpoint", "status",
                                           "-w", "json", timeout=10))
                status = out[0]["Status"]
                if status["leader"] == status["header"]["member_id"]:
                    return node
            except (CommandFailed, ValueError, IndexError):
                continue
        return None

    def elections(self):
        """How many raft leaders the witness has seen: each new one extends every lease by a ttl."""
        return self.witness.etcd_metric("etcd_server_leader_changes_seen_total")

    def lease_left(self):
        """Seconds for which the leader holds the key without another renewal."""
        text = self.wait_leader(10).rest("/metrics")[1]
        return float(re.search(r"^pgvigil_lease_left_seconds\{.*\} (\S+)$", text, re.M).group(1))

    def pin_raft_leader(self, primary):
        """Raft leadership to the primary's member of a new cluster, to stay: its sidecar moves it away only once a minute."""
        self.move_raft_leader(primary, settle=False)
        if self.ttl < 5:
            return
        wait_for(f"{primary} has moved raft leadership away", lambda: "transfer raft leadership: completed" in primary.logs(), 20, 0.2)
        self.move_raft_leader(primary, settle=False)

    def move_raft_leader(self, node, settle=True):
        """Raft leadership to this node's member. settle: and a renewal of the leader's lease under it, for a new raft
        leader extends all leases by an election timeout, and the next renewal takes that back."""
        out = json.loads(self.etcd("member", "list", "-w", "json"))
        wanted = next(m["ID"] for m in out["members"] if m["name"] == node.name)
        if self.raft_leader() is node:
            return

        def moved():
            holder = self.raft_leader()
            if holder not in (None, node):  # etcd gives a transfer up that takes longer than an election
                holder.exec("etcdctl", f"--endpoints=http://{holder.ip}:{holder.etcd_port}", "move-leader", format(wanted, "x"))
            # etcdctl has confirmed the transfer. A primary's sidecar can undo it before another look.
            return holder is not None
        wait_for(f"raft leader {node}", moved, 20)
        if not settle:
            return
        seen = [self.lease_left()]

        def renewed():
            seen.append(self.lease_left())
            return seen[-1] > seen[-2]
        wait_for("a renewal under the new raft leader", renewed, 2 * self.ttl)
