"""Rolling upgrades from 1.2.0 and stopped ones from earlier releases, with TLS, backups, roles, slots and a pooler."""

import json
import re
import signal

import yaml

from lab import backup, released
from lab.cluster import BIN, DATA, IMAGE, wait_for
from lab.pooler import APP, APP_PASSWORD, Clients, accept_poolers, new_pooler
from lab.proc import SIDECAR
from lab.tls import FILES, POOLER_TLS, put_files
from scenarios.archive import hold_shared_volume, write_segments
from scenarios.certificates import Authority, assert_secure, use_tls_in_test, wait_ready
from scenarios.members import install_programs, restart, roles, wait_alarm
from scenarios.restore import Program, rows_of
from scenarios.roles import FILE, PASSWORD_FILE, extensions, groups, logs_in, query, use_file, write
from scenarios.slots import CDC, LOGICAL, check_stream, consume, patch, slots_of, wait_slot, wait_synchronized

from . import case

# Each new primary sets the pooler's password again, with another salt.
ROLES = "select rolname, oid, case when rolname <> 'pgvigil_pooler' then rolpassword end from pg_authid order by 1"
REPOSITORY = {"repo1-path": "/shared/repository", "repo1-cipher-type": "aes-256-cbc", "repo1-cipher-pass": "demo"}
DECLARED = {
    "roles": [
        {"name": APP, "password": APP_PASSWORD},
        {"name": "shop", "password_file": PASSWORD_FILE, "in_roles": ["pg_monitor"]},
    ],
    "databases": [{"name": "shop", "owner": "shop", "extensions": ["citext"]}],
}


def edit(node, config):
    config["pgvigil"]["tls"] = {"mode": "require", "restapi": True, **FILES}  # as the chart writes it for any image
    use_file(node, config)
    accept_poolers(node, config)


def version_of(node):
    """Of the sidecar or pooler agent that started last."""
    return re.findall(r"start: pgvigil-\w+ (\S+) for cluster", node.logs())[-1]


def labels(node):
    return [entry["label"] for entry in backup.report(node)["backups"]]


def lasting_state(cluster):
    """What an upgrade must not change. A new data ID would mean that a member was cloned again."""
    primary = cluster.wait_leader()
    members = json.loads(cluster.etcd("member", "list", "-w", "json"))["members"]
    return {
        **{key: cluster.key(key) for key in ("config", "initialize", "pgvigil/data/n1", "pgvigil/data/n2")},
        "etcd members": sorted((member["ID"], member["peerURLs"]) for member in members),
        "roles": primary.sql(ROLES),
        "passwords": primary.sql("select p::text from pgvigil.passwords p order by 1"),
        "memberships": primary.sql("select m::text from pgvigil.memberships m order by 1"),
        "backups": wait_for("the list of backups", lambda: labels(primary), 90, 0.5),
    }


