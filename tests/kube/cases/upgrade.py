"""Upgrade from release 0.1.0, installed with its own chart, to this tree."""
import json

from kubelab import images
from kubelab.cluster import wait_for
from kubelab.credentials import earlier_keys
from lab import released

from . import DEFAULTS, case

VALUES = {"postgresql.parameters.work_mem": "7MB",
          "postgresql.initSQL": "create table seed as select id, random() as value from generate_series(1, 10000) id;"}


def state(release):
    """What an upgrade must not change."""
    pods = [pod["metadata"]["name"] for pod in release.pods("data")]
    checksum = "select count(*), md5(string_agg(value::text, '' order by id)), current_setting('work_mem') from seed"
    return {"rows": [release.sql(checksum, pod, "app") for pod in pods],
            "app password": release.sql("select rolpassword from pg_authid where rolname = 'app'"),
            "config": json.dumps(release.rest(pods[0], "/config")).replace(" # hostssl with require_client_tls", ""),
            "claims": [claim["metadata"]["uid"] for claim in release.get("pvc")["items"]],
            "secrets": [earlier_keys(release, f"{release.name}-{name}") for name in ("credentials", "app")]}


@case("upgrade-from-release", own=True, **VALUES)
def upgrade_from_release(context):
    """helm upgrade under load replaces every pod; data, settings and secrets are unchanged, and failover works."""
    old = images.load_release(released.V0_1_0)
    release = context.release
    context.tear_down()
    release.make_namespace()
    release.install(str(released.tree() / "charts/pgvigil"), **DEFAULTS, **VALUES, **old)
    primary = release.wait_healthy(180)
    assert released.V0_1_0.debian_etcd in release.in_container(primary, "etcd", "etcd", "--version")
    release.sql("alter role app password 'set by hand'")
    before, pods = state(release), release.uids()

    context.begin_watch()
    began = context.load().now()
    release.values = {**DEFAULTS, **VALUES}
    release.upgrade()
    wait_for("every pod to be replaced", lambda: not release.uids() & pods, 300, pause=2)
    primary = release.wait_healthy(180)
    assert released.V0_1_0.tag not in release.kubectl("get", "pods", "-o", "jsonpath={..image}")
    after = state(release)
    assert after == before, f"the upgrade changed {[key for key in before if before[key] != after[key]]}"

    release.kill_postmaster(primary)
    release.wait_primary(other_than=primary)
    return context.settle(began, moves=2)
