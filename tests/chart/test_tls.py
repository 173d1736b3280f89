"""What the chart tells the members about TLS."""
import re

import yaml

from rendering import one, render, settings, with_defaults_of
from soundness import ROOT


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


def marked_users(release, values):
    lines = settings(render(release, values))["postgresql"]["pg_hba"]
    mark = re.search(r'define CLIENT_TLS_MARK "(.*)"', (ROOT / "sidecar/postgres/conf/client_tls.h").read_text())[1]
    return {line.split()[2] for line in lines if line.endswith(f"{mark}require_client_tls")}


def test_only_the_charts_own_lines_follow_require_client_tls(release):
    pooler = {"pooler": {"enabled": True, "mode": "session"}}
    assert marked_users(release, pooler) == {"rewinder", "pgvigil_pooler", "postgres", "all"}
    own = {"postgresql": {"hba": ["host all all all scram-sha-256"]}}
    assert marked_users(release, own) == {"rewinder", "postgres"}
    for mode in ("off", "make"):
        assert not marked_users(release, {"tls": {"mode": mode}})


def test_the_values_leave_require_client_tls_to_the_cluster(release):
    assert "require_client_tls" not in settings(render(release, {}))
