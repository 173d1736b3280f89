"""Headless Chromium in a container on a cluster's network, driven over WebDriver."""
import base64
import json
import pathlib
import urllib.request

from lab.cluster import wait_for
from lab.docker import docker

IMAGE = "pgvigil/browser"
DOCKERFILE = pathlib.Path(__file__).resolve().parents[2] / "browser" / "Dockerfile"
# The container runs as root, where Chromium does not start with its sandbox.
FLAGS = ["--headless", "--no-sandbox", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-sync",
         "--disable-background-networking", "--disable-component-update", "--hide-scrollbars"]


def build_image():
    docker("build", "-t", IMAGE, "-", stdin=DOCKERFILE.read_text(), timeout=900)


class Browser:
    """The cluster removes the container together with its own."""

    def __init__(self, cluster):
        address = f"{cluster.subnet}.60"
        docker("run", "-d", "--name", f"{cluster.name}-browser", "--label", f"pgvigil={cluster.name}",
               "--network", cluster.network, "--ip", address, "--shm-size", "256m", IMAGE,
               "chromedriver", "--port=9515", f"--allowed-ips={cluster.subnet}.1")
        self.url = f"http://{address}:9515"
        wait_for("chromedriver", lambda: self.call("/status")["ready"], 60, 0.3)
        wanted = {"goog:chromeOptions": {"args": FLAGS}, "goog:loggingPrefs": {"browser": "ALL"}}
        self.url += "/session/" + self.call("/session", {"capabilities": {"alwaysMatch": wanted}})["sessionId"]

    def call(self, path, body=None):
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(self.url + path, data, {"Content-Type": "application/json"})
        with urllib.request.urlopen(request, timeout=120) as reply:
            return json.load(reply)["value"]

    def open(self, url):
        self.call("/url", {"url": url})

    def evaluate(self, expression):
        return self.call("/execute/sync", {"script": f"return ({expression})", "args": []})

    def emulate(self, width, height, scheme):
        screen = {"width": width, "height": height, "deviceScaleFactor": 1, "mobile": False}
        media = {"features": [{"name": "prefers-color-scheme", "value": scheme}]}
        for command, params in (("setDeviceMetricsOverride", screen), ("setEmulatedMedia", media)):
            self.call("/goog/cdp/execute", {"cmd": f"Emulation.{command}", "params": params})

    def errors(self):
        """Script errors and policy violations since the last call."""
        return [entry for entry in self.call("/se/log", {"type": "browser"}) if entry["source"] != "network"]

    def screenshot(self, path):
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(base64.b64decode(self.call("/screenshot")))
