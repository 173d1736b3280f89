"""DROP DATABASE waits for every backend. One that raises a timeout at that moment overlooks the request."""
import concurrent.futures
import contextlib
import os
import signal
import subprocess

from lab.cluster import wait_for
from scenarios.members import roles

from . import case

# The view pg_stat_activity would wait for a lock on pg_database.
BACKENDS = "select pid from pg_stat_get_activity(null) where "
ROUTINE = "query like 'SELECT hashtext(%'"
AT_BARRIER = "wait_event = 'ProcSignalBarrier'"


def backends(connection, condition):
    with connection.cursor() as cursor:
        cursor.execute(BACKENDS + condition)
        return [pid for pid, in cursor]


def begin(context):
    primary, _ = roles(context.up())
    context.load()
    observer = primary.connect()
    observer.autocommit = True
    context.more.append(observer.close)
    pool = concurrent.futures.ThreadPoolExecutor()
    context.more.append(pool.shutdown)
    return primary, observer, lambda: pool.submit(primary.sql, "drop database doomed", timeout=30)


def outer_pid(node, pid):
    """A backend's process ID as this machine sees it."""
    def matches(outer):
        with contextlib.suppress(OSError), open(f"/proc/{outer}/status") as status:
            return any(line.startswith("NSpid:") and int(line.split()[-1]) == pid for line in status)
    return next(filter(matches, node.pids("^postgres: ")))


@contextlib.contextmanager
def stopped(pid):
    os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


@case("barrier-routine-session")
def routine_session(context):
    """The backend of the routine checks stands still beyond its statement_timeout. The drop ends once it runs again."""
    primary, observer, drop = begin(context)
    primary.sql("create database doomed", timeout=60)
    pid, = wait_for("the routine session", lambda: backends(observer, ROUTINE), 60, 0.2)
    blocker = primary.connect()
    context.more.append(blocker.close)
    blocker.cursor().execute("lock pg_database")
    waiting = f"pid = {pid} and wait_event_type = 'Lock'"
    wait_for("a routine check that waits", lambda: backends(observer, waiting), 60, 0.05)
    with stopped(outer_pid(primary, pid)):
        blocker.rollback()
        dropping = drop()
        wait_for("the barrier", lambda: backends(observer, AT_BARRIER), 20, 0.1)
        wait_for("the timeout", lambda: backends(observer, f"pid = {pid} and now() - query_start > '3s'"), 20, 0.1)
    dropping.result()
    assert backends(observer, f"pid = {pid}"), "the sidecar gave its connection up"
    assert context.settle() is primary


@case("barrier-probe-session")
def probe_session(context):
    """The same for the probe. The sidecar's deadline can come first, and spoil an attempt."""
    primary, observer, drop = begin(context)
    probe = "application_name = 'pgvigil'"
    at_checkpoint = "wait_event = 'CheckpointStart' and query like 'drop%'"

    def attempt():
        primary.sql("create database doomed", timeout=60)
        pid, = wait_for("the probe's session", lambda: backends(observer, probe), 20)
        timeout = f"[{pid}] ERROR:  canceling statement due to statement timeout"
        timeouts = primary.logs().count(timeout)
        stalled = f"pid = {pid} and state = 'active' and now() - query_start > '0.2s'"
        with contextlib.ExitStack() as held:
            # The probe stalls while it reads the control file, so the drop's checkpoint must be over by then.
            with stopped(*primary.pids("^postgres: .*checkpointer")):
                dropping = drop()
                dropper, = wait_for("the drop", lambda: backends(observer, at_checkpoint), 20, 0.05)
                held.enter_context(stopped(outer_pid(primary, dropper)))
            primary.sql("checkpoint", timeout=60)
            tracer = subprocess.Popen(["strace", "-qq", "-p", str(outer_pid(primary, pid)), "-e", "trace=openat",
                                       "-e", "inject=openat:delay_enter=2500000:when=1"], stderr=subprocess.DEVNULL)
            context.more.append(tracer.kill)
            wait_for("a probe that stands still", lambda: backends(observer, stalled), 20, 0.05)
        wait_for("the barrier", lambda: dropping.done() or backends(observer, AT_BARRIER), 20, 0.05)
        coincided = bool(backends(observer, stalled))
        dropping.result()
        tracer.kill()
        tracer.wait()
        return coincided and primary.logs().count(timeout) > timeouts and backends(observer, probe) == [pid]

    assert any(attempt() for _ in range(10)), "the connection never outlived a timeout at the barrier"
    assert context.settle() is primary
