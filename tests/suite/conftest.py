"""A small project with the real pytest.ini, conftest.py and harness, and a suite whose cases need no cluster."""
import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]

SUITE = '''
import os
import socket
import sys
import time
from pathlib import Path

import psycopg2
import pytest

cases = sys.modules[__name__]
NAMES = list("fedcba")


def describe(case):
    return case, ["short", "tier1"] if case in "abc" else ["tier2"]


def select(option):
    return option.cases or NAMES


def note(name, text):
    with open(Path("build") / name, "a") as file:
        file.write(text + "\\n")


def connect_to_silent_server():
    with socket.create_server(("127.0.0.1", 0)) as server:
        psycopg2.connect(host="127.0.0.1", port=server.getsockname()[1])


def hang_twice():
    try:
        time.sleep(600)
    finally:
        time.sleep(600)


@pytest.fixture
def context(case, failure, record_property):
    record_property("case_file", "vowels" if case in "ae" else "consonants")
    record_property("cpu_harness", 1 + "abcdef".index(case))
    yield
    if os.environ.get(f"DO_{case}") == "hang_in_teardown":
        time.sleep(600)
    time.sleep(float(os.environ.get("TEARDOWN_SECONDS", 0)))
    note("teardowns", f"{case} {'failed' if failure() else 'passed'}")


def test_toy(case, context):
    note("ran", case)
    {"fail": lambda: pytest.fail("as told"), "skip": lambda: pytest.skip("as told"), "hang": lambda: time.sleep(600),
     "hang_twice": hang_twice, "hang_in_libpq": connect_to_silent_server, "kill": lambda: os.kill(os.getpid(), 9),
     "outlast": lambda: time.sleep(60 * float(os.environ["STOP_AFTER"])),
     "edit": lambda: Path("tests/new.c").touch()}.get(os.environ.get(f"DO_{case}"), lambda: None)()
'''


class Run:
    def __init__(self, done, build):
        self.status = done.returncode
        self.output = done.stdout
        self.last = done.stdout.splitlines()[-1]
        self.ran = "".join(sorted(self.lines(build / "ran")))
        self.teardowns = self.lines(build / "teardowns")

    @staticmethod
    def lines(path):
        return path.read_text().splitlines() if path.exists() else []

    def cases(self, outcome):
        return "".join(sorted(re.findall(rf"^{outcome} +(?:\S+ +)?([a-f])\b", self.output, re.MULTILINE)))


class Project:
    def __init__(self, root):
        self.root = root
        self.build = root / "build"
        self.build.mkdir()
        shutil.copytree(ROOT / "tests/harness/suite", root / "tests/harness/suite")
        for name in ("pytest.ini", ".gitignore", "tests/conftest.py", "tests/pytest.sh", "tests/results"):
            shutil.copy(ROOT / name, root / name)
        for suite in ("integration", "kube"):
            (root / "tests" / suite).mkdir()
            (root / "tests" / suite / "test_toy.py").write_text(SUITE)
            script = root / "tests" / suite / "run"
            script.write_text('#!/bin/sh\nexec "$(dirname -- "$0")/../pytest.sh" "$0" test_toy.py "$@"\n')
            script.chmod(0o755)
        self.git("init")
        self.commit()

    def git(self, *arguments):
        subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@example.org", *arguments], cwd=self.root,
                       env={"PATH": os.environ["PATH"]}, check=True, capture_output=True, timeout=60)

    def commit(self):
        self.git("add", ".")
        self.git("commit", "--allow-empty", "-m", "test")

    def start(self, *command, **environment):
        return subprocess.Popen(command, cwd=self.root, env={"PATH": os.environ["PATH"], **environment}, text=True,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def command(self, *command, **environment):
        for name in ("ran", "teardowns"):
            (self.build / name).unlink(missing_ok=True)
        done = subprocess.run(command, cwd=self.root, env={"PATH": os.environ["PATH"], **environment}, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=120, check=False)
        done.stdout = done.stdout.rstrip() or "(no output)"
        return Run(done, self.build)

    def run(self, *arguments, **environment):
        return self.command("tests/integration/run", "--resume", *arguments, **environment)


@pytest.fixture
def project(tmp_path):
    return Project(tmp_path)
