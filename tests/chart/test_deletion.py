"""No command that the manual or the chart prints deletes the backup volume."""

import re

from rendering import INSTANCE, NAME, one
from soundness import ROOT, load, matches

VOLUME = {"fullnameOverride": "db", "backup": {"enabled": True, "volume": {"size": "1Gi"}}}
# Release 0.2.0 put these on the backup volume, and a claim that `helm uninstall` has kept still has them.
RELEASED_LABELS = {NAME: "pgvigil", INSTANCE: "db", "app.kubernetes.io/managed-by": "Helm"}


def deletions_of_claims():
    """(file, arguments) of each `kubectl delete pvc` in a code block of the manual, or in a template."""
    texts = {path: path.read_text() for path in (ROOT / "charts/pgvigil/templates").rglob("*.*")}
    for page in (ROOT / "README.md", ROOT / "charts/pgvigil/README.md", *(ROOT / "docs").rglob("*.md")):
        texts[page] = "".join(re.findall(r"(?ms)^ *```sh\n(.*?)^ *```", page.read_text()))
    for path, text in texts.items():
        for arguments in re.findall(r"kubectl .*?delete \S*pvc\S* ([^#;\n]*)", text.replace("\\\n", " ")):
            yield path.name, re.sub(r"\$\{\w+:\?[^}]*\}", "db", arguments).replace('"', "")


def test_backup_volume_is_outside_the_selectors_of_the_release(release):
    objects = load(release, {**VOLUME, "commonLabels": {"team": "007"}})
    claim = one(objects, "PersistentVolumeClaim", "db-backup")["metadata"]
    assert not {NAME, INSTANCE} & set(claim["labels"]) and claim["labels"]["team"] == "007", claim
    assert claim["annotations"]["helm.sh/resource-policy"] == "keep"


def test_printed_commands_spare_the_backup_volume(release):
    claim = one(load(release, VOLUME), "PersistentVolumeClaim", "db-backup")["metadata"]
    selectors = 0
    for file, arguments in deletions_of_claims():
        assert "--all" not in arguments and "-backup" not in arguments, f"{file}: {arguments}"
        for text in re.findall(r"(?:-l|--selector)[ =](\S+)", arguments):
            selector = dict(term.split("=") for term in text.split(","))
            assert not matches(selector, claim["labels"]), f"{file}: {arguments}"
            assert not matches(selector, RELEASED_LABELS), f"{file}: {arguments}"
            selectors += 1
    assert selectors, "found no command with a selector"
