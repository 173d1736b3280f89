"""Checks of `helm upgrade --reuse-values`, which renders this chart with the defaults of the installed release."""

import pytest

from kubelab import images
from rendering import chart_copy, mock_lookup, one, pods, refused, render, with_defaults_of
from soundness import ALL, BACKUP, ROLES, VOLUME, assert_sound, containers, load, workloads

RELEASES = ("0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0", "0.7.0", "1.0.0", "1.1.0", "1.2.0")
FEATURES = ({}, {"backup": BACKUP}, {"pooler": {"enabled": True, "mode": "transaction"}}, {"roles": ROLES}, VOLUME,
            {"restore": ALL["restore"]}, ALL)


def pgvigil_images(objects):
    return {c["image"] for _, pod in workloads(objects) for c in containers(pod) if c["image"].startswith("pgvigil/")}


def test_features_with_released_values(release):
    for version in RELEASES:
        with with_defaults_of(version) as chart:
            for values in FEATURES:
                assert_sound(load(release, values, chart))
            refused(release, {"backup": {"enabled": True}}, "no repository is configured", chart)
            refused(release, {"restore": {"enabled": True}}, "no repository is configured", chart)


def test_released_values_are_refused_until_their_images_are_set(release):
    values = {**VOLUME, "pooler": {"enabled": True, "mode": "transaction"}, "rolloutHook": {"enabled": True}}
    words = [f"--set={part}.image={image}" for part, image in images.own().items()]
    for version in RELEASES:
        with with_defaults_of(version, keep_images=True) as chart:
            stale = ", ".join(f"{part}.image=pgvigil/{part}:{version}" for part in ("sidecar", "controller", "etcd"))
            refused(release, values, stale, chart)
            assert pgvigil_images(load(release, values, chart, words)) == set(images.own().values())


@pytest.mark.parametrize("part", ["sidecar", "controller", "etcd", "pooler"])
def test_an_image_of_an_earlier_release_is_refused(release, part):
    last = (":1.1.0", ":1.2.0", ":1.1.0-etcd3.6", f":1.1.0@sha256:{'0' * 64}")
    for tag in (":0.1.0", ":v0.7.0", ":1.0.0-etcd3.6", f":1.0.0@sha256:{'0' * 64}", *last):
        refused(release, {part: {"image": f"r.test/{part}{tag}"}}, f"{part}.image")
    for name in ("r.test/own:0.2.1", "r.test/own:1.0.01", "r.test/own:1.1.01", "r.test/own:11.0.0"):
        render(release, {part: {"image": name}})


def test_an_unused_image_of_etcd_is_ignored(release):
    render(release, {"etcd": {"image": "pgvigil/etcd:1.1.0", "external": {"endpoints": ["etcd.test:2379"]}}})


@pytest.mark.parametrize(("label", "tag", "accepted"), [
    ("1.0.0", "mine", False), ("0.1.0", "0.1.0", False), ("1.2.0", "1.1.0", False), ("1.1.0", "mine", False),
    ("1.2.0", "1.2.0", True)])
def test_a_running_release_before_1_2_0_is_refused(release, label, tag, accepted):
    installed = render(release, {})
    one(installed, "StatefulSet", "shop")["metadata"]["labels"]["app.kubernetes.io/version"] = label
    (sidecar,) = (c for c in containers(pods(installed)["data"]) if c["name"] == "sidecar")
    sidecar["image"] = f"pgvigil/sidecar:{tag}"
    with chart_copy() as chart:
        mock_lookup(chart, installed)
        if accepted:
            render(release, {}, chart)
        else:
            refused(release, {}, "to 1.2.0 first", chart)


def test_reused_values_lack_nothing(release):
    """A value that is added to values.yaml needs the same default in the templates."""
    words = [f"--set={part}.image={image}" for part, image in images.own().items()]
    words.append("--set=postgres.image=postgres:17.12-trixie")
    for version in RELEASES[1:]:
        with with_defaults_of(version) as chart:
            for feature in FEATURES:
                values = {"standbyCluster": {"enabled": False}, **feature}  # the default before 0.5.0
                assert load(release, values, chart, words) == load(release, values, words=words), (version, values)
