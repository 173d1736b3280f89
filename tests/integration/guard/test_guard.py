"""Runs the real pgvigil-guard against invariants L3, L7, L8 and G1 to G4, and as a supervisor."""
import os
import subprocess
import tempfile

import pytest

import cases
import cases_commands
import cases_instance
import cases_life
import cases_log
import cases_postgres
import cases_watchdog

MODULES = (cases, cases_commands, cases_instance, cases_life, cases_log, cases_postgres, cases_watchdog)
CASES = [case for module in MODULES for case in module.CASES]


def describe(case):
    return case.__name__, []


def select(option):
    unknown = [word for word in option.cases if not any(word in case.__name__ for case in CASES)]
    if unknown:
        pytest.fail(f"no case name contains: {', '.join(unknown)}; --list shows the cases", pytrace=False)
    return [case for case in CASES if not option.cases or any(word in case.__name__ for word in option.cases)]


def require_privileges(case):
    """Root in an unprivileged container can neither create namespaces nor list another user's open files."""
    if os.environ.get("PGVIGIL_NATIVE") != "1" or case not in cases_postgres.CASES:
        return
    if "pid_1" in case.__name__:
        probe = ["unshare", "--mount", "--pid", "--fork", "--mount-proc", "true"]
        if subprocess.run(probe, capture_output=True, check=False).returncode != 0:
            raise cases.Skip("needs the privilege to create namespaces")
        return
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE, cwd="/", **cases_postgres.user()) as process:
        try:
            os.readlink(f"/proc/{process.pid}/fd/0")
        except PermissionError:
            raise cases.Skip("needs the privilege to inspect another user's processes") from None


@pytest.fixture(scope="session")
def binary(request, build):
    path = os.environ.get("PGVIGIL_GUARD") or str(request.config.rootpath / build / "pgvigil-guard")
    if not os.access(path, os.X_OK):
        request.session.shouldfail = "the guard is not built"
        pytest.fail(f'{path} is missing; run "make guard"')
    return path


@pytest.fixture
def world(binary, failure, record_property):
    # Not tmp_path: it is too long for a socket address, and other users cannot enter its parent.
    with tempfile.TemporaryDirectory(prefix="pgvigil-guard-") as folder:
        world = cases.World(binary, folder)
        yield world
        try:
            if error := failure():
                record_property("note", error + world.logs())
        finally:
            world.clear()


def test_guard(case, world, record_property):
    try:
        require_privileges(case)
        record_property("words", case(world) or "")
    except cases.Skip as reason:
        pytest.skip(str(reason))
