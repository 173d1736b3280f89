"""The guard's subcommands, on a real PostgreSQL."""
import os
import signal
import subprocess
from pathlib import Path

from cases_postgres import Postgres, postgres_bin, user
from lab.cluster import wait_for


def command(server, name, *more, data=None, status=0):
    result = subprocess.run([f"{server.world.folder}/pgvigil-guard", name, data or server.data, *more], cwd="/",
                            capture_output=True, text=True, timeout=60, check=False, **user())
    assert result.returncode == status, result
    return result.stdout.split()


def start_by_hand(server, *settings):
    options = [word for setting in ("listen_addresses=", "fsync=off", "cluster_name=startup", *settings)
               for word in ("-c", setting)]
    process = server.world.popen([f"{server.bin}/postgres", "-D", server.data, "-k", server.world.folder, *options],
                                 cwd="/", stderr=subprocess.DEVNULL, **user())
    wait_for("the server", lambda: server.sql("select 1").returncode == 0, 60)
    return process


def commands_follow_and_end_recovery(world):
    """They find restore_command, sample the startup process and promote."""
    server = Postgres(world)
    command(server, "signal-promotion", status=1)
    Path(server.data, "standby.signal").touch()
    os.chmod(Path(server.data, "standby.signal"), 0o666)
    hold = Path(world.folder, "hold")
    start_by_hand(server, f"restore_command=while [ -e {hold} ]; do sleep 0.1; done; false",
                  "wal_retrieve_retry_interval=50")
    first = command(server, "sample-io")
    assert len(first) == 1
    wait_for("other I/O", lambda: command(server, "sample-io") != first, 30)
    hold.touch()
    wait_for("restore_command", lambda: str(hold) in Path(
        "/proc", *command(server, "find-restore-command"), "cmdline").read_text(encoding="utf-8"), 30)
    wait_for("a sleeping startup process", lambda: command(server, "sample-recovery") == ["S"] * 10, 30)
    hold.unlink()
    command(server, "signal-promotion")
    wait_for("the promotion", lambda: command(server, "sample-recovery") == ["promoted"], 30)
    command(server, "stop-server")


def commands_stop_only_what_they_should(world):
    """They spare named WAL senders, other directories and other programs, and stop orphaned backends."""
    server = Postgres(world)
    postmaster = start_by_hand(server)
    bystander = world.popen(["sleep", "600"], cwd=server.data, **user())
    psql = [f"{server.bin}/psql", "-XAt", "-h", world.folder, "-U", "postgres"]
    for _ in range(2):
        world.popen([*psql, "replication=true"], stdin=subprocess.PIPE)

    def pids(query):
        return subprocess.check_output([*psql, "-c", f"select pid from {query}"], text=True, timeout=30).split()
    wait_for("two WAL senders", lambda: len(pids("pg_stat_replication")) == 2, 30)
    spared = pids("pg_stat_replication")[0]
    assert command(server, "stop-walsenders", f" {spared} ") == [spared]
    wait_for("one WAL sender", lambda: pids("pg_stat_replication") == [spared], 30)
    assert command(server, "stop-server", data=world.folder) == command(server, "stop-server", data="/absent") == []
    assert str(postmaster.pid) in command(server, "find-server")

    world.popen([*psql, "-c", "set statement_timeout = '60s'", "-c", "do $$ begin loop end loop; end $$"],
                stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    orphan = wait_for("a busy backend", lambda: pids("pg_stat_activity where query like 'do %'"), 30)[0]
    postmaster.send_signal(signal.SIGKILL)
    postmaster.wait(30)
    assert orphan in command(server, "stop-server")
    assert command(server, "find-server") == []
    assert bystander.poll() is None


def commands_find_programs(world):
    """An installation is listed once, whether or not it is in PATH."""
    for path, origin in ((":/absent:", "other"), (f"/absent:{postgres_bin()}", "path")):
        lines = subprocess.check_output([world.binary, "find-programs"], env={"PATH": path}, text=True, timeout=60)
        found = [line.split("\t") for line in lines.splitlines() if f"\t{postgres_bin()}\t" in line]
        assert [(line[0], line[2].split()[0]) for line in found] == [(origin, "(PostgreSQL)")]


CASES = [commands_follow_and_end_recovery, commands_stop_only_what_they_should, commands_find_programs]
