"""What the chart tells the members about TLS."""
import yaml

from rendering import one, render, with_defaults_of


def member_files(objects):
    data = one(objects, "ConfigMap", "shop-config")["data"]
    return [yaml.safe_load(data[name]) for name in ("data.yml", "witness.yml")]


def test_members_are_told_that_plaintext_was_chosen(release):
    for off in ("off", False):
        for file in member_files(render(release, {"tls": {"mode": off}})):
            assert file["pgvigil"]["tls"] == {"mode": "off"}


def test_an_inherited_default_is_no_choice(release):
    with with_defaults_of("0.1.0") as chart:
        for file in member_files(render(release, {}, chart)):
            assert "tls" not in file["pgvigil"]
