"""Renders the chart, and finds objects in the result."""
import contextlib
import json
import pathlib
import re
import shutil
import tempfile

import yaml

from kubelab import images
from kubelab.release import CHART
from lab.docker import CommandFailed

NAME, INSTANCE, COMPONENT = (f"app.kubernetes.io/{key}" for key in ("name", "instance", "component"))
REQUIRED, PREFERRED = (f"{when}DuringSchedulingIgnoredDuringExecution" for when in ("required", "preferred"))
EVERYTHING = {
    "rolloutHook": {"enabled": True},
    "controller": {"watchNodes": True},
    "tls": {"mode": "make"},
    "monitoring": dict.fromkeys(("podMonitor", "serviceMonitor", "prometheusRule", "dashboard"), True),
}
NODES = {
    "nodeAffinity": {REQUIRED: {"nodeSelectorTerms": [{"matchExpressions": [{"key": "a", "operator": "Exists"}]}]}}
}


def render(release, values, chart=CHART):
    text = release.helm("template", "shop", str(chart), "-f", "-", stdin=json.dumps(values))
    return [o for o in yaml.load_all(text, yaml.CSafeLoader) if o]


def refused(release, values, word, chart=CHART):
    try:
        render(release, values, chart)
    except CommandFailed as error:
        assert word in error.said and "executing" not in error.said, f"{values}: expected {word}: {error.said}"
    else:
        raise AssertionError(f"{values} was accepted")


def one(objects, kind, name):
    (found,) = (o for o in objects if (o["kind"], o["metadata"]["name"]) == (kind, name))
    return found


def pods(objects):
    """The pod templates by component."""
    found = [o["spec"].get("template", o) for o in objects if o["kind"] in ("Pod", "Job", "Deployment", "StatefulSet")]
    return {pod["metadata"]["labels"][COMPONENT]: pod for pod in found}


def replaced(before, after):
    return {part for part, pod in pods(after).items() if pod != pods(before)[part]}


def settings(objects):
    (text,) = one(objects, "ConfigMap", "shop-settings")["data"].values()
    enforced = yaml.safe_load(text)
    assert enforced == yaml.safe_load(one(objects, "ConfigMap", "shop-config")["data"]["data.yml"])["bootstrap"]["dcs"]
    return enforced


def revision(objects):
    return one(objects, "StatefulSet", "shop")["metadata"]["annotations"]["pgvigil/revision"]


@contextlib.contextmanager
def chart_copy():
    with tempfile.TemporaryDirectory() as folder:
        yield pathlib.Path(shutil.copytree(CHART, f"{folder}/charts/pgvigil"))


@contextlib.contextmanager
def with_defaults_of(version, keep_images=False):
    """As `helm upgrade --reuse-values` renders the chart, with this release's images unless they are kept."""
    values = yaml.safe_load((pathlib.Path(__file__).parent / "released-values" / f"{version}.yaml").read_text())
    for part, image in () if keep_images else images.own().items():
        values[part]["image"] = image
    with chart_copy() as chart:
        (chart / "values.yaml").write_text(yaml.safe_dump(values))
        yield chart


@contextlib.contextmanager
def parent_chart(*aliases):
    with chart_copy() as chart:
        parent = chart.parents[1]
        version = yaml.safe_load((chart / "Chart.yaml").read_text())["version"]
        (parent / "Chart.yaml").write_text(
            json.dumps(
                {
                    "apiVersion": "v2",
                    "name": "parent",
                    "version": "1.0.0",
                    "dependencies": [
                        {"name": "pgvigil", "version": version, "alias": a, "condition": f"{a}.enabled"}
                        for a in aliases
                    ],
                }
            )
        )
        yield parent


def mock_lookup(chart, objects):
    """Makes `lookup` in a copy of the chart find these objects, as Helm installed them for the release."""
    cluster = {}
    for o in objects:
        o["metadata"].setdefault("annotations", {}).setdefault("meta.helm.sh/release-name", "shop")
        kind = cluster.setdefault(o["kind"], {"": {"items": []}})
        kind[o["metadata"]["name"]] = o
        kind[""]["items"].append(o)
    (chart / "cluster.json").write_text(json.dumps(cluster))
    for template in (chart / "templates").glob("*.*"):
        template.write_text(
            re.sub(
                r'lookup "[^"]+" ("\w+") \$?\.Release\.Namespace (""|\$\w+|\((?:[^()]|\([^()]*\))*\))',
                r'dig \1 \2 dict ($.Files.Get "cluster.json" | fromJson)',
                template.read_text(),
            )
        )
