"""The commands of docs/install/compose.md."""
import contextlib
import itertools
import json
import threading
import urllib.request
from types import SimpleNamespace

import psycopg2

from lab.cluster import IMAGE, wait_for
from lab.compose import Compose
from lab.engine_api import labelled
from lab.session import Session

from . import case

NEEDS = "compose-program"
URI = "postgresql://app:trial-app@pooler:6432/app"


def connect(compose, port=None):
    return Session(SimpleNamespace(ip="127.0.0.1", pg_port=port or compose.pg_port), 30, user="app",
                   password="trial-app", dbname="app")


def get(compose, path):
    with urllib.request.urlopen(f"http://127.0.0.1:{compose.rest_port}{path}", timeout=5) as response:
        return response.read()


def member(compose, role):
    def look():
        return {each["role"]: each["name"] for each in json.loads(get(compose, "/cluster"))["members"]}[role]
    return wait_for(f"a {role}", look, 120, 0.3)


def start_writer(context, compose):
    """Writes through the published port. Returns the growing list of acknowledged rows."""
    acknowledged, ending, numbers = [], threading.Event(), itertools.count()

    def write():
        while not ending.wait(0.2):
            with contextlib.suppress(psycopg2.Error), connect(compose) as session:
                while not ending.wait(0.05):
                    acknowledged.extend(session.commit("insert into load values (%s) returning n", next(numbers)))
    with connect(compose) as session:
        session.commit("create table load (n int primary key)")
    threading.Thread(target=write, daemon=True).start()
    context.more.insert(0, ending.set)
    return acknowledged


def check_rows(compose, acknowledged):
    count = len(acknowledged)
    wait_for("new commits", lambda: len(acknowledged) > count + 5, 90)
    expected = set(acknowledged)
    with connect(compose) as session:
        assert not expected - set(session.query("table load"))

    def direct_route_writes():
        with connect(compose, compose.direct_port) as session:
            return session.query("select pg_is_in_recovery()") == [(False,)]
    wait_for("the direct route", lambda: all(direct_route_writes() for _ in range(4)), 30)


def restart_sidecar_under_a_session(compose, primary):
    def starts():
        return compose("logs", primary).count("start: pgvigil-sidecar")

    def direct_session():
        with connect(compose, compose.direct_port) as session:
            return session.query("select 1")
    with connect(compose, compose.direct_port) as session:
        before = starts()
        compose("exec", primary, "pkill", "-KILL", "-f", r"^\S*pgvigil-sidecar ")
        wait_for("a new sidecar", lambda: starts() > before, 30, 0.1)
        wait_for("the direct route", direct_session, 30)
        assert session.query("select pg_is_in_recovery()") == [(False,)]


def follow_the_manual(context, image):
    compose = Compose(f"{context.name}-compose", image)
    context.others.append(compose)
    context.more.append(compose.remove)
    compose("up", "--wait", *([] if image else ["--build"]), timeout=3600)
    acknowledged = start_writer(context, compose)
    ports = [port for each in labelled("/containers/json", f"pgvigil={compose.name}") for port in each["Ports"]]
    assert {(port["IP"], port["PublicPort"]) for port in ports if "PublicPort" in port} == {
        ("127.0.0.1", port) for port in (compose.pg_port, compose.direct_port, compose.rest_port)}
    assert b"<title>pgvigil" in get(compose, "/ui")
    assert compose("exec", "witness", "psql", URI, "-Atc", "select 1") == "1\n"

    standby = member(compose, "sync_standby")
    check_rows(compose, acknowledged)
    restart_sidecar_under_a_session(compose, member(compose, "leader"))
    assert "Leader" in compose("exec", "witness", "pgvigilctl", "list")
    report = compose("exec", "-T", "witness", "pgvigilctl", "drill", "--uri-file", "-", "--switchover", "--force",
                     "--duration", "10", stdin=f"{URI}\n")
    assert " 0 missing, 0 failed" in report, report
    check_rows(compose, acknowledged)
    assert member(compose, "leader") == standby

    primary, standby = standby, member(compose, "sync_standby")
    compose("kill", primary)
    check_rows(compose, acknowledged)
    assert member(compose, "leader") == standby
    compose("start", primary)
    assert member(compose, "sync_standby") == primary

    compose("down")
    compose("up", "--wait")
    check_rows(compose, acknowledged)
    member(compose, "sync_standby")
    return f"{len(acknowledged)} rows"


@case("compose")
def on_the_test_image(context):
    """An ordinary user starts compose.yaml. Every row survives a switchover, a failover, and "down" and "up"."""
    return follow_the_manual(context, IMAGE)


@case("compose-addresses-swapped")
def addresses_swapped(context):
    """The members come back at each other's addresses. Both routes follow two switchovers, and a dump is restored."""
    compose = Compose(f"{context.name}-compose", IMAGE)
    context.others.append(compose)
    context.more.append(compose.remove)
    compose("up", "--wait")
    acknowledged = start_writer(context, compose)
    member(compose, "sync_standby")

    def by_address():
        return sorted(("n1", "n2"), key=lambda name: compose("exec", name, "hostname", "-i"))
    low, high = by_address()
    compose("stop", low, high)
    for name in (high, low):
        compose("start", name)
    assert by_address() == [high, low]
    check_rows(compose, acknowledged)
    for _ in range(2):
        wait_for("a switchover", lambda: compose("exec", "witness", "pgvigilctl", "switchover", "--force"), 90, 2)
        check_rows(compose, acknowledged)
    compose("exec", "witness", "sh", "-ec", """psql $0 -c 'create table kept (n int)'
        pg_dump -Fc -t kept -f /tmp/dump $0; pg_restore --clean -d $0 /tmp/dump""",
            "postgresql://app:trial-app@primary/app")
    check_rows(compose, acknowledged)


@case("compose-build", soak=True)
def from_the_dockerfile(context):
    """The same on the image that Compose builds from the Dockerfile."""
    return follow_the_manual(context, None)
