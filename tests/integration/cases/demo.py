"""The demo, in short."""
import os
import re
import subprocess
import urllib.request

from lab.processes import ProcessCluster

from . import case

DEMO = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "..", "scripts", "demo", "demo.sh")


def run_demo(context, native, ttl):
    """Runs the demo, then removes it."""
    environment = {**os.environ, "DEMO_NAME": context.name, "DEMO_LANE": str(context.lane), "DEMO_TTL": ttl,
                   "PGVIGIL_NATIVE": native}
    try:
        done = subprocess.run([DEMO], env=environment, capture_output=True, text=True, timeout=300)
        if done.returncode == 0:
            with urllib.request.urlopen(re.search(r"http://127.0.0.1:\d+/ui", done.stdout)[0], timeout=10) as page:
                assert b"<title>" in page.read()
    finally:
        down = subprocess.run([DEMO, "down"], env=environment, capture_output=True, text=True, timeout=120)
    print(done.stdout, flush=True)
    assert done.returncode == 0, (done.stdout + done.stderr)[-2000:]
    assert re.search(r"Acknowledged commits: [1-9]\d*, missing: 0\n", done.stdout), done.stdout[-2000:]
    # Session mode closes each of the 8 clients at most once.
    assert re.search(r"Transactions: [1-9]\d*, connections closed: [0-8], missing: 0\n", done.stdout), done.stdout[-2000:]
    assert down.returncode == 0, (down.stdout, down.stderr)


@case("demo-short", demo=True)
def demo_short(context):
    """`make demo` with ttl 3 from the first line to the last, then down: nothing is left."""
    run_demo(context, native="0", ttl="3")
    left = [subprocess.run(["docker", *what, "--filter", f"label=pgvigil={context.name}"], capture_output=True,
                           text=True).stdout.strip() for what in (["ps", "-aq"], ["volume", "ls", "-q"],
                                                                  ["network", "ls", "-q"])]
    assert not any(left), left


@case("demo-processes", demo=True)
def demo_processes(context):
    """The same without containers, at the default ttl: no process and no file is left."""
    run_demo(context, native="1", ttl="10")
    cluster = ProcessCluster(context.name, context.lane)
    assert not cluster.directory.exists()
    assert not [process for node in cluster.nodes for process in node.processes()]
