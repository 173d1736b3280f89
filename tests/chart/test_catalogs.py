"""What a release tells Artifact Hub and krew."""
import hashlib
import os
import pathlib
import subprocess
import tarfile

import yaml

SCRIPT = pathlib.Path(__file__).parents[2] / "scripts/release/catalogs.sh"
SOURCE = "https://example.org/team/pgvigil"


def catalogs(*argv):
    return subprocess.run([SCRIPT, *argv], env={**os.environ, "VERSION": "1.2.0", "SOURCE_URL": SOURCE}, check=True,
                          capture_output=True, text=True).stdout


def test_annotations_are_strings_that_name_the_images():
    images = [f"localhost:5000/team/{name}:1.2.0@sha256:{'0' * 64}" for name in ("sidecar", "etcd")]
    annotations = yaml.safe_load("annotations:\n" + catalogs("artifact-hub", *images))["annotations"]
    assert all(isinstance(value, str) for value in annotations.values())
    assert yaml.safe_load(annotations["artifacthub.io/images"]) == [{"name": "sidecar", "image": images[0]},
                                                                    {"name": "etcd", "image": images[1]}]
    assert yaml.safe_load(annotations["artifacthub.io/links"])[0]["url"] == SOURCE


def test_the_krew_manifest_matches_its_archive(tmp_path):
    catalogs("krew", tmp_path)
    (platform,) = yaml.safe_load((tmp_path / "krew-pgvigil.yaml").read_text())["spec"]["platforms"]
    archive = tmp_path / platform["uri"].removeprefix(f"{SOURCE}/releases/download/v1.2.0/")
    assert hashlib.sha256(archive.read_bytes()).hexdigest() == platform["sha256"]
    with tarfile.open(archive) as files:
        assert files.getmember(platform["bin"]).mode & 0o111 and "LICENSE" in files.getnames()
