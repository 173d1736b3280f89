"""The status page in a real browser."""
import base64
import json
import pathlib
import urllib.request
from collections.abc import Callable
from typing import Any

from lab.cluster import Cluster, wait_for
from lab.docker import docker
from scenarios import Config, Context

IMAGE = "pgvigil/browser"
DOCKERFILE = pathlib.Path(__file__).resolve().parents[2] / "browser" / "Dockerfile"
# The container runs as root, where Chromium does not start with its sandbox.
FLAGS = ["--headless", "--no-sandbox", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-sync",
         "--disable-background-networking", "--disable-component-update", "--hide-scrollbars"]
STATE = """(() => {
  const all = selector => [...document.querySelectorAll(selector)];
  const text = (node, selector) => node.querySelector(selector)?.textContent ?? "";
  return {
    level: document.querySelector("#verdict p")?.classList[1],
    stale: !document.getElementById("stale").hidden,
    roles: Object.fromEntries(all(".member").map(card => [text(card, "h3"), text(card, ".badge")])),
    problems: all("#problems li").map(row => [text(row, ".badge"), text(row, "strong"), text(row, ".message")]),
    operations: all("#operations li").map(row => [text(row, ".badge"), text(row, "strong")]),
    history: all("#history tr").map(row => row.cells[1]?.textContent).filter(Boolean),
    lease: parseFloat(all("#summary dd")[2]?.textContent) || 0,
  };
})()"""


def build_image() -> None:
    docker("build", "-t", IMAGE, "-", stdin=DOCKERFILE.read_text(), timeout=900)


class Browser:
    """The cluster removes the container together with its own."""

    def __init__(self, cluster: Cluster) -> None:
        address = f"{cluster.subnet}.60"
        docker("run", "-d", "--name", f"{cluster.name}-browser", "--label", f"pgvigil={cluster.name}",
               "--network", cluster.network, "--ip", address, "--shm-size", "256m", IMAGE,
               "chromedriver", "--port=9515", f"--allowed-ips={cluster.subnet}.1")
        self.url = f"http://{address}:9515"
        wait_for("chromedriver", lambda: self.call("/status")["ready"], 60, 0.3)
        wanted = {"goog:chromeOptions": {"args": FLAGS}, "goog:loggingPrefs": {"browser": "ALL"}}
        self.url += "/session/" + self.call("/session", {"capabilities": {"alwaysMatch": wanted}})["sessionId"]

    def call(self, path: str, body: Any = None) -> Any:
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(self.url + path, data, {"Content-Type": "application/json"})
        with urllib.request.urlopen(request, timeout=120) as reply:
            return json.load(reply)["value"]

    def open(self, url: str) -> None:
        self.call("/url", {"url": url})

    def evaluate(self, expression: str) -> Any:
        return self.call("/execute/sync", {"script": f"return ({expression})", "args": []})

    def emulate(self, width: int, height: int, scheme: str) -> None:
        screen = {"width": width, "height": height, "deviceScaleFactor": 1, "mobile": False}
        media = {"features": [{"name": "prefers-color-scheme", "value": scheme}]}
        for command, params in (("setDeviceMetricsOverride", screen), ("setEmulatedMedia", media)):
            self.call("/goog/cdp/execute", {"cmd": f"Emulation.{command}", "params": params})

    def errors(self) -> list[Config]:
        """Script errors and policy violations since the last call."""
        return [entry for entry in self.call("/se/log", {"type": "browser"}) if entry["source"] != "network"]

    def screenshot(self, path: pathlib.Path) -> None:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(base64.b64decode(self.call("/screenshot")))


def wait_page(browser: Browser, what: str, holds: Callable[..., Any]) -> Any:
    seen = []

    def look() -> Any:
        seen.append(browser.evaluate(STATE))
        return holds(seen[-1])
    try:
        wait_for(what, look, 60, 0.2)
    except Exception as error:
        raise AssertionError(f"{error}; the page shows {seen[-1:]}") from error
    return seen[-1]


def shot(context: Context, browser: Browser, name: str) -> None:
    browser.screenshot(pathlib.Path("build", "integration", context.case.name, f"{name}.png"))