class Installation:
    """A cluster and a pooler of the release, under load. The repository is on the volume that the nodes share."""

    def __init__(self, context, release):
        self.context, self.release = context, release
        plain_rest = {"require_https": False} if release == released.V1_2_0 else {}  # as in the earlier ones
        self.cluster = cluster = context.make(
            image=released.node_image(IMAGE, release), shared=True, dcs={**LOGICAL, **plain_rest}, edit=edit
        )
        self.pooler = new_pooler(cluster)
        self.pooler.create()
        authority = Authority(context)
        self.certificates = {node: authority.issue(f"IP:{node.ip}") for node in (*cluster.nodes, self.pooler)}
        use_tls_in_test(cluster)
        backup.enable(cluster, REPOSITORY)
        for node in cluster.data:
            node.on_volume(f"echo first >{PASSWORD_FILE}; cat >{FILE}", stdin=yaml.safe_dump(DECLARED))
        for node in cluster.nodes:
            self.start(node)
        primary = wait_ready(cluster)
        wait_for("the declared roles", lambda: logs_in(primary, "shop", "first"), 60, 0.5)
        primary.sql(f"create schema {APP} authorization {APP}")
        self.start(self.pooler)
        context.others.append(self.pooler)

        patch(cluster, {"slots": {"cdc": CDC, "idle": {"type": "physical"}}})
        wait_slot(primary, "cdc")
        self.idle_position = wait_slot(primary, "idle")
        context.load(pause=0.02)
        backup.wait_backups(primary, ["full"], 180)
        self.received = consume(primary)

    def start(self, node):
        put_files(node.container, self.certificates[node])
        if node is self.pooler:
            node.configure({**node.default_config(), "rest": {"cacert": FILES["ca"]},
                            "pgbouncer": {"settings": POOLER_TLS}})
            node.start()
            node.wait_ready(60)
            return
        backup.configure(node, REPOSITORY)
        node.start()
        if not node.witness:
            backup.start(node)

    def wait_steady(self):
        """Until the primary could be lost without harm to any feature."""
        wait_ready(self.cluster)
        primary, standby = roles(self.cluster)
        wait_synchronized(standby, "cdc")
        wait_slot(standby, "idle")
        for node in self.cluster.data:
            wait_for(f"the pooler's registration with {node}", lambda n=node: n.metric("pgvigil_poolers"), 60, 0.3)
        self.context.writer.wait_writes()
        return primary, standby

    def replace(self, node, image=IMAGE):
        """Restarts the whole service with this tree's programs, or those of `image`."""
        self.cluster.image = image
        node.stop()
        node.remove(volume=False)
        node.create()
        self.start(node)

    def replace_sidecar(self, node):
        """Installs this tree's programs and restarts only the sidecar. The release's guards keep running."""
        postmaster = node.postmaster()
        install_programs(node, self.release.programs)
        assert node.signal(SIDECAR, signal.SIGKILL) == 1
        wait_for(f"the new sidecar on {node}", lambda: version_of(node) != self.release.name, 60, 0.3)
        self.wait_steady()
        assert node.postmaster() == postmaster, f"PostgreSQL was restarted on {node}"

    def archive_all(self):
        primary = self.cluster.wait_leader()
        (name,) = write_segments(primary, 1)
        wait_for(f"{name} in the archive", lambda: primary.exec("find", "/shared", "-name", f"{name}-*"), 90, 0.5)

    def restored_rows(self, label):
        """The writer's rows after a restore from this backup through all archived WAL."""
        witness = self.cluster.witness
        Program(witness).restore("--latest", f"--backup={label}")
        witness.exec(
            f"{BIN}/postgres", "--single", "-D", "/tmp/restored", "-c", "wal_level=logical",
            "-c", "config_file=/tmp/restored/postgresql.base.conf", "postgres",
            stdin="copy load to '/tmp/restored/rows'\n",
        )
        rows = (line.split("\t") for line in witness.exec("cat", "/tmp/restored/rows").splitlines())
        return {(node, int(lane), int(number)) for node, lane, number in rows}


def check_declarations_apply(cluster, primary):
    """The membership is revoked only if the release's record of it is still understood."""
    assert logs_in(primary, "shop", "first") and groups(primary, "shop") == {"pg_monitor": True}
    assert "citext" in extensions(primary, "shop")
    assert query(primary, "select current_user", "shop", "first", "shop") == [("shop",)]
    write(cluster, PASSWORD_FILE, "second")
    app, shop = DECLARED["roles"]
    write(cluster, FILE, json.dumps({**DECLARED, "roles": [app, {**shop, "in_roles": []}]}))
    wait_for("the changed role", lambda: logs_in(primary, "shop", "second") and not groups(primary, "shop"), 60, 0.5)


def check_slots(installation, primary):
    """A slot is dropped only if the release's record that it was declared is still understood."""
    cluster = installation.cluster
    check_stream(installation.context, primary, installation.received | consume(primary))
    assert slots_of(primary)["idle"] >= installation.idle_position
    patch(cluster, {"slots": {"idle": None}})
    for node in cluster.data:
        wait_for(f"the slot to be dropped on {node}", lambda n=node: "idle" not in slots_of(n), 60, 0.3)


def check_backups(installation, old_labels):
    """The release's backups and the WAL of both versions restore every row, and so does a new backup on top."""
    cluster, acknowledged = installation.cluster, rows_of(installation.context.writer.acks)
    new_label = backup.take(cluster)
    assert new_label.startswith(old_labels[0]), f"{new_label} is not based on {old_labels[0]}"
    installation.archive_all()
    for label in (old_labels[-1], new_label):
        missing = acknowledged - installation.restored_rows(label)
        assert not missing, f"{len(missing)} acknowledged rows are missing after a restore of {label}"


def one_by_one(order, replace=Installation.replace):
    def change(installation, nodes):
        pooler, pooled = installation.pooler, []
        for role in order:
            if role == "pooler":  # this disconnects its clients
                installation.replace(pooler)
            with Clients(pooler, pause=0.02) as clients:
                if role != "pooler":
                    replace(installation, nodes[role])
                installation.wait_steady()
                clients.wait_writes()
            assert not clients.errors, f"pooled clients failed while the {role} was upgraded: {clients.errors[:3]}"
            assert version_of(nodes[role]) != installation.release.name
            pooled.append(clients)
            installation.archive_all()
            installation.received |= consume(installation.cluster.wait_leader())
        return pooled
    return change


