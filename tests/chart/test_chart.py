"""Checks of the chart as a whole: lint, variants, refused values and the generated files."""
import subprocess
import sys

import yaml

from cases import Context, changes, chart
from kubelab.checkout import ROOT, text_of
from kubelab.release import CHART


def test_lint(release):
    release.helm("lint", "--strict", CHART)


def test_deterministic():
    assert chart.rendered() == chart.rendered(), "two renders differ"


def test_generated_files():
    rules = "pgvigil.rules.yml"
    assert text_of(f"deploy/prometheus/{rules}") == text_of(f"charts/pgvigil/files/{rules}"), \
        f"charts/pgvigil/files/{rules} is stale; run make manifests"
    # Versions of Helm differ in the blank lines between documents.
    assert list(yaml.safe_load_all(text_of(chart.PLAIN))) == list(yaml.safe_load_all(chart.rendered())), \
        f"{chart.PLAIN} is stale; run make manifests"


def test_descriptions_of_the_values_are_current():
    done = subprocess.run([sys.executable, ROOT / "scripts/docs/chart_values.py", "--check"],
                          capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr


def test_variants(release):
    for values in chart.VARIANTS:
        objects = yaml.load_all(release.render(values), yaml.CSafeLoader)
        names = [(o["kind"], o["metadata"]["name"]) for o in objects if o]
        assert ("StatefulSet", "variant") in names, f"{values}: no StatefulSet in {names}"
        assert len(set(names)) == len(names), f"{values}: duplicate objects in {names}"


def test_cpu_limits(release):
    unlimited = chart.unlimited(release.render({**chart.LIMITED, "rolloutHook.enabled": True}))
    assert not unlimited, f"containers without a CPU limit: {unlimited}"


def test_refusals(release):
    changes.wrong_values(Context(release))
