"""What a member decided and did, by rule, action, step and event kind instead of message text.

An unknown name is an error, so that a check for absence cannot pass because something was renamed.
"""
import functools
import json
import pathlib
import re

from lab import leader_key
from lab.cluster import Cluster, Node
from scenarios import Config

ROOT = pathlib.Path(__file__).resolve().parents[3]


def rule(node: Node) -> str | None:
    """The rule of the member's current decision."""
    return node.rest("/patroni", timeout=1)[1].get("pgvigil", {}).get("rule")


def decided(node: Node, name: str) -> int:
    """How often a rule has decided since the sidecar started."""
    count = node.metric("pgvigil_rule_total", f'rule="{name}"')
    assert count is not None, f"{node} has no rule {name}"
    return int(count)


def events(cluster: Cluster, kind: str) -> list[Config]:
    """The events of this kind in etcd."""
    values = cluster.etcd("get", "--prefix", "/service/demo/pgvigil/events/", "--print-value-only")
    return [event for event in map(json.loads, filter(None, values.splitlines())) if event["kind"] == kind]


@functools.cache
def _literals(folder: str) -> str:
    source = "".join(path.read_text(encoding="utf-8") for path in (ROOT / folder).rglob("*.[ch]"))
    source = re.sub(r'"\s*\n\s*"', "", source)
    return "\n".join(re.findall(r'''(?s)/\*.*?\*/|'(?:\\.|[^'])'|("(?:\\.|[^"\\\n])*")''', source))


def message(text: str, folder: str = "sidecar") -> str:
    """Returns `text` after checking that the program in this source folder can still log it."""
    assert text in _literals(folder), f"no message in {folder}/ contains {text!r}; update this test"
    return text


def alarm(code: str) -> str:
    """Returns `code` after checking that there is such an alarm."""
    message(f'"{code}"', "include/cluster")
    return code


def logged_alarm(code: str) -> str:
    """The text with which the log reports this alarm."""
    return message("alarm %s") % alarm(code)


def planned(node: Node, step: str) -> int:
    """How many plans with this step the member has started. Read from the log, so it spans restarts."""
    message(f'"{step}"')
    plans = re.findall(r"plan: .* started \(steps: (.*)\)", node.logs())
    assert plans, f"the log of {node} shows no plan"
    return sum(step in steps.split(", ") for steps in plans)


def assert_no_shutdown_timed_out(node: Node) -> None:
    message("step: %s failed after")
    assert f"step: {message('fast stop')} failed after" not in node.logs(), f"the shutdown of {node} timed out"


def assert_handed_over(old: Node) -> None:
    """The former leader released its key, and did not wait for the timeout of a shutdown before that."""
    leader_key.assert_handed_over(old.cluster.etcd)
    assert_no_shutdown_timed_out(old)


def assert_no_standby_timed_out(primary: Node) -> None:
    """The primary did not need one ttl of blocked commits to notice that a standby was gone."""
    assert message("has not confirmed WAL for one ttl") not in primary.logs(), f"{primary} waited for a standby"
