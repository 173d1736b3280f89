"""This chart on the volumes and Secrets that release 0.1.0 has left."""
import json

from kubelab.credentials import earlier_keys
from kubelab.upgrades import install_release, reinstall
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


@case("upgrade-from-0.1.0", own=True, **VALUES)
def upgrade_from_0_1_0(context):
    """Uninstalled under load and installed again, the cluster keeps its data, settings and secrets, and fails over."""
    release = context.release
    context.tear_down()
    release.make_namespace()
    primary = install_release(context, released.V0_1_0, {**DEFAULTS, **VALUES})
    assert released.V0_1_0.debian_etcd in release.in_container(primary, "etcd", "etcd", "--version")
    release.sql("alter role app password 'set by hand'")
    before = state(release)

    context.load()
    reinstall(context, {**DEFAULTS, **VALUES})
    began, primary = context.writer.now(), release.wait_healthy(180)
    after = state(release)
    assert after == before, f"the upgrade changed {[key for key in before if before[key] != after[key]]}"

    release.kill_postmaster(primary)
    release.wait_primary(other_than=primary)
    return context.settle(began)
