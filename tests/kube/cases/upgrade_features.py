"""Upgrades from earlier releases, with TLS, backups, declared roles, slots and the pooler in use."""

import contextlib
import itertools
import re

from kubelab.backups import archive_all, backup_labels
from kubelab.cluster import wait_for
from kubelab.credentials import earlier_keys, secret, set_secret, user_of
from kubelab.plugin import output
from kubelab.poolers import wait_poolers
from kubelab.tls import assert_secure, wait_rollout
from kubelab.upgrades import install_release, reinstall, upgrade_reusing_values, version_of
from lab import released
from suite import speed

from . import DEFAULTS, case

# Each new primary sets the pooler's password again, with another salt.
ROLES = "select rolname, oid, case when rolname <> 'pgvigil_pooler' then rolpassword end from pg_authid order by 1"
VALUES = {
    "tls.mode": "make",
    "pooler.enabled": True,
    "backup": {"enabled": True, "volume": {"size": "1Gi"}, "encryption": {"secret": "key"}},
    "roles": [{"name": "shop", "login": True, "inRoles": ["pg_monitor"]}],
    "databases": [{"name": "shop", "owner": "shop", "extensions": ["citext"]}],
    "postgresql.parameters.wal_level": "logical",
    "settings.slots": {
        "cdc": {"type": "logical", "database": "postgres", "plugin": "test_decoding"},
        "idle": {"type": "physical"},
    },
}
SECRETS = ("credentials", "app", "role-shop", "ca", "server", "client", "pooler", "pooler-tls")
CHANGE = re.compile(r"table public\.load: INSERT: lane\[integer\]:(\d+) number\[bigint\]:(\d+)")
RESTORE = """
folder=/var/lib/postgresql/data/restored
/opt/pgbackrest/bin/pgvigil-restore restore --stanza=db --bin=/opt/pgbackrest/bin/pgbackrest --datadir=$folder \
    --latest --backup="$1" >&2
echo "copy load to '$folder/rows'" |
    postgres --single -D $folder -c config_file=$folder/postgresql.base.conf -c wal_level=logical postgres >&2
cat $folder/rows
rm -r $folder
"""


def restored_rows(release, label):
    """The writer's rows after a restore from this backup through all archived WAL."""
    text = release.kubectl("exec", release.sync_standby(), "-c", "postgres", "--", "sh", "-ec", RESTORE, "sh", label,
                           timeout=300)
    return {tuple(line.split("\t")) for line in text.splitlines()}


def consume(release):
    changes = release.sql("select data from pg_logical_slot_get_changes('cdc', null, null)")
    return set(CHANGE.findall("\n".join(changes)))


def advance_until_copied(release):
    """PostgreSQL cannot synchronize a slot that is older than the standby until its consumer has moved on."""
    release.sql("select pg_log_standby_snapshot()")
    consume(release)
    return all(release.sql("select 1 from pg_replication_slots where slot_name = 'cdc' and not temporary",
                           pod["metadata"]["name"]) for pod in release.pods("data"))


def wait_steady(release):
    """Until the primary could be lost without harm to any feature. Returns its name."""
    primary = release.wait_healthy(300)
    wait_poolers(release)
    kept = "select slot_name from pg_replication_slots where not temporary and slot_name in ('cdc', 'idle') order by 1"
    for pod in release.pods("data"):
        name = pod["metadata"]["name"]
        wait_for(f"the slots on {name}", lambda n=name: release.sql(kept, n) == ["cdc", "idle"], 120, 1)
    wait_for("a login through the pooler",
             lambda: user_of(release, release.secret("db-role-shop", "pooler-uri")) == "shop", 120, 1)
    return primary


def lasting_state(release):
    """What an upgrade must not change."""
    return {
        "roles": release.sql(ROLES),
        "declarations": release.sql("select p::text from pgvigil.passwords p union all"
                                    " select m::text from pgvigil.memberships m order by 1"),
        "extensions": release.sql("select extname from pg_extension order by 1", database="shop"),
        "config": release.rest("db-0", "/config"),
        "claims": [claim["metadata"]["uid"] for claim in release.get("pvc")["items"]],
        "secrets": [earlier_keys(release, f"db-{name}") for name in SECRETS],
        "backups": wait_for("the list of backups", lambda: backup_labels(release), 180, 2),
    }


def check_rotation(release, keys):
    set_secret(release, "db-role-shop", password="after-the-upgrade")

    def rotated():
        uris = [release.secret("db-role-shop", key) for key in keys]
        return all("after-the-upgrade" in uri and user_of(release, uri) == "shop" for uri in uris)
    wait_for("the new password", rotated, 150, 1)


def set_failsafe_mode(release, expected_config, on):
    output(release, "edit-config", "--force", "-s", f"failsafe_mode={str(on).lower()}")
    expected_config["failsafe_mode"] = on
    for pod in ("db-0", "db-1"):
        wait_for(f"the mode on {pod}",
                 lambda p=pod: re.search(rf"^patroni_failsafe_mode_enabled\S* {on:d}$", release.rest(p, "/metrics")[1],
                                         re.MULTILINE), 60, 1)


