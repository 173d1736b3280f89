"""The commands of the getting-started page, and the output that it shows. The case demo-short runs "make demo"."""
import os
import re
import shutil
import tempfile
from pathlib import Path

from kubelab import machine
from kubelab.checkout import ROOT
from lab.docker import run

from . import case, conda_program

NEEDS = "zsh-program"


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


def shape(line):
    """Without what differs between runs: words with digits, and the widths of columns."""
    return re.sub(r"[-+ ]+", " ", re.sub(r"\S*\d\S*", "N", line)).strip()


class Shell:
    """An interactive zsh, as on macOS, in a directory with the chart and the page's files. The test's namespace takes
    the place of "default"."""

    def __init__(self, release, folder):
        self.folder = Path(folder)
        self.zsh = conda_program("zsh=5.9", "zsh")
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
                   "PS1=", "PS2=", self.zsh, "-fi", "+o", "promptsp", "+o", "promptcr", "-o", "pipefail",
                   stdin=f"exec 2>&1\n{{\n{command}\n}} </dev/null; exit\n", timeout=330)


@case("getting-started", own=True)
def getting_started(context):
    """Installs, writes a row, fails over under load, drops the table and restores it."""
    release = context.release
    context.tear_down()
    release.make_namespace()
    release.values = {}
    context.begin_watch()
    words, missing = None, []
    with tempfile.TemporaryDirectory() as folder:
        shell = Shell(release, folder)
        for command, shown in commands():
            if "kill -9" in command:
                primary, began = release.wait_healthy(180), context.load().now()
            said = shell.run(command)
            print(f"$ {command}\n{said}", flush=True)
            missing += [line for line in shown if shape(line) not in map(shape, said.splitlines())]
            if "kill -9" in command:
                release.wait_primary(other_than=primary)
                words = context.settle(began)
    assert not missing, f"the page shows output that no command printed: {missing}"
    assert words, "the page no longer causes a failover"
    context.tear_down()
    return words
