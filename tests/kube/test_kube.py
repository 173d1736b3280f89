"""Runs the cases in cases/ one after another on a Kubernetes cluster."""
import contextlib
import importlib
import json
import os
import pkgutil

import pytest

import cases
from cases import CASES, Skip
from kubelab import cluster, images, machine
from kubelab.release import Release
from lab.released import NoHistory

for module in pkgutil.iter_modules(cases.__path__):
    importlib.import_module(f"cases.{module.name}")


def describe(case):
    return case.name, [marker for marker, applies in (("short", case.short), ("own_cluster", case.own)) if applies]


def select(option):
    if "PYTEST_XDIST_WORKER" in os.environ:
        pytest.fail("the Kubernetes cases share one cluster; run them without -n", pytrace=False)
    unknown = [name for name in option.cases if name not in CASES]
    if unknown:
        pytest.fail(f"no such case: {', '.join(unknown)}; --list shows the cases", pytrace=False)
    if option.cases:
        return [CASES[name] for name in option.cases]
    # Consecutive cases with the same values share an installation.
    return sorted((case for case in CASES.values() if case.short or not option.short),
                  key=lambda case: (len(case.values), json.dumps(case.values)))


def connect(cleanup):
    """Starts a cluster unless KUBECONFIG names one, and registers what has to be removed with `cleanup`."""
    theirs = os.environ.get("KUBECONFIG")
    if theirs:
        images.build_client()
    else:
        images.build()
        cleanup.callback(machine.end)
        cluster.up(more_images=images.of_the_chart())
    context = cases.Context(Release(theirs or machine.KUBECONFIG), None if theirs else machine)
    if len(context.release.get("nodes")["items"]) < 3:  # kind, minikube
        cases.DEFAULTS["antiAffinity"] = "preferred"
    cleanup.callback(context.tear_down)
    return context


@pytest.fixture(scope="session")
def shared_context(request):
    cleanup = contextlib.ExitStack()
    if not request.config.option.keep:
        request.addfinalizer(cleanup.close)
    try:
        return connect(cleanup)
    except Exception:
        request.session.shouldfail = "the Kubernetes cluster is not available"
        raise


@pytest.fixture
def context(case, shared_context, build, failure, record_property, pytestconfig):
    if case.own and shared_context.machine is None:
        pytest.skip("it breaks nodes, which it does only to a cluster of its own")
    shared_context.values = case.values
    yield shared_context
    if error := failure():
        folder = build / "kube-check" / case.name
        try:
            shared_context.save(folder, error)
            record_property("note", f"logs: {folder}/")
        finally:
            shared_context.installed = None  # the next case installs again
            if not pytestconfig.option.keep:
                shared_context.tear_down()


def test_kube(case, context, record_property):
    try:
        record_property("words", case.function(context) or "")
    except (Skip, NoHistory) as reason:
        pytest.skip(str(reason))
