"""The commands of the getting-started page, and the output that it shows. The case demo-short runs "make demo"."""
import re
import tempfile

from kubelab.manual import Shell, commands

from . import case, conda_program

NEEDS = "zsh-program"


def shape(line):
    """Without what differs between runs: words with digits, and the widths of columns."""
    return re.sub(r"[-+ ]+", " ", re.sub(r"\S*\d\S*", "N", line)).strip()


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
        shell = Shell(release, folder, conda_program("zsh=5.9", "zsh"))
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
