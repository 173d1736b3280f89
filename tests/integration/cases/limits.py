"""Large clusters work, and beyond a limit pgvigil refuses or raises an alarm (docs/reference/limits.md)."""
import hmac
import json
import os
import signal
import urllib.error
import urllib.request

from lab import pooler
from lab.cluster import wait_for
from scenarios.members import roles
from scenarios.roles import FILE, alarm, extensions, groups, logs_in, use_file, write
from scenarios.slots import patch, slots_of

from . import case

PREFIX = "/service/demo/"


def put_keys(cluster, names, value):
    for at in range(0, len(names), 100):  # etcd allows 128 operations in a transaction
        puts = "".join(f"put {PREFIX}{name} {json.dumps(value)}\n" for name in names[at:at + 100])
        cluster.witness.exec("etcdctl", f"--endpoints=http://{cluster.witness.ip}:{cluster.witness.etcd_port}",
                             "txn", stdin=f"\n{puts}\n\n")


def wait_limit_alarm(node, word):
    wait_for(f"limit-exceeded for {word}", lambda: word in node.alarms().get("limit-exceeded", ""), 30, 0.3)


def wait_no_limit_alarm(node):
    wait_for("no limit-exceeded", lambda: "limit-exceeded" not in node.alarms(), 60, 0.3)


@case("limits-roles")
def many_roles(context):
    """1,000 declared roles and memberships are created, and revoked by the next primary."""
    names = [f"tenant_with_a_rather_long_name_{number:04}" for number in range(1000)]
    tenants = [{"name": name} for name in names[:-1]] + [{"name": names[-1], "password": "last"}]
    cluster = context.up(edit=use_file)
    old, new = roles(cluster)
    context.load(pause=0.1)
    write(cluster, FILE, json.dumps({"roles": [*tenants, {"name": "everyone", "in_roles": names}]}))
    wait_for("all memberships", lambda: set(groups(new, "everyone")) == set(names), 300, 1)
    assert logs_in(old, names[-1], "last")

    os.kill(old.postmaster(), signal.SIGKILL)
    assert cluster.wait_leader(60, other_than=old) is new
    write(cluster, FILE, json.dumps({"roles": [{"name": "everyone", "in_roles": names * 5}]}))
    wait_for("the alarm for too long a list", lambda: "4096" in alarm(new), 300, 1)
    assert len(groups(new, "everyone")) == 1000
    write(cluster, FILE, json.dumps({"roles": [{"name": "everyone", "in_roles": names[:1]}]}))
    wait_for("the revocation", lambda: list(groups(new, "everyone")) == names[:1] and not alarm(new), 120, 1)
    context.settle()


@case("limits-databases", soak=True)
def many_databases(context):
    """1,000 declared databases are created and survive a failover. It needs 20 GB of disk space."""
    names = [f"tenant_{number:04}" for number in range(1000)]
    cluster = context.up(edit=use_file)
    old, new = roles(cluster)
    context.load(pause=0.1)
    databases = [{"name": name, "extensions": ["citext"] if name.endswith("9") else []} for name in names]
    write(cluster, FILE, json.dumps({"databases": databases}))
    wait_for("the last extension", lambda: "citext" in extensions(new, names[-1]), 1800, 2)
    wait_for("the end of the pass", lambda: not alarm(old), 60, 0.5)
    cluster.wait_sync(60, standby=new)
    old.kill()
    assert cluster.wait_leader(120, other_than=old) is new
    assert new.sql("select count(*) from pg_database where datname = any(%s)", names) == [(1000,)]
    context.settle(sync=False)


@case("limits-members")
def too_many_members(context):
    """Surplus members raise an alarm, and displace neither the leader nor the synchronous standby."""
    cluster = context.up(ttl=5, dcs={"member_slots_ttl": 0, "postgresql": {"parameters": {
        "max_connections": 60, "max_replication_slots": 30}}})
    old, new = roles(cluster)
    context.load(pause=0.05)
    stopped = json.dumps({"state": "stopped", "role": "replica", "tags": {"nofailover": True, "nostream": True}})
    put_keys(cluster, [f"members/a{number:02}" for number in range(20)], stopped)
    for node in cluster.data:
        wait_limit_alarm(node, "22 members")
    assert cluster.sync_standbys() == [new.name] and new.name in slots_of(old)
    old.kill()
    assert cluster.wait_leader(60, other_than=old) is new
    cluster.etcd("del", "--prefix", f"{PREFIX}members/a")
    wait_no_limit_alarm(new)
    old.start()
    context.settle()


