"""An upgrade that leaves out a value must not change what protects the data."""
import json

import pytest

from lab.docker import CommandFailed
from rendering import chart_copy, mock_lookup, one, render, settings

SLOT = {"type": "logical", "database": "app", "plugin": "pgoutput"}
ANY = "host all all all scram-sha-256"
# Installed values, and the option that confirms the return to the default.
GUARDED = (
    ({"backup": {"enabled": True, "volume": {"size": "1Gi"}}}, "--set backup.enabled=false"),
    *(({"synchronousMode": mode}, "--set synchronousMode=on") for mode in ("strict", "quorum", "off")),
    ({"settings": {"synchronous_mode_strict": True}}, "--set synchronousMode=on"),
    *(({"settings": {"slots": {"cdc": slot}}}, "--set-json 'settings.slots={}'")
      for slot in (SLOT, {"type": "physical"})),
    *(({"postgresql": {"hba": lines}}, "--set-json 'postgresql.hba=[]'") for lines in (
        ["host app app 10.0.0.0/8 scram-sha-256"], ["hostssl all all all scram-sha-256"],
        ["host all postgres all reject", ANY])),
    ({"networkPolicy": {"clients": [{"podSelector": {}}]}}, "--set-json 'networkPolicy.clients=[]'"),
)


def upgrade(release, installed, values, *options):
    """Returns the error, or None."""
    with chart_copy() as chart:
        mock_lookup(chart, installed)
        try:
            release.helm("template", "shop", str(chart), "--is-upgrade", "-f", "-", *options, stdin=json.dumps(values))
        except CommandFailed as error:
            return error.said
    return None


@pytest.mark.parametrize(("values", "confirmation"), GUARDED)
def test_an_omission_is_refused_until_it_is_confirmed(release, values, confirmation):
    installed = render(release, values)
    said = upgrade(release, installed, {"replicas": 3})
    assert said and "--reuse-values" in said and f"add {confirmation}\n" in said + "\n", said
    assert upgrade(release, installed, {**values, "replicas": 3}) is None
    assert upgrade(release, installed, {}, *confirmation.replace("'", "").split()) is None
    one(installed, "ConfigMap", "shop-settings")["metadata"]["labels"]["helm.toolkit.fluxcd.io/name"] = "shop"
    assert upgrade(release, installed, {}) is None


def test_a_new_slot_does_not_replace_the_installed_ones(release):
    installed = render(release, {"settings": {"slots": {"cdc": SLOT, "other": SLOT}}})
    add = ("--set", "settings.slots.new.type=physical")
    keep = {"settings": {"slots": {"other": SLOT}}}
    assert "add --set settings.slots.cdc=null --set settings.slots.other=null" in upgrade(release, installed, {}, *add)
    assert upgrade(release, installed, keep, *add, "--set", "settings.slots.cdc=null") is None
    assert upgrade(release, installed, keep) is None
    assert "--set settings.slots.cdc=null,settings.slots.other=null" in upgrade(release, installed, {})


STANDBY = {"enabled": False, "host": "far", "auth": {"secret": "far", "username": "far"}, "tls": {"sslmode": "prefer"}}
STATED = {"synchronousMode": "on", "backup": {"enabled": False}, "postgresql": {"hba": []}, "settings": {"slots": {}},
          "networkPolicy": {"clients": []}}
HARMLESS = ({}, STATED, {"pooler": {"enabled": True, "mode": "session"}, "monitoring": {"postgres": True}},
            {"tls": {"mode": "off"}}, {"tls": {"mode": "make"}}, {"standbyCluster": {**STANDBY, "enabled": True}},
            {"networkPolicy": {"ingress": [{"ports": [{"port": 5432}], "from": [{"podSelector": {}}]}]}})


@pytest.mark.parametrize("values", HARMLESS)
def test_other_changes_pass(release, values):
    assert upgrade(release, render(release, {}), values) is None
    back = {key: value for key, value in values.items() if key == "tls"} | {"standbyCluster": {"enabled": False}}
    assert upgrade(release, render(release, values), back) is None


def test_an_omitted_value_has_its_default(release):
    assert settings(render(release, {}))["synchronous_mode"] is True
    assert settings(render(release, {})) == settings(render(release, STATED))
