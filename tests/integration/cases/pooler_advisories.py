"""The faults that deploy/pgbouncer patches, each provoked on a pooler of the test's own."""
import base64
import contextlib
import os
import socket
import struct
import threading

from lab.cluster import wait_for
from lab.docker import docker
from lab.pooler import APP, APP_PASSWORD, PGBOUNCER, start_pooler
from scenarios.pooler import set_up, trust

from . import case

CONFIG = {"hba": [f"host all {APP} 0.0.0.0/0 password"],
          "settings": {"log_connections": 1}}


def message(kind, body):
    return kind + struct.pack("!I", len(body) + 4) + body


def startup(user, database="postgres"):
    return message(b"", struct.pack("!I", 3 << 16) + f"user\0{user}\0database\0{database}\0\0".encode())


def query(sql):
    return message(b"Q", sql.encode() + b"\0")


def password(text):
    return message(b"p", text.encode() + b"\0")


class Client(contextlib.AbstractContextManager):
    def __init__(self, pooler, first, port=None):
        self.socket = socket.create_connection((pooler.ip, port or pooler.pg_port), timeout=8)
        self.input = self.socket.makefile("rb")
        self.socket.sendall(first)

    def __exit__(self, *_):
        self.input.close()
        self.socket.close()

    def until(self, last, send=b""):
        """{kind: the last such message}, up to one of this kind or the end of the connection."""
        found = {}
        with contextlib.suppress(ConnectionError):
            self.socket.sendall(send)
            while last not in found and (head := self.input.read(5)):
                found[head[:1]] = self.input.read(struct.unpack("!I", head[1:])[0] - 4)
        return found


def logged_in(pooler, database="postgres"):
    client = Client(pooler, startup(APP, database))
    client.until(b"R")
    client.until(b"Z", password(APP_PASSWORD))
    return client


def works(pooler, database="postgres"):
    with logged_in(pooler, database) as client:
        return b"D" in client.until(b"Z", query("select 1"))


def auth_connection(pooler):
    with Client(pooler, startup(APP) + password(APP_PASSWORD) + query("select current_user")) as client:
        assert client.until(b"D")[b"D"][6:] == APP.encode()


def partial_packet(pooler):
    """PostgreSQL ignores CopyData outside of COPY, so no response keeps the server with its client."""
    data = message(b"d", b"x" * 100)

    def active():
        return [row for row in pooler.show("SERVERS") if row[1] == APP and row[4] == "active"]

    with logged_in(pooler) as client:
        client.until(b"Z", query("select 1") + data[:5])
        assert active()
        client.socket.sendall(data[5:])
        wait_for("the server's release", lambda: not active(), 5, 0.1)
        assert b"D" in client.until(b"Z", query("select 1"))


def killed_pool(pooler):
    assert works(pooler, "template1")
    with Client(pooler, startup(APP, "template1")) as client:
        client.until(b"R")
        pooler.console("KILL template1")
        pooler.console("RESUME template1")
        assert b"database removed" in client.until(b"Z", password(APP_PASSWORD)).get(b"E", b"")


def long_password(pooler):
    with Client(pooler, startup(APP)) as client:
        client.until(b"R")
        assert b"authentication failed" in client.until(b"E", password("a" * 65_000)).get(b"E", b"")


def huge_message(pooler):
    """The header is enough for the refusal."""
    for size in (1 << 16, 1 << 30):
        with Client(pooler, startup(APP)) as client:
            client.until(b"R")
            assert b"the limit is" in client.until(b"E", b"p" + struct.pack("!I", size) + b"a" * 100).get(b"E", b"")


def long_user_name(pooler):
    with Client(pooler, startup("u" * 30_000)) as client:
        assert b"too long" in client.until(b"E")[b"E"]
    wait_for("the name in the log", lambda: f"login failed: db=postgres user={'u' * 100}" in pooler.logs(), 5, 0.2)