@case("limits-keys")
def too_many_keys(context):
    """Unrelated keys under the cluster's prefix raise an alarm well before they stop a failover."""
    cluster = context.up(ttl=5)
    old, new = roles(cluster)
    context.load(pause=0.05)
    put_keys(cluster, [f"a/{number}" for number in range(3100)], "x")
    wait_limit_alarm(old, "keys")
    os.kill(old.postmaster(), signal.SIGKILL)
    assert cluster.wait_leader(60, other_than=old) is new
    put_keys(cluster, [f"b/{number}" for number in range(1100)], "x")
    wait_limit_alarm(new, "4096 keys")
    cluster.etcd("del", f"{PREFIX}a", f"{PREFIX}c")
    for node in cluster.data:
        wait_no_limit_alarm(node)
    context.settle()


@case("limits-poolers")
def too_many_poolers(context):
    """A pooler that finds the roster full raises an alarm."""
    cluster = context.up(edit=pooler.accept_poolers)
    primary = cluster.leader()
    context.load(pause=0.05)
    token = hmac.new(pooler.PASSWORD.encode(), b"pgvigil pooler registration", "sha256").hexdigest()

    def is_refused(number):
        url = f"http://{primary.ip}:{primary.rest_port}/pgvigil/pooler?name=p{number}"
        try:
            urllib.request.urlopen(urllib.request.Request(url, headers={"Authorization": f"Bearer {token}"}),
                                   timeout=5).close()
        except urllib.error.HTTPError as error:
            return error.code == 503
        return False
    wait_for("a refusal", lambda: any(is_refused(number) for number in range(33)), 30)
    wait_limit_alarm(primary, "pooler")
    wait_no_limit_alarm(primary)
    context.settle()


@case("limits-options")
def too_many_options(context):
    """pg_basebackup is not run with part of its options."""
    cluster = context.up()
    _, standby = roles(cluster)
    context.load(pause=0.05)
    config = cluster.config_of(standby)
    mappings = [{"tablespace-mapping": f"/old/{number}=/new/{number}"} for number in range(70)]
    standby.stop()
    standby.wipe("pg/data")
    standby.configure({**config, "postgresql": {**config["postgresql"], "basebackup": mappings}})
    standby.start()
    wait_for("the alarm", lambda: "64 words" in standby.alarms().get("operation-failed", ""), 60, 0.3)
    standby.stop()
    standby.configure(config)
    standby.start()
    context.settle()


@case("limits-config")
def too_large_config(context):
    """Too many slots are refused, and so is a change that makes /config larger than a member can keep."""
    cluster = context.up()
    primary = cluster.leader()
    context.load(pause=0.05)

    def status_of(body):
        return primary.rest("/config", "PATCH", body, timeout=30)[0]
    assert status_of({"slots": {f"s{number}": {} for number in range(4097)}}) == 400
    assert status_of({"first": "x" * 600_000}) == 200
    assert status_of({"second": "x" * 600_000}) == 400
    assert status_of({"first": None}) == 200

    # As another tool would write them. These apply only to a standby cluster, so none is created.
    slots = {f"s{number}": {"cluster_type": "standby"} for number in range(4100)}
    cluster.witness.exec("etcdctl", f"--endpoints=http://{cluster.witness.ip}:{cluster.witness.etcd_port}", "put",
                         f"{PREFIX}config", stdin=json.dumps({**json.loads(cluster.key("config")), "slots": slots}))
    wait_for("the alarm", lambda: "4096" in primary.alarms().get("slot-failing", ""), 30, 0.3)
    context.settle()


@case("limits-pending-restart")
def many_pending(context):
    """Every parameter that waits for a restart is reported."""
    cluster = context.up()
    primary = cluster.leader()
    context.load(pause=0.05)
    changed = dict(primary.sql(
        "select name, (setting::int + 1)::text from pg_settings where context = 'postmaster' and vartype = 'integer'"
        " and source in ('default', 'command line')"
        " and name !~ 'port|permissions|_buffers|huge_page|_timeout|threshold'"))
    assert len(changed) > 16, changed
    patch(cluster, {"postgresql": {"parameters": changed}})
    wait_for("all of them", lambda: set(primary.rest("/patroni")[1]["pending_restart_reason"]) >= set(changed), 30, 0.5)
    context.settle()
