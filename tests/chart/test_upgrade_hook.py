"""Runs the scripts of the upgrade's hook, with stand-ins for the programs of the images."""
import subprocess

import pytest

from rendering import one, render

PROGRAMS = {
    "pgvigilctl": 'case $* in --version) echo "pgvigilctl $RELEASE" ;;'
                  ' *upgrade*) echo "$ANSWER"; [ -z "$ANSWER" ] ;; esac',
    "pgvigil-upgrade": 'echo "pgvigil-upgrade $RELEASE $* with $HOOK_PGBACKREST"',
    "pgbackrest": 'echo "pgBackRest $*"',
    "psql": 'echo "$SERVER"',
    "pg_isready": "",
    "pg_controldata": "",
    "postgres": "echo 'postgres (PostgreSQL) 18.6'",
    "sleep": "",
    "ls": 'echo "${CONFIG-data.yml}"',
}


@pytest.mark.parametrize(("image", "state", "status", "said"), [
    (":0.2.1", {"RELEASE": "0.6.0"}, 0, "0.6.0 check --to=18"),
    (":mine", {"RELEASE": "1.1.0"}, 0, "with pgBackRest version"),
    (":0.5.0", {"SERVER": "180006", "ANSWER": "not newer"}, 0, "already runs PostgreSQL 18"),
    (":0.5.0", {}, 0, "0.5.0 check --to=18"),
    ("@sha256:" + "5" * 64, {"ANSWER": "the cluster is paused"}, 1, "Obstacle: the cluster is paused"),
    (":mine", {"SYSTEM": "debian 12"}, 1, "Another C library"),
    (":mine", {"CONFIG": ""}, 0, "not installed yet"),
    (":mine", {"CONFIG": "", "SYSTEM": "debian 12"}, 1, "Another C library"),
])
def test_the_hook_goes_by_the_version_of_the_programs(release, tmp_path, image, state, status, said):
    objects = render(release, {"sidecar": {"image": f"registry.test/sidecar{image}"},
                               "postgres": {"image": "postgres:18.6-trixie"},
                               "backup": {"enabled": True, "volume": {"size": "1Gi"}},
                               "upgrade": {"from": "postgres:17.10-trixie"}})
    pod = one(objects, "Job", "shop-upgrade-check")["spec"]["template"]["spec"]
    state = {"RELEASE": "0.5.0", "SERVER": "170010", "SYSTEM": "debian 13", "PGPASSWORD": "secret",
             "PATH": f"{tmp_path}:/usr/bin:/bin", **state}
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
        return subprocess.run([shell, flags, script.replace("$$", "$"), *arguments], env=variables | state,
                              capture_output=True, text=True, timeout=60, check=False)

    assert run(pod["initContainers"][-1]).returncode == 0
    result = run(pod["containers"][0])
    assert result.returncode == status and said in result.stdout, result.stdout + result.stderr
