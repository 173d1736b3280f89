"""What a client of a plain server sees with the commit library (S12)."""
import os
import signal
import threading

import pytest

from lab.cluster import wait_for
from lab.wire import Refused, kinds, query

WRITES = ("insert into t values (2)", "with w as (delete from t returning n) table w", "copy t from program 'echo 2'")
QUIET = ("log_min_messages=error", "log_min_messages=log")


def replies_until_closed(wire):
    """The kinds of the messages that arrive before the connection ends."""
    replies = []
    with pytest.raises(ConnectionError):
        while True:
            replies.append(wire.receive())
    return kinds(replies)


@pytest.mark.parametrize("settings", [(), *((setting,) for setting in QUIET)], ids=str)
def test_canceled_commit_is_invisible_until_it_is_released(server, settings):
    wire = server.begin_commit("insert into t values (1) /* secret */", *settings)
    for _ in range(3):
        wire.cancel()
        server.wait_held()
    assert server.waits(wire) and server.count("t") == 0
    server.release()
    assert kinds(wire.ask()) == "CZ"
    assert wire.value("select count(*) from t") == "1"
    assert wire.value("show log_min_messages") == (settings[0].split("=")[1] if settings else "warning")
    assert "secret" not in server.log.read_text()


def test_timeout_does_not_end_a_procedures_commit(server):
    wire = server.begin_commit("do $$ begin insert into t values (1); commit; end $$", "statement_timeout=1s")
    server.wait_held()
    assert server.waits(wire) and server.count("t") == 0
    server.release()
    assert kinds(wire.ask()) == "CZ"


def test_prepared_transaction_is_held_in_each_phase(server):
    server.admin.value("begin; insert into t values (1); prepare transaction 'kept'")
    server.admin.value("begin; insert into t values (2); prepare transaction 'undone'")
    statements = ("commit prepared 'kept'", "rollback prepared 'undone'",
                  "begin; insert into t values (3); prepare transaction 'new'")
    wires = [server.begin_commit(sql, QUIET[0]) for sql in statements]
    for wire in wires:
        wire.cancel()
    server.wait_held(3)
    assert all(map(server.waits, wires)) and server.count("t") == 0
    server.release()
    assert [kinds(wire.ask()) for wire in wires] == ["CZ", "CZ", "CCCZ"]
    server.admin.value("rollback prepared 'new'")


def test_termination_closes_the_connection_and_shows_nothing(server):
    wire = server.begin_commit()
    server.admin.value(f"select pg_terminate_backend({wire.pid})")
    assert replies_until_closed(wire) == ""
    assert server.admin.value(f"select pg_terminate_backend({wire.pid}, 500)") == "f"
    assert server.count("t") == 0
    server.release()
    wait_for("the backend's exit", lambda: not server.count(f"pg_stat_activity where pid = {wire.pid}"), 20, 0.01)
    assert server.count("t") == 1


def test_parameter_turns_the_hold_off(server):
    wire = server.begin_commit("set local pgvigil.hold_commits = off; insert into t values (1)")
    wire.cancel()
    assert kinds(wire.ask()) == "CNCZ" and server.count("t") == 1


def test_new_writes_time_out_at_the_gate(server):
    server.begin_commit().cancel()
    server.wait_held()
    wire = server.connect("statement_timeout=200")
    for sql in WRITES:
        with pytest.raises(Refused, match="57014"):
            wire.value(sql)
    wire.value("set statement_timeout = 0")
    assert wire.value("select count(*) from t") == "0"
    assert wire.value(f"explain {WRITES[0]}")
    server.admin.value("insert into t values (3)")
    wire.send(query(WRITES[0]))
    wait_for("the gate", lambda: server.count("pg_stat_activity where wait_event = 'Extension'"), 20, 0.01)
    server.release()
    assert kinds(wire.ask()) == "CZ" and server.count("t") == 3


def test_gate_is_open_beside_a_held_remote_apply_commit(server):
    server.begin_commit("insert into t values (1)", "synchronous_commit=remote_apply").cancel()
    server.wait_held()
    server.begin_commit(WRITES[0])


def test_gate_is_open_after_a_crash(server):
    held = server.begin_commit()
    held.cancel()
    server.wait_held()
    os.kill(held.pid, signal.SIGKILL)
    assert "Z" not in replies_until_closed(held) + replies_until_closed(server.admin)
    server.admin = wait_for("the recovery", lambda: reconnect(server), 30, 0.1)
    server.begin_commit(WRITES[0])


def reconnect(server):
    try:
        return server.connect("synchronous_commit=local")
    except (Refused, OSError):
        return None


@pytest.mark.parametrize("lock_file_mode", [0o600, 0o400])
def test_fast_stop_ends_every_wait_without_an_answer(server, lock_file_mode):
    wires = [server.begin_commit(f"insert into t values ({n})") for n in range(4)]
    os.kill(wires[0].pid, signal.SIGTERM)
    wires[1].cancel()
    server.wait_held(2)
    (server.data / "postmaster.pid").chmod(lock_file_mode)
    stopped = threading.Event()

    def cancel():
        while not stopped.wait(0.01) and os.path.exists(f"/proc/{wires[2].pid}"):
            os.kill(wires[2].pid, signal.SIGINT)
    threading.Thread(target=cancel, daemon=True).start()
    server.wait_held(3)
    try:
        server.run("pg_ctl", "stop", "-m", "fast", "-t", "30")
    finally:
        stopped.set()
    assert [replies_until_closed(wire) for wire in wires] == [""] * 4


def test_quit_of_a_waiting_backend_is_not_held(server):
    wire = server.begin_commit()
    os.kill(wire.pid, signal.SIGQUIT)
    assert "Z" not in replies_until_closed(wire)


def test_death_of_the_postmaster_ends_the_wait_without_an_answer(server):
    wire = server.begin_commit()
    wire.cancel()
    server.wait_held()
    children = server.admin.value("select string_agg(pid::text, ' ') from pg_stat_activity").split()
    lock_file = server.data / "postmaster.pid"
    postmaster = lock_file.read_text().split()[0]
    os.kill(int(postmaster), signal.SIGKILL)
    assert replies_until_closed(wire) == ""
    wait_for("their exit", lambda: not any(os.path.exists(f"/proc/{pid}") for pid in (postmaster, *children)), 30, 0.05)


@pytest.mark.parametrize("libraries", ["", 'pg_stat_statements, "auto_explain"'])
def test_only_the_users_libraries_show_and_can_be_pending(stopped, libraries):
    def after_reload(value):
        loaded = stopped.admin.value("select pg_conf_load_time()")
        stopped.configure(f"shared_preload_libraries = '{value}'")
        stopped.admin.value("select pg_reload_conf()")
        wait_for("the reload", lambda: stopped.admin.value("select pg_conf_load_time()") != loaded, 20, 0.01)
        return stopped.admin.value("select (setting, pending_restart) = row"
                                   f"('{libraries}', {value != libraries}) from pg_settings"
                                   " where name = 'shared_preload_libraries'")
    stopped.start(libraries)
    try:
        assert [after_reload(value) for value in (libraries, "auto_explain", libraries, "")] == ["t"] * 4
    finally:
        stopped.stop()