def upgrade_with_features(context, version, roll_back=False):
    rolling = version == released.V1_2_0
    release = context.release
    context.tear_down()
    release.make_namespace()
    secret(release, "key", passphrase="demo passphrase")
    pooler = {"pooler.mode": "transaction"}
    install_release(context, version, {**DEFAULTS, **VALUES, **(pooler if rolling else {})})
    wait_for("a copy of the logical slot", lambda: advance_until_copied(release), 120, 2)
    wait_steady(release)
    wait_for("the first backup", lambda: backup_labels(release), 180, 2)
    context.begin_watch()
    began = context.load().now()
    old_label = output(release, "backup").split()[-1]
    received, before = consume(release), lasting_state(release)

    acknowledged = set()
    if rolling:
        upgrade_reusing_values(release)
    else:
        acknowledged = reinstall(context, {**DEFAULTS, **VALUES, **pooler})
        began = context.writer.now()
    wait_for("every pod to be replaced",
             lambda: version.tag not in release.kubectl("get", "pods", "-o", "jsonpath={..spec..image}"), 300, 2)
    if rolling:
        set_failsafe_mode(release, before["config"][1], True)
    if roll_back:
        set_failsafe_mode(release, before["config"][1], False)
        upgraded = release.uids()
        release.helm("rollback", release.name, "--wait", "--timeout=600s", timeout=660)
        wait_rollout(release)
        assert not release.uids() & upgraded
        assert version_of(release) == version.name
    primary = wait_steady(release)
    after = lasting_state(release)
    assert after == before, f"the upgrade changed {[key for key in before if before[key] != after[key]]}"
    assert "db-backup" not in release.kubectl("get", "pvc", "-o", "name", "-l", "app.kubernetes.io/instance=db")
    assert_secure(release)
    received |= consume(release)

    release.kill_postmaster(primary)
    release.wait_primary(other_than=primary)
    wait_steady(release)
    check_rotation(release, ["pooler-uri", "read-uri", "libpq-uri"])
    acknowledged |= {(line[2], line[3]) for line in context.writer.lines() if line[0] == "A"}
    archive_all(release)
    assert not acknowledged - received - consume(release), "the logical slot has skipped rows"
    new_label = output(release, "backup").split()[-1]
    assert new_label.startswith(before["backups"][0]), f"{new_label} is not based on {before['backups'][0]}"
    for label in (old_label, new_label):
        missing = acknowledged - restored_rows(release, label)
        assert not missing, f"{len(missing)} acknowledged rows are missing after a restore of {label}"
    return context.settle(began, moves=1 + rolling + roll_back)


@case("upgrade-from-1.2.0", own=True, **VALUES)
def upgrade_from_1_2_0(context):
    """The manual's upgrade under load; every feature keeps its data, and failover and restore work."""
    return upgrade_with_features(context, released.V1_2_0)


@case("return-to-1.2.0", own=True, **VALUES)
def return_to_1_2_0(context):
    """The same upgrade, followed by the manual's return."""
    return upgrade_with_features(context, released.V1_2_0, roll_back=True)


@case("upgrade-from-1.1.0", own=True, **VALUES)
def upgrade_from_1_1_0(context):
    """The same checks after an installation on the volumes and Secrets that 1.1.0 has left."""
    return upgrade_with_features(context, released.V1_1_0)


@case("upgrade-from-0.5.0", own=True, **VALUES)
def upgrade_from_0_5_0(context):
    """The same from 0.5.0."""
    return upgrade_with_features(context, released.V0_5_0)


@case("upgrade-from-0.2.0", own=True, **VALUES)
def upgrade_from_0_2_0(context):
    """The same from 0.2.0."""
    return upgrade_with_features(context, released.V0_2_0)


@contextlib.contextmanager
def one_switchover(context, words):
    """The block runs under load. Its only outage is a switchover, in which each session ends once."""
    context.begin_watch()
    writer = context.load()
    began = writer.now()
    yield
    writer.wait_writes(after=writer.now())
    lines = writer.lines(began)
    since, until = writer.gap(began)
    connected = [line[2] for line in lines if line[0] == "C"]
    assert sorted(connected) == ["1", "2"], [line for line in lines if line[0] != "A"]
    times = sorted(float(line[1]) for line in lines if line[0] == "A")
    other = max(later - earlier for earlier, later in itertools.pairwise(times) if not since <= earlier < until)
    words.append(f"{context.settle(began)}; {speed.within('the next longest gap', other, 1)}")


@case("one-switchover-from-1.2.0", own=True)
def switchovers(context):
    """Clients see one switchover in the upgrade, and one in the return."""
    release, words = context.release, []
    context.tear_down()
    release.make_namespace()
    install_release(context, released.V1_2_0, DEFAULTS)
    with one_switchover(context, words):
        upgrade_reusing_values(release, "--reuse-values")
    with one_switchover(context, words):
        release.helm("rollback", release.name, "--wait", "--timeout=600s", timeout=660)
        wait_rollout(release)
    assert version_of(release) == "1.2.0"
    context.tear_down()
    return " / ".join(words)
