"""What pgvigilctl doctor reports about a release, and the commands in its remedies."""
import json
import os
from typing import Any

from lab.docker import run

from . import machine
from .cluster import wait_for
from .release import Release


def findings(release: Release) -> dict[str, Any]:
    """By code."""
    text = release.in_container(release.wait_primary(), "sidecar", "sh", "-c", "pgvigilctl doctor -f json || true")
    return {finding["code"]: finding for check in json.loads(text)["checks"] for finding in check["findings"]}


def wait_finding(release: Release, code: str, words: str) -> dict[str, str]:
    def found() -> dict[str, str] | None:
        finding = findings(release).get(code)
        return finding if finding and words in finding["message"] + finding["remedy"] else None
    return wait_for(f"the finding {code} about {words!r}", found, 120, 2)


def follow_remedy(release: Release, finding: dict[str, str]) -> None:
    paste(release, finding["remedy"][finding["remedy"].rindex(": kubectl ") + 2:])


def paste(release: Release, commands: str) -> str:
    """Runs shell commands whose kubectl uses the release's namespace."""
    path = os.pathsep.join([machine.cached("kubernetes"), os.environ["PATH"]])
    script = f'kubectl() {{ command kubectl -n {release.namespace} "$@"; }}\n{commands}'
    return run("env", f"PATH={path}", f"KUBECONFIG={release.kubeconfig}", "sh", "-ec", script, timeout=180)
