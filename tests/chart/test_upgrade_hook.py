"""Runs the scripts of the upgrade's hook, with stand-ins for the programs of the images."""
import subprocess

import pytest

from rendering import chart_copy, mock_lookup, one, render

PROGRAMS = {
    "pgvigilctl": 'echo "$ANSWER"; [ -z "$ANSWER" ]',
    "pgvigil-upgrade": 'echo "pgvigil-upgrade $* with $HOOK_PGBACKREST from $HOOK_OLD_SYSTEM: $HOOK_CLUSTER"',
    "pgbackrest": 'echo "pgBackRest $*"',
    "sleep": "",
    "ls": 'echo "${CONFIG-data.yml}"',
}


@pytest.mark.parametrize(("state", "said"), [
    ({}, "pgvigil-upgrade check --to=18"),
    ({}, "with pgBackRest version"),
    ({"ANSWER": "the cluster is paused"}, ": the cluster is paused"),
    ({"CONFIG": ""}, "not installed yet"),
    ({"CONFIG": "", "SYSTEM": "debian 12"}, "from debian 12"),
])
def test_the_hook_passes_its_findings_to_the_check(release, tmp_path, state, said):
    objects = render(release, {"postgres": {"image": "postgres:18.6-trixie"},
                               "backup": {"enabled": True, "volume": {"size": "1Gi"}},
                               "upgrade": {"from": "postgres:17.10-trixie"}})
    pod = one(objects, "Job", "shop-upgrade-check")["spec"]["template"]["spec"]
    state = {"SYSTEM": "debian 13", "PATH": f"{tmp_path}:/usr/bin:/bin", **state}
    (tmp_path / "version").write_text(f"17 {state['SYSTEM']}\n")
    (tmp_path / "new-version").write_text("18 debian 13\n")
    for name, text in PROGRAMS.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{text}\n")
        (tmp_path / name).chmod(0o755)

    def run(container):
        shell, flags, script, *arguments = container["command"]
        for path in ("/previous", "/usr/pgsql-previous", "/run/pgvigil", "/opt/pgbackrest/bin"):
            script = script.replace(path, str(tmp_path))
        variables = {entry["name"]: entry.get("value", "") for entry in container["env"]}
        return subprocess.run([shell, flags, script, *arguments], env=variables | state,
                              capture_output=True, text=True, timeout=60, check=False)

    assert run(pod["initContainers"][-1]).returncode == 0
    result = run(pod["containers"][0])
    assert result.returncode == 0 and said in result.stdout, result.stdout + result.stderr


@pytest.mark.parametrize(("superseded", "change", "rehearses"), [
    ("postgres:17.10-trixie", {}, False),
    ("", {}, True),
    ("postgres:17.10-trixie", {"postgres": {"image": "postgres:18.7-trixie"}}, True),
])
def test_a_finished_upgrade_is_not_rehearsed_again(release, superseded, change, rehearses):
    values = {"postgres": {"image": "postgres:18.6-trixie"}, "upgrade": {"from": "docker.io/postgres:17.10-trixie"}}
    installed = render(release, values)
    one(installed, "StatefulSet", "shop")["metadata"]["annotations"]["pgvigil/superseded-image"] = superseded
    with chart_copy() as chart:
        mock_lookup(chart, installed)
        assert any(o["kind"] == "Job" for o in render(release, values | change, chart)) == rehearses
