#!/usr/bin/env python3
"""Repeats every rule test beside two healthy clusters of the same name: one in another namespace, and one in another
Kubernetes cluster. The same alerts must fire, and each must say where. Also checks the labels in all expressions."""

import json
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import yaml

RULES = Path("deploy/prometheus/pgvigil.rules.yml").resolve()
DASHBOARD = Path("charts/pgvigil/files/dashboard.json")
HERE = {"cluster": "east", "namespace": "a"}
NAMESAKES = ({**HERE, "namespace": "b"}, {**HERE, "cluster": "west"})
SAMPLES = 500
# The first match gives a metric's healthy value. Large values would mask a fault in a merged sum or maximum.
HEALTHY = {
    r"(^|_)up$|_(running|streaming|reachable|voter|ready|registered|current|primaries)$|controller_active": "1",
    r"xact_commit": "0+1000000",
    r"_disk_|_location$|_timestamp_seconds$|_max$|max_connections": "1000000000",
    r"": "0",
}


def format_series(metric: str, labels: dict[str, str]) -> str:
    return metric + "{" + ", ".join(f'{name}="{value}"' for name, value in sorted(labels.items())) + "}"


def healthy_series(metric: str, labels: dict[str, str]) -> Iterator[tuple[str, str]]:
    yield format_series(metric, labels), next(value for pattern, value in HEALTHY.items() if re.search(pattern, metric))
    cluster = {name: labels.get(name, "") for name in (*HERE, "scope")}
    yield format_series("patroni_primary", {**cluster, "name": "first"}), "1"
    for name in ("first", "second", "third"):
        yield format_series("pgvigil_etcd_voter", {**cluster, "name": name}), "1"


def add_namesakes(test: dict[str, Any]) -> None:
    healthy: dict[str, str] = {}
    for entry in test["input_series"]:
        metric, labels = entry["series"].split("{")[0], dict(re.findall(r'(\w+)="([^"]*)"', entry["series"]))
        entry["series"] = format_series(metric, labels | HERE)
        for place in NAMESAKES:
            healthy.update(healthy_series(metric, labels | place))
    test["input_series"] += [{"series": series, "values": f"{value}x{SAMPLES}"} for series, value in healthy.items()]
    for check in list(test.get("promql_expr_test", [])):
        test["promql_expr_test"].append({"expr": "ALERTS unless " + format_series("ALERTS", HERE),
                                         "eval_time": check["eval_time"]})
    for check in test.get("alert_rule_test", []):
        for alert in check.get("exp_alerts", []):
            alert["exp_labels"] |= HERE


def merging_expressions() -> Iterator[str]:
    yield from re.findall(r"\b(?:by|on) \((?!cluster, namespace, scope).*", RULES.read_text())
    selector = re.escape('{cluster="$cluster", namespace="$namespace", scope="$scope"')
    for panel in json.loads(DASHBOARD.read_text())["panels"]:
        for target in panel["targets"]:
            yield from re.findall(rf"\b(?:pg|pgvigil|patroni)_\w+\b(?!{selector}).*", target["expr"])


def main() -> int:
    if merging := list(merging_expressions()):
        print("These do not tell clusters apart by cluster, namespace and scope:", *merging, sep="\n")
        return 1
    with tempfile.TemporaryDirectory() as directory:
        for path in Path(__file__).parent.glob("*_test.yml"):
            content = yaml.safe_load(path.read_text()) | {"rule_files": [str(RULES)]}
            for test in content["tests"]:
                add_namesakes(test)
            Path(directory, path.name).write_text(yaml.safe_dump(content))
        return subprocess.run(["promtool", "test", "rules", *Path(directory).iterdir()], check=False).returncode


if __name__ == "__main__":
    sys.exit(main())
