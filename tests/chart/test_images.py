"""On Docker Hub, the default image names are not this project's."""
import re

import pytest

from kubelab.release import CHART
from rendering import chart_copy, refused, render, with_defaults_of
from soundness import ALL, containers, load, workloads


def policies(release, values, chart=CHART):
    pods = workloads(load(release, values, chart))
    return {(c["image"], c["imagePullPolicy"]) for _, pod in pods for c in containers(pod)}


@pytest.mark.parametrize("more", [{}, {"upgrade": {"from": "postgres:16.14-trixie"}}, {"imagePullPolicy": "Always"}])
def test_only_local_images_are_never_pulled(release, more):
    extra = [{"name": "mine", "image": "pgvigil/sidecar:1", "imagePullPolicy": "Always"}]
    found = policies(release, {**ALL, **more, "global": {}, "extraContainers": extra, "extraInitContainers": []})
    assert {(image.startswith("pgvigil/"), policy) for image, policy in found} == {
        (True, "Never"), (False, more.get("imagePullPolicy", "IfNotPresent"))}, found


@pytest.mark.parametrize("version", ["0.1.0", "1.1.0"])
def test_reused_values_allow_no_pull(release, version):
    with with_defaults_of(version) as chart:
        found = policies(release, {"pooler": {"enabled": True, "mode": "transaction"}}, chart)
    assert {policy for image, policy in found if image.startswith("pgvigil/")} == {"Never"}


@pytest.mark.parametrize(("image", "local", "policy"), [
    ("docker.io/pgvigil/sidecar:1", False, "Never"), ("index.docker.io/pgvigil/sidecar:1", False, "Never"),
    ("registry-1.docker.io/pgvigil/sidecar:1", False, "Never"), ("r.test/pgvigil/sidecar:1", True, "IfNotPresent"),
    (f"pgvigil/sidecar@sha256:{'1' * 64}", False, "IfNotPresent"),
    (f"pgvigil/sidecar@sha256:{'1' * 64}", True, "Never")])
def test_spellings_and_digests(release, image, local, policy):
    found = policies(release, {"sidecar": {"image": image}, "localImages": local})
    assert {p for i, p in found if i == image} == {policy}


def test_mirror_keeps_names_and_policy(release):
    found = policies(release, {"global": {"imageRegistry": "mirror.example"}})
    assert {policy for _, policy in found} == {"IfNotPresent"}
    assert any(image.startswith("mirror.example/postgres:") for image, _ in found), found


@pytest.mark.parametrize(("value", "explains"), [("replicas=2", True), ("global.imageRegistry=a.b", False)])
def test_notes_explain_a_missing_image(release, value, explains):
    notes = release.helm("install", "db", CHART, "--dry-run=client", "--set", value).partition("NOTES:")[2]
    assert ("ErrImageNeverPull" in notes) == explains


def test_the_newer_pgbackrest_keeps_registry_and_digests(release):
    ordinary, newer, other = (f"sha256:{digit * 64}" for digit in "123")

    def values(image):
        return {"sidecar": {"image": image, "newerPgbackrest": True}, "upgrade": {"from": "postgres:16.14-trixie"},
                "backup": {"enabled": True, "volume": {"size": "1Gi"}}}

    with chart_copy() as chart:
        def suppliers(image):
            found = [c for _, pod in workloads(render(release, values(image), chart)) for c in containers(pod)]
            assert {c["image"] for c in found if c["name"] == "sidecar"} == {image}
            return {c["image"] for c in found if c["name"] in ("pgbackrest", "backup")}

        refused(release, values(f"r.test/sidecar:1@{ordinary}"), "its own digest", chart)
        description = (chart / "Chart.yaml").read_text()
        version = re.search(r"appVersion: (.*)", description)[1]
        description += f"annotations: {{pgvigil/sidecar-digests: {ordinary} {newer}}}\n"
        (chart / "Chart.yaml").write_text(description)
        assert suppliers("r.test:5000/sidecar:1") == {"r.test:5000/sidecar:1-newer-pgbackrest"}
        for tag in (f":{version}", ""):
            assert suppliers(f"r.test:5000/sidecar{tag}@{ordinary}") == {
                f"r.test:5000/sidecar:{version}-newer-pgbackrest@{newer}"}
        given = f"r.test/sidecar:1-newer-pgbackrest@{other}"
        assert suppliers(given) == {given}
        refused(release, values(f"r.test/sidecar:1@{other}"), "its own digest", chart)


@pytest.mark.parametrize(("image", "bucket", "too_old"), [
    ("postgres:19.0-trixie", "b", True), ("a.test/db:2.1-pg19", "b", True), ("postgres:17.19-trixie", "a.b", True),
    ("postgres:17.19-trixie", "b", False), ("a.test/db:19.1-pg17", "b", False), ("a.test/db:24.04", "b", False)])
def test_what_the_default_pgbackrest_cannot_do_is_refused(release, image, bucket, too_old):
    repository = {"s3": {"bucket": bucket}}
    for use in ({"backup": {"enabled": True, **repository}}, {"restore": {"enabled": True, "source": repository}}):
        values = {"postgres": {"image": image}, **use}
        if too_old:
            refused(release, values, "sidecar.newerPgbackrest=true")
        render(release, {**values, "sidecar": {"newerPgbackrest": too_old}})


def test_a_dot_and_version_19_are_accepted_where_they_work(release):
    render(release, {"backup": {"enabled": True, "s3": {"bucket": "a.b", "verifyTLS": False}}})
    render(release, {"postgres": {"image": "postgres:19.0-trixie"}})