def all_at_once(installation, nodes):
    hold_shared_volume(installation.cluster)
    for role in ("pooler", "standby", "primary", "witness"):
        nodes[role].stop()
    installation.cluster.image = IMAGE
    for role in ("witness", "primary", "standby", "pooler"):
        nodes[role].remove(volume=False)
        nodes[role].create()
        installation.start(nodes[role])
    installation.wait_steady()
    assert installation.release.name not in map(version_of, nodes.values())
    return []


def upgrade(context, release, change):
    """`change` replaces the programs, and returns the pooled clients that ran meanwhile."""
    installation = Installation(context, release)
    cluster, pooler = installation.cluster, installation.pooler
    installation.wait_steady()
    cluster.wait_leader().ctl("switchover", "--force")  # the release leaves a second timeline, and a backup on it
    primary, standby = installation.wait_steady()
    backup.take(cluster)
    backup.wait_backups(primary, ["full", "incr"])
    assert_secure(cluster)
    assert {version_of(node) for node in (*cluster.nodes, pooler)} == {release.name}
    before = lasting_state(cluster)

    nodes = {"primary": primary, "standby": standby, "witness": cluster.witness, "pooler": pooler}
    pooled = change(installation, nodes)
    primary = assert_secure(cluster)
    after = lasting_state(cluster)
    assert after == before, f"the upgrade changed {[key for key in before if before[key] != after[key]]}"
    for node in cluster.data:
        assert not node.exec("find", f"{DATA}/pg", "-maxdepth", "1", "-name", "data.old-*")

    with Clients(pooler, pause=0.02) as clients:
        primary.kill()
        cluster.wait_leader(other_than=primary)
        installation.start(primary)
        installation.wait_steady()
        clients.wait_writes()
    primary = context.settle()
    assert not any(each.missing(primary) for each in (*pooled, clients))
    check_slots(installation, primary)
    check_declarations_apply(cluster, primary)
    check_backups(installation, before["backups"])
    assert_secure(cluster)
    return f"{len(context.writer.acks)} rows, and {sum(len(each.acks) for each in (*pooled, clients))} pooled ones"


@case("return-to-1.2.0")
def return_to_previous(context):
    """Under load, the cluster is upgraded, fails over, takes a backup, and returns. Every feature keeps its data."""
    release = released.V1_2_0
    installation = Installation(context, release)
    cluster = installation.cluster
    for image in (IMAGE, cluster.image):
        primary, standby = installation.wait_steady()
        before = lasting_state(cluster)
        for node in (cluster.witness, standby, primary, installation.pooler):
            installation.replace(node, image)
            installation.wait_steady()
            assert (version_of(node) == release.name) == (image != IMAGE)
        assert lasting_state(cluster) == before
        primary = cluster.wait_leader()
        primary.kill()
        cluster.wait_leader(other_than=primary)
        installation.start(primary)
        installation.wait_steady()
        backup.take(cluster)
    primary = context.settle()
    check_slots(installation, primary)
    check_declarations_apply(cluster, primary)
    check_backups(installation, before["backups"])


@case("upgrade-from-1.2.0")
def standby_first(context):
    """Witness, standby, primary and pooler are upgraded under load; every feature keeps its data and fails over."""
    return upgrade(context, released.V1_2_0, one_by_one(("witness", "standby", "primary", "pooler")))


@case("upgrade-from-1.2.0-primary-first")
def primary_first(context):
    """The reverse order: a new pooler serves the release's members, and one is promoted beside a new one."""
    return upgrade(context, released.V1_2_0, one_by_one(("pooler", "primary", "standby", "witness")))


@case("upgrade-from-1.2.0-sidecars-only")
def sidecars_only(context):
    """Only the sidecars restart. They adopt the release's guards, and one of those serves the promoted member."""
    def change(installation, nodes):
        pooled = one_by_one(("witness", "standby", "primary"), Installation.replace_sidecar)(installation, nodes)
        for node in (nodes["standby"], nodes["primary"]):
            wait_alarm(node, "commits-unprotected", f'Run "pgvigilctl restart {node.name}"')
            restart(node)
            installation.wait_steady()
        return pooled
    return upgrade(context, released.V1_2_0, change)


def add_stopped_upgrade(release):
    @case(f"upgrade-from-{release.name}")
    def stopped(context):
        """Everything stops under load, and starts with this release. Every feature keeps its data and fails over."""
        return upgrade(context, release, all_at_once)


for version in released.ALL:
    if version not in (released.V0_1_0, released.V1_2_0):  # the first lacks these features; see upgrade.py
        add_stopped_upgrade(version)
