"""Takes, lists and verifies a release's backups."""
import json
import re

from kubelab.cluster import wait_for
from kubelab.plugin import plugin


def listed(release):
    done = plugin(release, "backup", "list", "-f", "json")
    return [backup["Type"] for backup in json.loads(done.stdout)] if done.returncode == 0 else None


def give_credentials(release, s3):
    secrets = {
        "s3": {"AWS_ACCESS_KEY_ID": s3.key, "AWS_SECRET_ACCESS_KEY": s3.secret, "ca.crt": s3.certificate},
        "key": {"passphrase": "demo passphrase"},
    }
    release.apply(
        *(
            {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": data}
            for name, data in secrets.items()
        )
    )


def wait_backup(release):
    def listed():
        done = plugin(release, "backup", "list", "-f", "json")
        return done.returncode == 0 and json.loads(done.stdout)

    wait_for("the first backup", listed, 180, 2)


def verify(release):
    release.kubectl("create", "job", "verify", f"--from=cronjob/{release.name}-verify")
    wait_for(
        "the end of the job", lambda: {"succeeded", "failed"} & set(release.get("job", "verify")["status"]), 240, 2
    )
    assert release.get("job", "verify")["status"].get("succeeded"), release.kubectl(
        "logs", "job/verify", "-c", "verify"
    )
    wait_for(
        "the metric",
        lambda: re.search(
            r"^pgvigil_backup_verify_success\S* 1$", release.rest(release.primary(), "/metrics")[1], re.MULTILINE
        ),
        120,
        3,
    )


def backup_labels(release):
    done = plugin(release, "--release", release.name, "backup", "list", "-f", "json")
    return [backup["Backup"] for backup in json.loads(done.stdout)] if done.returncode == 0 else []


def archive_all(release):
    (name,) = release.sql("select pg_walfile_name(pg_switch_wal()) from pg_create_restore_point('end')")
    archived = f"select last_archived_wal collate \"C\" >= '{name}' from pg_stat_archiver"
    wait_for(f"{name} in the archive", lambda: release.sql(archived) == ["t"], 90, 1)