def parse_out_of_memory(pooler):
    """The limit leaves room for the packet and the stored statement, but not for the copy that the server gets."""
    size = 64 << 20
    (pid,) = pooler.pids(PGBOUNCER)
    with open(f"/proc/{pid}/status", encoding="ascii") as status:
        fields = dict(line.split(":") for line in status)
    limit = ("prlimit", f"--pid={fields['NSpid'].split()[-1]}")
    with logged_in(pooler) as client:
        pooler.exec(*limit, f"--as={int(fields['VmSize'].split()[0]) * 1024 + size * 5 // 2}:")
        parse = message(b"P", b"name\0select 1" + b" " * (size - 100) + b"\0\0\0")
        reply = client.until(b"E", parse)
    pooler.exec(*limit, "--as=unlimited:", check=False)
    assert b"out of memory" in reply.get(b"E", b"")


def server_nonce(pooler):
    """A second PgBouncer logs in to a stand-in for PostgreSQL, whose nonce leaves no room for the proof."""
    def serve():
        with server.accept()[0] as connection, contextlib.suppress(OSError):
            connection.recv(1000)
            connection.sendall(message(b"R", struct.pack("!I", 10) + b"SCRAM-SHA-256\0\0"))
            nonce = connection.recv(1000).split(b"r=")[-1].ljust(495, b"n")
            first = b"r=%s,s=%s,i=1" % (nonce, base64.b64encode(b"salt"))
            connection.sendall(message(b"R", struct.pack("!I", 11) + first))
            replies.append(connection.recv(1000))

    replies, gateway = [], f"{pooler.cluster.subnet}.1"
    with socket.create_server((gateway, 0)) as server:
        server.settimeout(20)
        ini = (f"[databases]\npostgres = host={gateway} port={server.getsockname()[1]} user=u password=p\n[pgbouncer]\n"
               f"listen_addr = *\nlisten_port = {pooler.bare_port}\nauth_type = any\nserver_tls_sslmode = disable\n")
        pooler.exec("sh", "-c", "cat >/tmp/bare.ini", stdin=ini)
        folder = os.path.dirname(os.readlink(f"/proc/{pooler.pids(PGBOUNCER)[0]}/exe"))
        docker("exec", "-d", pooler.container, "timeout", "-sKILL", "30",
               "sh", "-c", f"cd {folder} && PATH=. pgbouncer /tmp/bare.ini")
        thread = threading.Thread(target=serve)
        thread.start()
        with wait_for("the second PgBouncer", lambda: Client(pooler, startup("u"), pooler.bare_port), 20):
            thread.join(20)
        assert replies == [b""]
        with Client(pooler, message(b"", struct.pack("!I", 80877103)), pooler.bare_port) as client:
            assert client.input.read(1) == b"N", "no reply to a request for TLS"


def idle_databases(pooler):
    for number in range(1300):
        with Client(pooler, startup(APP, f"made_up_{number}")) as client:
            client.until(b"R")
    wait_for("the unused databases to be dropped", lambda: len(pooler.show("POOLS")) < 1050, 5, 0.5)


PROBES = (auth_connection, partial_packet, killed_pool, long_password, huge_message, long_user_name,
          parse_out_of_memory, server_nonce, idle_databases)


def survives(pooler, probe):
    (before,) = wait_for("PgBouncer", lambda: works(pooler) and pooler.pids(PGBOUNCER), 60, 0.2)
    probe(pooler)
    assert works(pooler) and works(pooler) and pooler.pids(PGBOUNCER) == [before]


@case("pooler-advisories")
def advisories(context):
    """Our PgBouncer withstands each."""
    (cluster,) = set_up(context, poolers=0)
    cluster.docker_options = ("-e", "MALLOC_PERTURB_=165")  # overwrites what is freed
    pooler = start_pooler(cluster, pgbouncer=CONFIG)
    context.others.append(pooler)
    trust(cluster.leader(), pooler)
    for probe in PROBES:
        survives(pooler, probe)
    context.settle()
