"""On Docker Hub, the default image names are not this project's."""
import re

import pytest

from kubelab.release import CHART
from soundness import ALL, ROOT, containers, load, workloads


def policies(release, values):
    return {(c["image"], c["imagePullPolicy"]) for _, pod in workloads(load(release, values)) for c in containers(pod)}


@pytest.mark.parametrize("more", [{}, {"upgrade": {"from": "postgres:16.14-trixie"}}])
def test_only_local_images_are_never_pulled(release, more):
    found = policies(release, {**ALL, **more, "global": {}, "localImages": True})
    assert {(image.startswith("pgvigil/"), policy) for image, policy in found} == {
        (True, "Never"), (False, "IfNotPresent")}, found


def test_mirror_keeps_names_and_policy(release):
    found = policies(release, {"localImages": True, "global": {"imageRegistry": "mirror.example"}})
    assert {policy for _, policy in found} == {"IfNotPresent"}
    assert any(image.startswith("mirror.example/postgres:") for image, _ in found), found


@pytest.mark.parametrize(("value", "warns"), [("replicas=2", True), ("localImages=true", False),
                                              ("imagePullPolicy=Never", False), ("global.imageRegistry=a.b", False)])
def test_notes_warn_of_a_pull(release, value, warns):
    notes = release.helm("install", "db", CHART, "--dry-run=client", "--set", value).partition("NOTES:")[2]
    assert ("Docker Hub" in notes) == warns


def test_no_command_of_the_manual_allows_a_pull():
    pages = (ROOT / "README.md", ROOT / "charts/pgvigil/README.md", *(ROOT / "docs").rglob("*.md"))
    commands = [command for page in pages for command in re.findall(
        r"helm (?:-n \S+ )?(?:install|upgrade) [^\n`]*charts/pgvigil[^\n`]*", page.read_text().replace("\\\n", " "))]
    assert len(commands) > 20
    for command in commands:
        assert "localImages=true" in command or ("--reuse-values" in command and "--install" not in command), command
