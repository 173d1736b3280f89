"""Lanes: each pytest process that runs cluster cases gets its own cluster name, subnet and ports."""
import contextlib
import errno
import os
import shutil
import socket

import pytest

from lab import released
from lab.cluster import IMAGE, Cluster
from lab.processes import ProcessCluster

LANE_COUNT = 200  # the benchmarks use higher numbers
CLAIMED = pytest.StashKey[list]()


def uses_containers(config):
    return not config.option.processes and os.environ.get("PGVIGIL_NATIVE") != "1"


def claim_lane(config):
    """Returns (cluster name, lane). An abstract socket reserves the lane until this process exits; it is visible in
    every dev container, since they share the host's network."""
    for offset in range(LANE_COUNT):
        number = (os.getpid() * 2 + offset) % LANE_COUNT
        reservation = socket.socket(socket.AF_UNIX)
        try:
            reservation.bind(f"\0pgvigil-lane-{number}")
        except OSError as error:
            reservation.close()
            if error.errno != errno.EADDRINUSE:
                raise
            continue
        config.add_cleanup(reservation.close)
        claimed = (f"pgv{os.getpid() % 10000}l{number}", number)
        config.stash.setdefault(CLAIMED, []).append(claimed)
        return claimed
    raise pytest.UsageError(f"all {LANE_COUNT} lanes are in use; lower LANES or wait for other runs")


@pytest.fixture(scope="session")
def lane(pytestconfig):
    return pytestconfig.workerinput["lane"] if hasattr(pytestconfig, "workerinput") else claim_lane(pytestconfig)


def pytest_configure_node(node):
    node.workerinput["lane"] = claim_lane(node.config)


@pytest.hookimpl(tryfirst=True)
def pytest_xdist_auto_num_workers(config):
    """The time bounds hold with two clusters on two otherwise idle cores. A single lane needs no worker."""
    lanes = config.option.lanes
    if lanes is None:
        text = os.environ.get("LANES") or str(max(2, len(os.sched_getaffinity(0)) // 2))
        if not text.isdecimal():
            raise pytest.UsageError(f"invalid LANES={text}; use a number")
        lanes = int(text)
    lanes = min(lanes, len(config.option.cases) or lanes)
    return 0 if lanes < 2 or config.option.list else lanes


def pytest_configure(config):
    # Cases take from seconds to minutes, so they are handed out one at a time (pytest-xdist 3.2 and later).
    if getattr(config.option, "maxschedchunk", 1) is None:
        config.option.maxschedchunk = 1


def build_release(config, nodeids):
    """Compiles the releases before any case with a time bound runs. On failure the case retries and reports it."""
    for prefix, version in (("[upgrade-from-release", released.V0_1_0), ("[upgrade-from-0.2.0", released.V0_2_0)):
        if uses_containers(config) and any(prefix in nodeid for nodeid in nodeids):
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
    if exitstatus == pytest.ExitCode.OK or config.option.keep:
        return
    for name, number in config.stash.get(CLAIMED, []):
        ProcessCluster(name, number).destroy()
        if uses_containers(config) and shutil.which("docker"):
            Cluster(name, number).destroy()
