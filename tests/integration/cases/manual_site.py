"""The site that "make docs" builds, in a real browser."""
import functools
import http.server
import threading

from lab.cluster import Cluster, wait_for
from scenarios.browser import Browser, build_image, shot
from suite.journal import build_directory

from . import case

NEEDS = "docs"


class Quiet(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass


@case("manual-site")
def manual_site(context):
    """A search for an alarm code leads to the runbook, and nothing is loaded from another host."""
    build_image()
    network = Cluster(context.name, context.lane)
    context.more.append(network.destroy)
    network.make()
    handler = functools.partial(Quiet, directory=f"{build_directory()}-site")
    server = http.server.ThreadingHTTPServer((f"{network.subnet}.1", 0), handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    context.more += [server.shutdown, server.server_close]
    site = "http://{}:{}/".format(*server.server_address)
    browser = Browser(network)
    browser.emulate(1400, 1100, "light")
    for page in ("internals/architecture", "guarantees", "getting-started", "index"):
        browser.open(f"{site}{page}.html")
        assert browser.evaluate("document.querySelectorAll('.md-nav a').length") > 20, page
        loaded = browser.evaluate("performance.getEntriesByType('resource').map(entry => entry.name)")
        assert loaded and all(url.startswith(site) for url in loaded), loaded
        shot(context, browser, page.rpartition("/")[2])
    field, = browser.call("/element", {"using": "css selector", "value": "input[name=query]"}).values()
    browser.call(f"/element/{field}/value", {"text": "archive-gap"})
    results = "[...document.querySelectorAll('.md-search-result__link')].map(link => link.pathname + link.hash)"
    wait_for("the search result", lambda: "/runbook.html#archive-gap" in browser.evaluate(results)[:5], 60, 0.3)
    shot(context, browser, "search")
    assert not browser.errors()
