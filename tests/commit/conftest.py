"""A plain server with the library, whose synchronous standby never connects."""
import os
import shutil
import socket
import subprocess
import tempfile
from pathlib import Path

import pytest

from lab.cluster import wait_for
from lab.wire import Login, Wire, query

BUILD = Path(os.environ.get("BUILD") or "build")
CACHE = Path(os.environ.get("PGVIGIL_CACHE") or Path.home() / ".cache/pgvigil")
# PostgreSQL refuses to run as root, and the cache can be in root's home.
AS_OWNER = ["setpriv", "--reuid=nobody", "--securebits=+no_setuid_fixup", "--inh-caps=+dac_read_search",
            "--ambient-caps=+dac_read_search"] if os.getuid() == 0 else []


def prefix_of(major):
    found = [Path(f"/usr/lib/postgresql/{major}"), *CACHE.glob(f"conda/postgresql-{major}*")]
    return next((prefix for prefix in found if (prefix / "bin/postgres").exists()), None)


MAJORS = [major for library in sorted(BUILD.glob("pgvigil_commit-*.so")) if prefix_of(major := library.stem[-2:])]
assert MAJORS, f"{BUILD} has no commit library for an installed server"


class Server:
    def __init__(self, major, folder):
        self.folder, self.data, self.log = folder, folder / "data", folder / "log"
        self.prefix, self.wires = prefix_of(major), []
        self.library = shutil.copy(BUILD / f"pgvigil_commit-{major}.so", folder)
        with socket.create_server(("127.0.0.1", 0)) as free:
            self.login = Login("127.0.0.1", free.getsockname()[1], "postgres", "")
        self.run("initdb", "--no-sync", "--no-locale", "-A", "trust", "-U", "postgres")
        self.base = (self.data / "postgresql.conf").read_text() + (
            f"port = {self.login.port}\nunix_socket_directories = ''\nfsync = off\nmax_prepared_transactions = 5\n"
            "shared_buffers = 2MB\nautovacuum = off\nshared_preload_libraries = ''\n")

    def run(self, program, *argv, check=True):
        return subprocess.run([*AS_OWNER, self.prefix / "bin" / program, "-D", self.data, *argv], check=check,
                              timeout=60, cwd=self.folder, stdout=subprocess.DEVNULL)

    def configure(self, *lines):
        (self.data / "postgresql.conf").write_text("\n".join([self.base, *lines, ""]))

    def start(self, libraries=""):
        self.configure("synchronous_standby_names = 'absent'", f"shared_preload_libraries = '{libraries}'")
        self.log.unlink(missing_ok=True)
        listed = f'{libraries},"{self.library}"'.lstrip(",")
        self.run("pg_ctl", "start", "-l", self.log, "-o", f"'--shared_preload_libraries={listed}'")
        self.admin = self.connect("synchronous_commit=local")
        self.admin.value("drop table if exists t; create table t(n int primary key)")

    def stop(self):
        self.run("pg_ctl", "stop", "-m", "immediate", check=False)
        for wire in self.wires:
            wire.socket.close()

    def connect(self, *settings):
        self.wires.append(wire := Wire(self.login))
        return wire.log_in(options=" ".join(f"-c {setting}" for setting in settings))

    def count(self, what):
        return int(self.admin.value(f"select count(*) from {what}"))

    def begin_commit(self, sql="insert into t values (1)", *settings):
        """Returns a session whose commit waits for the standby."""
        wire = self.connect(*settings)
        wire.pid = int(wire.value("select pg_backend_pid()"))
        wire.send(query(sql))
        wait_for("the waiting commit", lambda: self.waits(wire), 20, 0.01)
        return wire

    def waits(self, wire):
        return self.count(f"pg_stat_activity where pid = {wire.pid} and wait_event = 'SyncRep'")

    def wait_held(self, commits=1):
        """Fails if PostgreSQL no longer calls the hook while the commit is in the queue."""
        wait_for("the hold", lambda: self.log.read_text().count("keeps waiting") >= commits, 20, 0.01)

    def release(self):
        self.configure()
        self.admin.value("select pg_reload_conf()")


@pytest.fixture(scope="session", params=MAJORS)
def stopped(request):
    with tempfile.TemporaryDirectory() as folder:
        if AS_OWNER:
            shutil.chown(folder, "nobody")
        yield Server(request.param, Path(folder))


@pytest.fixture
def server(stopped):
    stopped.start()
    yield stopped
    stopped.stop()
