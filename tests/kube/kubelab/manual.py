"""The commands of the getting-started page, and a shell that runs them."""
import os
import re
import shutil
from pathlib import Path

from lab.docker import run

from . import machine
from .checkout import ROOT


def blocks():
    page = (ROOT / "docs/getting-started.md").read_text().partition("### Install the chart")[2]
    return re.findall(r"^```(\w+)\n(.*?)^```", page, re.MULTILINE | re.DOTALL)


def commands():
    """Yields each command with the lines of output that the page shows."""
    for kind, block in blocks():
        if kind == "sh":
            yield from ((line, []) for line in block.splitlines())
        elif kind == "console":
            for command, *shown in map(str.splitlines, re.split(r"(?m)^\$ ", block)[1:]):
                yield command, [line for line in shown if line != "..."]


class Shell:
    """Bash, or an interactive zsh as on macOS, in a directory with the chart and the page's files. The test's namespace
    takes the place of "default"."""

    def __init__(self, release, folder, zsh=None):
        self.folder = Path(folder)
        self.argv = [zsh, "-fi", "+o", "promptsp", "+o", "promptcr"] if zsh else ["bash"]
        (self.folder / "charts").symlink_to(ROOT / "charts")
        for _, block in blocks():
            if name := re.match(r"# (\w+\.yaml)\n", block):
                (self.folder / name[1]).write_text(block.replace("/default/", f"/{release.namespace}/"))
        shutil.copy(release.kubeconfig, self.folder / "kubeconfig")
        self.run(f"kubectl config set-context --current --namespace={release.namespace}")

    def run(self, command):
        """port-forward gets five seconds. doctor may warn, which is exit status 3."""
        if "port-forward" in command:
            command = f"timeout 5 {command}\n[ $? = 124 ]"
        elif "doctor" in command:
            command += "\n[[ $? = [03] ]]"
        path = os.pathsep.join([machine.cached("kubernetes"), machine.cached("helm"), str(ROOT / "deploy/kubectl"),
                                os.environ["PATH"]])
        return run("env", "-C", str(self.folder), f"PATH={path}", f"KUBECONFIG={self.folder}/kubeconfig",
                   "PS1=", "PS2=", *self.argv, "-o", "pipefail",
                   stdin=f"exec 2>&1\n{{\n{command}\n}} </dev/null; exit\n", timeout=330)
