"""TLS by default, turning it on in a running cluster, and changes that the controller refuses."""

import time

import yaml

from kubelab.cluster import wait_for
from kubelab.release import CHART
from kubelab.tls import alarms, assert_secure, can_write, requires_client_tls, wait_rollout

from . import DEFAULTS, case


def sync(release, **values):
    """As Argo CD does it: no lookup, and Release.IsInstall."""
    words = [word for key, value in values.items() for word in ("--set", f"{key}={value}")]
    text = release.helm("template", release.name, CHART, "--no-hooks", *words)
    release.apply(*filter(None, yaml.safe_load_all(text)))
    release.values = values


def expect_refusal(context, mode):
    """No data pod is replaced and writes go on until helm rollback."""
    release, writer = context.release, context.writer

    def data_pods():
        return {pod["metadata"]["uid"] for pod in release.pods("data")}

    before, values, began = data_pods(), dict(release.values), time.time()
    release.upgrade(**{"tls.mode": mode})
    release.values = values
    wait_for("the Event TlsRefused", lambda: release.event("TlsRefused", began), 120, 1)
    writer.wait_writes(30, after=writer.now())
    assert release.labelled() == [release.primary()]
    release.helm("rollback", release.name)
    wait_rollout(release)
    release.wait_healthy(180)
    assert data_pods() == before


@case("tls-ca-lost")
def ca_lost(context):
    """Deleting the CA's Secret raises a warning; the CA is restored and the certificates stay."""
    release, _ = context.up()
    context.installed = None
    before, began = release.secret(f"{release.name}-server", "tls.crt"), time.time()
    release.kubectl("delete", "secret", f"{release.name}-ca")
    wait_for("the Event SecretRecreated", lambda: release.event("SecretRecreated", began), 120, 2)
    assert release.secret(f"{release.name}-server", "tls.crt") == before
    assert_secure(release)


@case("tls-changes")
def changes(context):
    """On a default installation tls.mode=off is refused and rolled back; make moves port 8008 to HTTPS."""
    release, _ = context.up()
    began = context.load().now()
    assert "installed without TLS" not in release.upgrade()
    expect_refusal(context, "off")
    context.installed = None
    release.upgrade(**{"tls.mode": "make"})
    wait_rollout(release)
    assert_secure(release)
    return context.settle(began, moves=1)


@case("tls-turned-on", own=True)
def turned_on(context):
    """Without lookup, a plaintext cluster with the default values stays as it is and warns; require turns TLS on."""
    release = context.release
    context.tear_down()
    release.make_namespace()
    sync(release, **DEFAULTS, **{"tls.mode": "off"})
    release.wait_healthy(180)
    context.begin_watch()
    began = context.load().now()
    sync(release, **DEFAULTS)
    wait_rollout(release)
    primary = release.wait_healthy(180)
    assert can_write(release, primary, "http")
    assert release.sql("show ssl") == ["off"]
    assert alarms(release, primary) == ["plaintext"]
    wait_for("the Event Plaintext", lambda: release.event("Plaintext"), 30, 1)

    sync(release, **DEFAULTS, **{"tls.mode": "require"})
    wait_rollout(release)
    assert_secure(release)
    assert requires_client_tls(release) is None
    return context.settle(began, moves=2)


@case("tls-turned-on-make", own=True)
def turned_on_with_make(context):
    """Straight from plaintext: given without Secrets is refused, and make turns TLS on."""
    release = context.release
    context.tear_down()
    release.make_namespace()
    release.install(**DEFAULTS, **{"tls.mode": "off"})
    release.wait_healthy(180)
    context.begin_watch()
    began = context.load().now()
    expect_refusal(context, "given")
    assert "installed without TLS" in release.helm("upgrade", release.name, CHART, "--reset-values", "--dry-run=server")
    release.upgrade(**{"tls.mode": "make"})
    wait_rollout(release)
    assert_secure(release)
    return context.settle(began, moves=1)
