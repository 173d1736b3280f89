"""Lanes: each pytest process that runs cluster cases gets its own cluster name, subnet and ports."""
import contextlib
import os
import shutil

import pytest

from lab import lanes, released
from lab.cluster import IMAGE, Cluster
from lab.docker import docker
from lab.engine import create_network, kept_networks, on_fresh_network, remove_network
from lab.processes import ProcessCluster
from suite.admission import admitted, safe_lanes
from suite.journal import build_directory
from suite.longest_first import LongestFirst
from suite.reservation import reserve

CLAIMED = pytest.StashKey[list]()


def uses_containers(config):
    return not config.option.processes and os.environ.get("PGVIGIL_NATIVE") != "1"


def has_engine(config):
    return uses_containers(config) and shutil.which("docker")


def claims():
    """Has an empty file, named after its cluster, for each lane whose run has not cleaned up yet."""
    return build_directory() / "lanes"


def remove_clusters(config, name, number):
    """Removes the cluster of a lane, and those that a case made beside it (NAME-…), whatever state they are in."""
    ProcessCluster(name, number).destroy()
    if not has_engine(config):
        return
    kept_networks.discard(f"pgvigil={name}")
    labels = {label for listing in (("ps", "-a"), ("volume", "ls"), ("network", "ls"))
              for label in docker(*listing, "--filter", "label=pgvigil", "--format", '{{.Label "pgvigil"}}').split()}
    for label in sorted(labels, reverse=True):  # NAME last: the others may use its network
        if label == name or label.startswith(f"{name}-"):
            Cluster(label, number).destroy()


def remove_abandoned_clusters(config):
    """Those of runs that were killed. Nobody holds the reservation of their lanes."""
    for claim in claims().glob("pgv*l*"):
        number = int(claim.name.rpartition("l")[2])
        if reservation := reserve(f"lane-{number}"):
            with reservation:
                remove_clusters(config, claim.name, number)
                if not config.option.processes:  # otherwise its containers are left for a later run
                    claim.unlink(missing_ok=True)


def claim_lane(config):
    """Returns (cluster name, lane), which is reserved until this process exits."""
    if CLAIMED not in config.stash:
        remove_abandoned_clusters(config)
    try:
        name, number, reservation = lanes.claim(has_engine(config))
    except OSError as error:
        raise pytest.UsageError(str(error)) from None
    config.add_cleanup(reservation.close)
    config.stash.setdefault(CLAIMED, []).append((name, number))
    if not config.option.keep:
        claims().mkdir(parents=True, exist_ok=True)
        (claims() / name).touch()
    return name, number


class CurrentLane:
    """The lane of this process. It is exchanged between two cases, so no case ever runs twice."""

    def __init__(self, config):
        self.config = config
        self.name, self.number = config.workerinput["lane"] if hasattr(config, "workerinput") else claim_lane(config)

    def clear(self):
        remove_clusters(self.config, self.name, self.number)

    def remove_network(self):
        if f"pgvigil={self.name}" in kept_networks:
            remove_network(f"pgvigil={self.name}")

    def move(self):
        self.remove_network()
        self.name, self.number = claim_lane(self.config)

    def prepare(self):
        """Moves on until the engine can provide the lane's network."""
        def try_network(attempt):
            if attempt:
                self.move()
            cluster = Cluster(self.name, self.number)
            create_network(cluster.network, f"{cluster.subnet}.0/24", f"pgvigil={self.name}")
            kept_networks.add(f"pgvigil={self.name}")

        if has_engine(self.config) and not self.config.option.keep:
            on_fresh_network(try_network)


@pytest.fixture(scope="session")
def lane(pytestconfig):
    current = CurrentLane(pytestconfig)
    yield current
    current.remove_network()


@pytest.fixture(autouse=True)
def admission(pytestconfig, testrun_uid):
    with admitted(testrun_uid) if pytestconfig.option.elastic else contextlib.nullcontext():
        yield


def pytest_configure_node(node):
    node.workerinput["lane"] = claim_lane(node.config)


@pytest.hookimpl(tryfirst=True)
def pytest_xdist_auto_num_workers(config):
    """A single lane needs no worker."""
    count = 1 if config.option.timed else config.option.lanes
    if count is None:
        text = os.environ.get("LANES") or str(safe_lanes() * (3 if config.option.elastic else 1))
        if not text.isdecimal():
            raise pytest.UsageError(f"invalid LANES={text}; use a number")
        count = int(text)
    count = min(count, len(config.option.cases) or count)
    return 0 if count < 2 or config.option.list else count


def pytest_configure(config):
    config.pluginmanager.register(LongestFirst(config, "integration"))
    # Cases take from seconds to minutes, so they are handed out one at a time (pytest-xdist 3.2 and later).
    if getattr(config.option, "maxschedchunk", 1) is None:
        config.option.maxschedchunk = 1


def build_release(config, nodeids):
    """Compiles the releases before the timeout of a case begins. On failure the case retries and reports it."""
    for version in released.ALL:
        if uses_containers(config) and any(f"-{version.name}" in nodeid for nodeid in nodeids):
            with contextlib.suppress(released.CommandFailed):
                released.node_image(IMAGE, version)


def pytest_xdist_node_collection_finished(node, ids):
    build_release(node.config, ids)


def pytest_collection_finish(session):
    config = session.config
    if not (hasattr(config, "workerinput") or config.option.list or config.option.collectonly):
        build_release(config, [item.nodeid for item in session.items])


@pytest.hookimpl(trylast=True)
def pytest_sessionfinish(session, exitstatus):
    """Removes what a worker left because it crashed, or because xdist killed it in its teardown after Ctrl-C."""
    config = session.config
    for name, number in [] if config.option.keep else config.stash.get(CLAIMED, []):
        if exitstatus != pytest.ExitCode.OK:
            remove_clusters(config, name, number)
        (claims() / name).unlink(missing_ok=True)
