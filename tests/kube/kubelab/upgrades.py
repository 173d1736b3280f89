"""Installs an earlier release with its own chart, and moves it to this tree."""
from lab import released

from . import images
from .cluster import wait_for
from .release import CHART
from .rollouts import expect_refusal
from .tls import wait_rollout


def install_release(context, version, values):
    old = images.load_release(version)
    context.release.install(str(released.tree(version) / "charts/pgvigil"), **values, **old)
    primary = context.release.wait_healthy(300)
    assert version_of(context.release) == version.name
    return primary


def version_of(release):
    return release.in_container(f"{release.name}-0", "sidecar", "pgvigil-sidecar", "--version").split()[-1]


def upgrade_reusing_values(release, option="--reset-then-reuse-values"):
    words = [f"--set={part}.image={image}" for part, image in images.own().items()]
    release.helm("upgrade", release.name, CHART, option, "--wait", "--timeout=600s", *words, timeout=660)
    wait_rollout(release)


def reinstall(context, values):
    """The upgrade with an outage, after the chart has refused the one without. Returns the rows acknowledged before.

    The writer is replaced, because the new Service has another address."""
    release, writer = context.release, context.writer
    expect_refusal(release, "to 1.2.0 first", "a rolling upgrade", "upgrade", release.name, CHART, "--reset-values")
    release.uninstall()
    wait_for("the pods to end", lambda: not release.pods(), 300, 1)
    writer.stop()
    context.end_watch()
    release.install(**values)
    assert not writer.missing(release.wait_healthy(300))
    acknowledged = {(line[2], line[3]) for line in writer.lines() if line[0] == "A"}
    writer.remove()
    context.begin_watch()
    context.load()
    return acknowledged
