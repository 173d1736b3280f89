"""The status page in headless Chromium. Screenshots go to build/integration/<case>/."""
import concurrent.futures
import json
import signal

from lab.cluster import PASSWORDS, wait_for
from lab.proc import SIDECAR
from scenarios import evidence
from scenarios.browser import Browser, build_image, shot, wait_page
from scenarios.members import roles

from . import case

OVERFLOWS = "document.documentElement.scrollWidth > innerWidth"


@case("status-page-failover")
def failover(context):
    """The witness's page follows a failover without a reload, and says when its own member stops answering."""
    build_image()
    cluster = context.make()
    browser = Browser(cluster)
    cluster.start()
    cluster.wait_healthy()
    context.load()
    old, new = roles(cluster)
    origin = f"http://{cluster.witness.ip}:{cluster.witness.rest_port}"
    browser.emulate(1100, 790, "light")
    browser.open(f"{origin}/ui")
    browser.evaluate("window.loadedOnce = true")
    page = wait_page(browser, "a healthy cluster", lambda page: page["level"] == "ok")
    assert page["roles"] == {old.name: "Primary", new.name: "Sync standby", "w": "Witness"}
    assert 0 < page["lease"] <= cluster.ttl and page["history"] == [] and not page["stale"], page

    old.kill()
    wait_page(browser, "the lost primary", lambda p: p["level"] == "critical" and p["roles"][old.name] == "Unreachable")
    page = wait_page(browser, "the new primary", lambda p: p["roles"][new.name] == "Primary" and p["history"])
    assert page["history"] == [new.name] and page["roles"][old.name] == "Unreachable" and page["level"] != "ok", page
    browser.emulate(1100, 790, "dark")
    shot(context, browser, "degraded-dark")
    browser.emulate(1100, 790, "light")
    old.start()
    wait_page(browser, "the rejoin", lambda p: p["level"] == "ok" and p["roles"][old.name] == "Sync standby")
    shot(context, browser, "healthy")

    cluster.witness.signal(SIDECAR, signal.SIGSTOP)
    wait_page(browser, "the notice that it is stale", lambda page: page["stale"])
    shot(context, browser, "stale")
    cluster.witness.signal(SIDECAR, signal.SIGCONT)
    wait_page(browser, "updates again", lambda page: not page["stale"] and page["level"] == "ok")
    assert browser.evaluate("window.loadedOnce")
    fetched = browser.evaluate("performance.getEntriesByType('resource').map(entry => entry.name)")
    assert set(fetched) == {f"{origin}/pgvigil/overview"}
    assert browser.errors() == []
    assert context.settle() is new


@case("status-page-markup")
def markup(context):
    """Markup in a member's name and in another member's alarm stays text, also on a narrow screen."""
    name, word = "<b>w<img>&amp;", "<script>window.ran=1</script><b>" + "long" * 20

    def edit(node, config):
        if node.witness:
            config["name"] = name
            config["pgvigil"]["etcd"]["name"] = node.name
    build_image()
    cluster = context.make(edit=edit)
    browser = Browser(cluster)
    cluster.start()
    cluster.wait_healthy()
    context.load()
    primary, standby = roles(cluster)
    config = cluster.config_of(standby)
    config["postgresql"]["parameters"]["shared_preload_libraries"] = word
    standby.stop()
    standby.configure(config)
    standby.start()
    browser.emulate(360, 1500, "dark")
    browser.open(f"http://{primary.ip}:{primary.rest_port}/ui/")
    page = wait_page(browser, "the alarm", lambda page: page["roles"].get(standby.name) == "Sync standby" and any(
        row[:2] == ["config-rejected", standby.name] and word in row[2] for row in page["problems"]))
    assert page["roles"] == {primary.name: "Primary", standby.name: "Sync standby", name: "Witness"}
    later = {"leader": primary.name, "candidate": name, "scheduled_at": "2099-01-01T00:00Z"}
    assert primary.rest("/switchover", "POST", later, timeout=20)[0] == 202
    wait_page(browser, "the operation", lambda page: page["operations"] == [["scheduled", f"switchover {name}"]])
    assert browser.evaluate("window.ran") is None
    assert browser.evaluate("document.querySelectorAll('main img, main script, main b').length") == 0
    assert not browser.evaluate(OVERFLOWS)
    shot(context, browser, "narrow")
    assert browser.errors() == []
    assert browser.evaluate("(() => { try { document.body.innerHTML = '<b>'; } catch { return true; } })()")
    context.settle()


@case("status-page-data")
def data(context):
    """The page's data hold no secret, reach many clients while a member hangs, and are not logged per request."""
    cluster = context.up(dcs={"postgresql": {"parameters": {"archive_command": "true archive-secret"}}})
    context.load()
    primary = cluster.wait_leader()
    for node in cluster.nodes:
        replies = [node.rest(path) for path in ("/ui", "/pgvigil/overview", "/patroni?details=1")]
        assert [status for status, _ in replies] == [200] * 3
        for secret in (*PASSWORDS.values(), "demo-rest", "archive-secret"):
            assert secret not in json.dumps(replies)
    cluster.witness.signal(SIDECAR, signal.SIGSTOP)
    wait_for("the silent witness",
             lambda: "error" in primary.rest("/pgvigil/overview", timeout=5)[1]["members"][-1], 10)
    with concurrent.futures.ThreadPoolExecutor(40) as pool:
        replies = list(pool.map(lambda _: primary.rest("/pgvigil/overview", timeout=5), range(120)))
    cluster.witness.signal(SIDECAR, signal.SIGCONT)
    for status, body in replies:
        assert status == 200
        assert {m["name"]: "status" in m for m in body["members"]} == {"n1": True, "n2": True, "w": False}
    assert evidence.message("overview") not in primary.logs()
    assert context.settle() is primary
