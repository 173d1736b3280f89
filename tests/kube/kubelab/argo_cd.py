"""Argo CD's application controller and repository server, as processes beside the tests, with Redis and Git."""
import contextlib
import json
import os
import shutil
import subprocess
import tempfile
import time
from pathlib import Path

import yaml

from lab.docker import run

from . import machine
from .checkout import block_of
from .cluster import wait_for
from .ports import free_port
from .release import CHART, Release


class Application:
    """The manual's Application, for `release` and a new Git repository."""

    def __init__(self, release, argo, name, repository):
        self.release, self.argo, self.name, self.repository = release, argo, name, repository
        self.values = {"ttl": 20}  # Argo CD competes with the members for the processors
        self.revision = None
        shutil.copytree(CHART, repository / "charts/pgvigil")
        (repository / "clusters").mkdir()
        self.git("init", "-b", "main")

    def git(self, *argv):
        author = ("-c", "user.name=test", "-c", "user.email=test@example.org")
        return run("git", "-C", str(self.repository), *author, *argv)

    def commit(self, **values):
        """Replaces these top-level values, and tells Argo CD as a webhook would."""
        print(time.strftime("%T"), "commit:", values, flush=True)
        self.values |= values
        self.release.values = dict(self.values)
        (self.repository / "clusters/db.yaml").write_text(json.dumps(self.values))
        self.git("add", ".")
        self.git("commit", "--allow-empty", "-m", "Change the values")
        self.revision = self.git("rev-parse", "HEAD")
        self.refresh()

    def refresh(self):
        self.argo.kubectl("annotate", "applications", "--all", "--overwrite", "argocd.argoproj.io/refresh=normal")

    def create(self, **values):
        self.commit(**values)
        manifest = yaml.safe_load(block_of("install/kubernetes-options.md", "kind: Application"))
        manifest["metadata"] |= {"name": self.name, "namespace": self.argo.namespace}
        manifest["spec"]["source"]["repoURL"] = self.repository.as_uri()
        manifest["spec"]["destination"]["namespace"] = self.release.namespace
        self.argo.apply(manifest)
        self.wait_synced()

    def delete(self):
        self.argo.kubectl("delete", "application", self.name, timeout=240)
        wait_for("the pods to end", lambda: not self.release.pods(), 120, 1)

    def sync(self):
        """A full sync with its hooks, as `argocd app sync` requests it."""
        wait_for("the end of the last sync", self.is_idle, 120, 1)
        self.argo.kubectl("patch", "application", self.name, "--type=merge", "-p",
                          json.dumps({"operation": {"sync": {"prune": True, "revision": self.revision}}}))
        wait_for("the end of the sync", self.is_idle, 240, 1)
        assert self.operation()["phase"] == "Succeeded", self.operation()

    def is_idle(self):
        return "operation" not in self.argo.get("application", self.name)

    def status(self):
        return self.argo.get("application", self.name).get("status", {})

    def operation(self):
        return self.status().get("operationState", {})

    def wait_synced(self, timeout=400):
        """Until the last commit is synced and healthy, and a fresh comparison agrees."""
        def settled():
            found = self.argo.get("application", self.name)
            status = found.get("status", {})
            sync = status.get("sync", {})
            busy = "operation" in found or "argocd.argoproj.io/refresh" in found["metadata"].get("annotations", {})
            return not busy and (self.revision, "Synced", "Healthy", "Succeeded") == (
                sync.get("revision"), sync.get("status"), status.get("health", {}).get("status"),
                status.get("operationState", {}).get("phase"))
        try:
            wait_for("a synced and healthy Application", settled, timeout, 2)
            self.refresh()
            wait_for("the next comparison", settled, timeout, 1)
        except TimeoutError as error:
            raise TimeoutError(f"{error}; {self.status()}") from None
        print(time.strftime("%T"), "synced", flush=True)


def configure(argo, tracking):
    argo.make_namespace()
    argo.kubectl("apply", "--server-side", "-f", f"{machine.cached('argo-cd')}/crds.yaml")
    wait_for("the CRDs", lambda: argo.kubectl("wait", "--for=condition=Established", "crd", "--all"), 60, 1)
    for leftover in argo.kubectl("get", "applications", "-o", "name").split():
        argo.kubectl("patch", leftover, "--type=merge", "-p", '{"metadata": {"finalizers": null}}')
        argo.kubectl("delete", leftover, "--ignore-not-found")
    labels = {"app.kubernetes.io/part-of": "argocd"}
    argo.apply(
        {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "argocd-cm", "labels": labels},
         "data": {"application.resourceTrackingMethod": tracking}},
        {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "argocd-secret", "labels": labels},
         "stringData": {"server.secretkey": "unused"}},
        {"apiVersion": "argoproj.io/v1alpha1", "kind": "AppProject", "metadata": {"name": "default"},
         "spec": {"sourceRepos": ["*"], "destinations": [{"server": "*", "namespace": "*"}],
                  "clusterResourceWhitelist": [{"group": "*", "kind": "*"}]}})


@contextlib.contextmanager
def running(release, name, tracking, redis):
    """Yields an Application that is not created yet. `redis` is the path of that program."""
    argo = Release(release.kubeconfig, f"{release.namespace}-argocd")
    configure(argo, tracking)
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder, contextlib.ExitStack() as cleanup:
        program, redis_port, port = f"{machine.cached('argo-cd')}/argo-cd", free_port(), free_port()
        common = [f"--redis=127.0.0.1:{redis_port}", "--metrics-port=0", "--loglevel=warn", "--logformat=text"]
        variables = {"KUBECONFIG": release.kubeconfig, "ARGOCD_FAKE_IN_CLUSTER": "true", "ARGOCD_GPG_ENABLED": "false",
                     "HOME": folder, "TMPDIR": folder, "ARGOCD_ASK_PASS_SOCK": f"{folder}/ask-pass", "GOGC": "400",
                     "ARGOCD_LOG_LEVEL": "warn",
                     "PATH": f"{machine.cached('argo-cd')}:{machine.cached('helm')}:{os.environ['PATH']}"}
        for argv in ([redis, "--bind", "127.0.0.1", "--port", str(redis_port), "--save", "", "--loglevel", "warning"],
                     [program, "argocd-repo-server", *common, "--disable-tls", "--client-ca-path=",
                      "--address=127.0.0.1", "--metrics-address=127.0.0.1", f"--port={port}"],
                     [program, "argocd-application-controller", *common, f"--namespace={argo.namespace}",
                      "--repo-server-plaintext", f"--repo-server=127.0.0.1:{port}"]):
            process = cleanup.enter_context(subprocess.Popen(argv, env=variables, cwd=folder))
            cleanup.callback(process.kill)
        yield Application(release, argo, name, Path(folder) / "platform")
