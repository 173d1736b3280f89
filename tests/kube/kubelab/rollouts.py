"""Installs and changes a release, and waits for what the controller reports."""

import contextlib

from kubelab.cluster import wait_for
from kubelab.operations import Operations
from lab.docker import CommandFailed

TOO_LARGE = {"postgres.resources.requests.memory": "900Gi"}
STARTED = "select pg_postmaster_start_time()"
MAJOR = "select current_setting('server_version_num')::int / 10000"


def expect_refusal(release, word, what, *argv):
    """The chart refuses these words for helm, and says why."""
    try:
        release.helm(*argv)
    except CommandFailed as error:
        assert word in error.said, f"{what}: refused without naming {word}: {error}"
    else:
        raise AssertionError(f"{what} was taken")


def wait_event(release, reason, words):
    def found():
        return any(words in event["message"]
                   for event in release.get("events", "--field-selector", f"reason={reason}")["items"])
    wait_for(f"an Event {reason} about {words}", found, 120, 2)


def install(context, nodes=3, **values):
    context.tear_down()
    operations = Operations(context.release, nodes)
    operations.install(**values)
    return operations, context.release


def alarms(release, pod):
    """Codes of the active alarms; None if the pod does not answer."""
    answered, status = release.rest(pod, "/patroni")
    return [alarm["code"] for alarm in status["pgvigil"].get("alarms", [])] if answered else None


def wait_warning(release, reasons, text, timeout=180):
    def found():
        events = release.get("events", "--field-selector", "type=Warning")["items"]
        return any(event["reason"] in reasons and text in event["message"] for event in events)
    wait_for(f"a Warning Event {reasons} with {text!r}", found, timeout, pause=1)


def roll_back(release, *keys):
    release.helm("rollback", release.name, timeout=120)
    for key in keys:
        del release.values[key]


def wait_rolled_out(release):
    revision = release.get("statefulset", release.name)["metadata"]["annotations"]["pgvigil/revision"]
    release.kubectl("exec", release.wait_healthy(300), "-c", "sidecar", "--",
                    "pgvigilctl", "rollout", revision, "--wait", "--timeout", "120", timeout=150)


def check_failover(context):
    release = context.release
    primary = release.wait_healthy(300)
    wait_for("the alarms to clear", lambda: alarms(release, primary) == [], 30, pause=1)
    context.begin_watch()
    began = context.load().now()
    release.kill_postmaster(primary)
    release.wait_primary(other_than=primary)
    return context.settle(began)


def rollout(release, *more):
    revision = release.get("statefulset", release.name)["metadata"]["annotations"]["pgvigil/revision"]
    command = ("pgvigilctl", "rollout", revision, *more)
    return release.kubectl("exec", f"{release.name}-0", "-c", "sidecar", "--", *command, check=bool(more), timeout=120)


@contextlib.contextmanager
def under_load(context, moves=None):
    """Checks every acknowledged row afterwards, however long writes have stopped."""
    context.begin_watch()
    began = context.load().now()
    yield
    print(context.settle(began, bound=float("inf"), moves=moves), flush=True)


def complete_growth(release):
    """The manual's steps after singleInstance has been turned off."""
    def phases():
        return [pod["status"]["phase"] for pod in release.pods("data") + release.pods("witness")]
    wait_for("the new members", lambda: phases() == ["Running"] * 3, 120, 1)
    release.kubectl("delete", "pod", f"{release.name}-0", timeout=180)
    wait_rolled_out(release)
