"""Two releases in one namespace, as two sites."""

import pytest

from kubelab.client import Writer
from kubelab.cluster import wait_for
from kubelab.release import CHART, Release, is_ready
from kubelab.tls import requires_client_tls
from lab.docker import CommandFailed

from . import DEFAULTS, case

ENABLED = "standbyCluster.enabled"


def share_passwords(release):
    data = {f"{role}-password": f"demo-{role}" for role in ("superuser", "replication", "rewind", "app")}
    release.apply({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "sites"}, "stringData": data})


def names(release):
    return [pod["metadata"]["name"] for pod in release.pods("data")]


def wait_standby_leader(release):
    """Until the site has a standby leader that its Service leads to, and every pod is ready."""

    def look():
        pods = release.pods("data") + release.pods("witness")
        leaders = [name for name in names(release) if release.rest(name, "/standby-leader")[0]]
        ready = len(pods) == 3 and all(is_ready(pod) for pod in pods)
        return ready and len(leaders) == 1 and release.routed() == leaders and leaders[0]

    return wait_for(f"a standby leader in {release.name}", look, 240, pause=1)


def wait_rows(writer, release):
    """Every row that the stopped writer had acknowledged arrives on every data pod of the release."""
    acknowledged = {(line[2], line[3]) for line in writer.lines() if line[0] == "A"}
    assert acknowledged

    def has_all(pod):
        return acknowledged <= {tuple(row.split("|")) for row in release.sql("select lane, number from load", pod)}

    for name in names(release):
        wait_for(f"every acknowledged row on {name}", lambda pod=name: has_all(pod), 60, pause=1)


def swap(old, new, promote):
    """Demotes `old` under load and promotes `new`. Returns the stopped writer."""
    writer = Writer(old).start()
    old.upgrade(**{ENABLED: True})
    wait_standby_leader(old)
    promote()
    new.wait_healthy(180)
    writer.stop()
    wait_rows(writer, new)
    return writer


def follow_the_events_advice(stray, leading):
    """Both sites accept writes, and the one that was promoted outside its values is demoted by hand."""
    leading.upgrade(**{ENABLED: False})
    leading.wait_healthy(180)
    primary = stray.wait_healthy()
    with pytest.raises(CommandFailed) as unconfirmed:  # this site verifies the other's certificate
        leading.kubectl("exec", f"{leading.name}-0", "-c", "sidecar", "--", "pgvigilctl", "demote-cluster",
                        "--host", f"{stray.name}-primary", "--port", "5432")
    assert "Aborted" in unconfirmed.value.said and "could not compare" not in unconfirmed.value.said
    stray.sql("create table discarded as select 1", primary)
    writer = Writer(leading).start()
    stray.kubectl("exec", primary, "-c", "sidecar", "--", "pgvigilctl", "demote-cluster", "--force",
                  "--host", f"{leading.name}-primary", "--port", "5432", timeout=300)
    wait_standby_leader(stray)
    writer.stop()
    wait_rows(writer, stray)
    for name in names(stray):
        assert stray.sql("select count(*) from pg_class where relname = 'discarded'", name) == ["0"]


@case("standby-cluster-swap", existingSecret="sites",
      **{"standbyCluster.host": "dr-primary", "standbyCluster.tls.sslmode": "require"})
def standby_cluster_swap(context):
    """Two releases swap roles and swap back under load, with no lost row and no replaced pod."""
    first, _ = context.up(share_passwords)
    second = Release(first.kubeconfig, first.namespace, "dr")
    source = {
        ENABLED: True,
        "standbyCluster.host": f"{first.name}-primary",
        "standbyCluster.auth.secret": "sites",
        "standbyCluster.tls.caSecret": f"{first.name}-server",
    }
    second.install(**{**DEFAULTS, "existingSecret": "sites", **source})
    wait_standby_leader(second)
    second.test()
    assert requires_client_tls(first)
    assert requires_client_tls(second) is None
    with pytest.raises(CommandFailed, match="sslmode=prefer"):
        second.helm("upgrade", second.name, CHART, "--reuse-values", "--set=standbyCluster.tls.caSecret=")
    forgetful = ("upgrade", second.name, CHART, "--dry-run=server", "--set=standbyCluster.host=other")
    with pytest.raises(CommandFailed, match="would promote it"):
        second.helm(*forgetful)
    second.helm(*forgetful, f"--set={ENABLED}=false")
    first.helm("upgrade", first.name, *forgetful[2:])
    pods = first.uids() | second.uids()

    swap(first, second, lambda: second.upgrade(**{ENABLED: False})).remove()
    # The values of the first release still say that it is a standby cluster. The controller must not demote it again.
    command = ("exec", f"{first.name}-0", "-c", "sidecar", "--", "pgvigilctl", "promote-cluster", "--force")
    writer = swap(second, first, lambda: first.kubectl(*command, timeout=120))
    wait_rows(writer, second)
    writer.remove()
    writer = Writer(first).start()
    writer.stop()
    wait_rows(writer, second)
    assert "standby_cluster" not in first.rest(first.wait_healthy(), "/config")[1]
    reported = first.get("events", "--field-selector", "reason=PromotedOutsideValues")["items"]
    assert {event["involvedObject"]["name"] for event in reported} == {first.name}
    writer.remove()
    follow_the_events_advice(first, second)
    assert first.uids() | second.uids() == pods
    context.tear_down()
