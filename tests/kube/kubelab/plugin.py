"""Runs the kubectl plugin."""
import os
import pathlib
import subprocess

from kubelab import machine

FOLDER = pathlib.Path(__file__).resolve().parents[3] / "deploy" / "kubectl"


def plugin(release, *argv, stdin=""):
    path = os.pathsep.join((str(FOLDER), machine.cached("kubernetes"), os.environ["PATH"]))
    return subprocess.run(["kubectl", "pgvigil", "--kubeconfig", release.kubeconfig, "-n", release.namespace, *argv],
                          env={**os.environ, "PATH": path}, input=stdin, capture_output=True, text=True, timeout=120,
                          check=False)


def output(release, *argv, **more):
    done = plugin(release, *argv, **more)
    assert done.returncode == 0, done
    return done.stdout
