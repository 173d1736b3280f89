"""The members' claims: their sizes, quotas and identities."""

from kubelab.cluster import wait_for
from kubelab.plugin import plugin

DATA = "app.kubernetes.io/component=data"
PODS = ("db-0", "db-1")


def set_quota(release, hard):
    release.apply({"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "quota"}, "spec": {"hard": hard}})
    wait_for("the quota", lambda: release.get("resourcequota", "quota")["status"].get("hard") == hard, 30, 0.5)


def claim_uids(release):
    return {claim["metadata"]["uid"] for claim in release.get("pvc", "-l", DATA)["items"]}


def assert_refused(release, member, words):
    before = claim_uids(release), release.uids()
    done = plugin(release, "replace", member, "--force")
    assert done.returncode == 1 and words in done.stderr, done
    assert (claim_uids(release), release.uids()) == before


def megabytes(release, pod, column="size", volume="data"):
    text = release.in_container(pod, "postgres", "df", "-m", f"--output={column}", f"/var/lib/postgresql/{volume}")
    return int(text.split()[-1])


def wait_size(release, size, volume="data"):
    wait_for(f"{volume} volumes of {size} MB",
             lambda: all(megabytes(release, pod, volume=volume) == size for pod in PODS), 90, 2)


def fill_to(release, used):
    """Adds rows of one page each, until the primary's data volume holds so many megabytes."""
    primary = release.primary()
    rows = (used - megabytes(release, primary, "used")) * 128
    release.sql("create table if not exists ballast(pad text) with (fillfactor = 10);"
                f"insert into ballast select repeat('x', 500) from generate_series(1, {rows})", primary)
    for pod in PODS:
        release.sql("checkpoint", pod)
