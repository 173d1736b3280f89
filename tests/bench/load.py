"""A database of working size, and pgbench on it."""
import os
import re
import signal
import subprocess
import threading

from lab.cluster import BIN, IMAGE, PASSWORDS
from lab.docker import docker

CHECKPOINT_S = 30  # the shortest interval; a sample has to wait for whole checkpoints
PARAMETERS = {"shared_buffers": "2GB", "max_wal_size": "8GB", "checkpoint_timeout": f"{CHECKPOINT_S}s"}
CLIENTS = 16
RECONNECT = 0.05  # seconds from an aborted pgbench to the next one

# With wal_level=minimal, so that no cluster begins with gigabytes in pg_wal, which pg_rewind would copy.
TEMPLATE = """
export PATH={bin}:$PATH PGHOST=/tmp PGDATA=/var/lib/pgvigil/data
initdb --encoding=UTF8 --data-checksums --auth=trust --no-sync
pg_ctl -w start -o "-k /tmp -c wal_level=minimal -c max_wal_senders=0 -c max_connections=60 -c fsync=off"
psql -v ON_ERROR_STOP=1 <<SQL
alter role postgres password '{postgres}';
create role replicator login replication password '{replicator}';
create role rewinder login password '{rewinder}';
grant execute on function pg_ls_dir(text, boolean, boolean), pg_stat_file(text, boolean), pg_read_binary_file(text),
    pg_read_binary_file(text, bigint, bigint, boolean) to rewinder;
SQL
{fill}
pg_ctl -w restart -o "-k /tmp -c max_connections=60"
pg_ctl -w stop
"""


class Template:
    """A stopped pgbench database in a volume, which each cluster of that scale starts from."""

    def __init__(self, name, scale, fill=None):
        """`fill` is a script that replaces pgbench."""
        self.volume = f"{name}-template{scale}"
        self.fill = fill or f"pgbench -i -q -s {scale}"
        self.made = False

    def shell(self, script, *options):
        docker("run", "--rm", "--network", "none", "--entrypoint", "sh", "-v", f"{self.volume}:/var/lib/pgvigil",
               *options, IMAGE, "-ec", script, timeout=900)

    def copy_to(self, volume, path):
        """`path` is the data directory within the volume."""
        if not self.made:
            self.remove()
            self.shell(TEMPLATE.format(bin=BIN, fill=self.fill, **PASSWORDS), "--user", "postgres")
            self.made = True
        self.shell(f'mkdir -p "$(dirname /to/{path})"; cp -a /var/lib/pgvigil/data /to/{path}; '
                   "chown -R postgres: /to; sync -f /to", "--user", "root", "-v", f"{volume}:/to")

    def remove(self):
        docker("volume", "rm", "-f", self.volume, check=False)


def any_primary(cluster):
    """libpq parameters that try each data node in turn."""
    return {"host": ",".join(node.ip for node in cluster.data), "target_session_attrs": "read-write"}


def pgbench(route, *options):
    settings = {"user": "postgres", "dbname": "postgres", "sslmode": "disable", "gssencmode": "disable",
                "connect_timeout": 2, **route}
    password = settings.pop("password", PASSWORDS["postgres"])
    conninfo = " ".join(f"{name}={value}" for name, value in settings.items() if value is not None)
    return subprocess.Popen([f"{BIN}/pgbench", "-n", "-c", str(CLIENTS), *options, conninfo], text=True,
                            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
                            env={**os.environ, "PGPASSWORD": password})


class Load:
    """pgbench -N, started again whenever it has lost its connections. `done`: transactions that it saw commit."""

    def __init__(self, route):
        self.route = route
        self.done, self.runs = 0, 0
        self.ending = threading.Event()
        self.process = None
        self.thread = threading.Thread(target=self._run, daemon=True)

    def _run(self):
        while not self.ending.is_set():
            self.process = pgbench(self.route, "-N", "-T", "3600")
            found = re.search(r"actually processed: (\d+)", self.process.communicate()[0])
            self.done += int(found.group(1)) if found else 0
            self.runs += 1
            self.ending.wait(RECONNECT)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        """SIGALRM is how pgbench learns that its time is up; it then reports."""
        self.ending.set()
        for signum in (signal.SIGALRM, signal.SIGALRM, signal.SIGKILL):
            if self.process is not None:
                self.process.send_signal(signum)
            self.thread.join(5)
