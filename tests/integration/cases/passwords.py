"""Password rotation, and GET /config behind authentication."""
import base64
import json
import os
import signal
import urllib.error
import urllib.request

import psycopg2

from lab.cluster import PASSWORDS, wait_for
from lab.proc import SIDECAR
from scenarios.etcd import freeze_etcd, thaw_etcd, wait_failsafe
from scenarios.members import other_than

from . import case

ROLES = {"postgres": "superuser", "replicator": "replication", "rewinder": "rewind"}
# SASLprep leaves the first non-ASCII password as it is, and changes the second.
AWKWARD = {"postgres": " it's \"a\":b\\ $$ %s ", "replicator": "\u00e4\u5bc6:\\'", "rewinder": "a\u0308\u00a0b",
           "rest": "r:\u00e4 '\\"}


def path_of(node, name):
    return os.path.join(node.cluster.default_config(node)["pgvigil"]["state_dir"], f"{name}.password")


def write_files(node, passwords):
    for name, password in passwords.items():
        node.exec("sh", "-ec", 'cat >"$0.new"; mv "$0.new" "$0"', path_of(node, name), stdin=password + "\n")


def reconfigure(node, edit):
    config = node.cluster.config_of(node)
    edit(node, config)
    reloads = node.logs().count("reload: configuration reloaded")
    node.configure(config)
    node.signal(SIDECAR, signal.SIGHUP)
    wait_for(f"{node} has reloaded", lambda: node.logs().count("reload: configuration reloaded") > reloads, 20, 0.2)


def use_files(node, config):
    config["restapi"]["authentication"] = {"username": "admin", "password_file": path_of(node, "rest")}
    for role, key in ROLES.items() if not node.witness else ():
        config["postgresql"]["authentication"][key] = {"username": role, "password_file": path_of(node, role)}


def up_with_files(context, **options):
    cluster = context.up(**options)
    original = dict(PASSWORDS)
    context.more.append(lambda: PASSWORDS.update(original))
    for node in cluster.nodes:
        write_files(node, {**PASSWORDS, "rest": "demo-rest"})
        reconfigure(node, use_files)
    return cluster


def logs_in(node, role, password):
    try:
        psycopg2.connect(host=node.ip, port=node.pg_port, user=role, password=password, dbname="postgres",
                         connect_timeout=3).close()
    except psycopg2.OperationalError as error:
        if "password authentication failed" not in str(error):
            raise
        return False
    return True


def wait_in_force(node, passwords):
    for role in ROLES.keys() & passwords.keys():
        wait_for(f"the password of {role} on {node}", lambda r=role: logs_in(node, r, passwords[r]), 30, 0.3)
        PASSWORDS[role] = passwords[role]


def config_status(node, password):
    request = urllib.request.Request(f"http://{node.ip}:{node.rest_port}/config")
    request.add_header("Authorization", "Basic " + base64.b64encode(f"admin:{password}".encode()).decode())
    try:
        with urllib.request.urlopen(request, timeout=3) as answer:
            return answer.status
    except urllib.error.HTTPError as error:
        return error.code


def verifiers(node):
    return node.sql("select rolname, rolpassword from pg_authid where rolpassword is not null order by 1")


def reconnect_standby(primary):
    """Ends the WAL sender and waits for its successor, which has to log in."""
    query = "select pid from pg_stat_replication where state = 'streaming'"
    before = wait_for("a standby streams", lambda: primary.sql(query), 30, 0.2)
    primary.sql("select pg_terminate_backend(pid) from pg_stat_replication")
    wait_for("the standby streams again", lambda: primary.sql(query) not in ([], before), 30, 0.2)


def restart_sidecar(node):
    starts = node.logs().count("start: pgvigil-sidecar")
    node.signal(SIDECAR, signal.SIGKILL)
    wait_for("another sidecar", lambda: node.logs().count("start: pgvigil-sidecar") > starts, 20, 0.2)


def crash_diverged(cluster, primary):
    """Kills the primary with WAL that the standby lacks, so that it needs pg_rewind. Returns the new primary."""
    standby = next(node for node in cluster.data if node is not primary)
    standby.cut_wal(primary)
    primary.sql("create table diverged as select 1", options="-c synchronous_commit=local")
    os.kill(primary.postmaster(), signal.SIGKILL)
    new = cluster.wait_leader(30, other_than=primary)
    standby.heal()
    return new


def members_are_not_superusers(node, config):
    if not node.witness:
        config["postgresql"]["pg_hba"][:0] = [f"host all postgres {other.ip}/32 reject" for other in node.cluster.data
                                              if other.ip != "127.0.0.1"]
        config["postgresql"]["parameters"]["log_statement"] = "ddl"


@case("password-rotation")
def password_rotation(context):
    """All passwords change under load without a restart; then failover, rewind and clone with no remote superuser."""
    cluster = up_with_files(context, edit=members_are_not_superusers)
    writer = context.load()
    old = cluster.leader()
    standby = other_than(cluster, old)
    processes = [(node.postmaster(), node.pids(SIDECAR)) for node in cluster.data]
    assert [config_status(old, "demo-rest"), config_status(old, "wrong")] == [200, 401]
    assert old.rest("/config", auth=False)[0] == 401

    # The standby is first: it must go on with the previous passwords.
    write_files(standby, AWKWARD)
    wait_for("the standby has the new REST password", lambda: config_status(standby, AWKWARD["rest"]) == 200, 20, 0.2)
    assert config_status(standby, "demo-rest") == 200
    reconnect_standby(old)
    for node in (old, cluster.witness):
        write_files(node, AWKWARD)
    wait_in_force(old, AWKWARD)
    assert not logs_in(old, "replicator", "demo-replication")
    reconnect_standby(old)
    assert processes == [(node.postmaster(), node.pids(SIDECAR)) for node in cluster.data]
    assert not [node for _, node in writer.failures if node == old.name]

    cluster.wait_sync(standby=standby)
    before = verifiers(old)
    new = crash_diverged(cluster, old)
    cluster.wait_sync(standby=old)
    assert "pg_rewind: Done!" in old.logs()
    old.ctl("reinit", "demo", old.name, "--force", "--wait")
    cluster.wait_sync(standby=old)
    assert "ttl" in old.ctl("-d", f"http://{new.ip}:{new.rest_port}", "show-config")
    assert old.rest("/pgvigil/overview")[0] == 200
    context.settle()
    assert verifiers(new) == before, "an unchanged password was set again"
    for node in cluster.nodes:
        log = node.logs()
        assert not [secret for secret in (*AWKWARD.values(), "SCRAM-SHA-256$") if secret in log], node


@case("password-rotation-failover")
def password_rotation_failover(context):
    """A member with the old files is promoted and its sidecar restarts: it does not put the old password back."""
    cluster = up_with_files(context, ttl=5, dcs={"failsafe_mode": True})
    writer = context.load()
    old = cluster.leader()
    stale = other_than(cluster, old)
    fresh = {"replicator": "second-replication", "rewinder": "second-rewind", "rest": "second-rest"}
    write_files(old, fresh)
    wait_in_force(stale, fresh)

    # The stale member refuses the new REST password, so failsafe mode needs the previous one.
    wait_failsafe(cluster)
    postmaster = old.postmaster()
    began = freeze_etcd(cluster)
    try:
        writer.wait_writes(30, after=began + 2 * cluster.ttl)
    finally:
        thaw_etcd(cluster)
    # etcd shows the old keys for a moment, before it expires their leases.
    wait_for("a renewed lease", lambda: "failsafe: no longer active" in old.logs(), 30, 0.2)
    assert old.postmaster() == postmaster
    assert cluster.wait_healthy() is old

    before = verifiers(old)
    wait_for("the members' new keys", lambda: {(old.name, "leader"), (stale.name, "sync_standby")} <= {
        (member["name"], member["role"]) for member in stale.rest("/cluster")[1]["members"]}, 30, 0.2)
    status, answer = stale.rest("/switchover", "POST", {"leader": old.name, "candidate": stale.name}, timeout=60)
    assert status == 200, answer
    waiting = "the password of role replicator was changed elsewhere"
    wait_for("the new primary notices", lambda: waiting in stale.logs(), 20, 0.2)
    restart_sidecar(stale)
    wait_for("its next sidecar notices", lambda: stale.logs().count(waiting) > 1, 20, 0.2)
    cluster.wait_sync(standby=old)
    assert verifiers(stale) == before

    # A standby that has the next password first is down while the primary sets it.
    third = {"replicator": "third-replication", "rewinder": "third-rewind"}
    write_files(old, third)
    old.stop()
    write_files(stale, {**fresh, **third})
    wait_in_force(stale, third)
    old.start()
    cluster.wait_sync(standby=old)
    context.settle()


def local_superuser_needs_no_password(node, config):
    if not node.witness:
        config["postgresql"]["pg_hba"][:0] = ["local all postgres trust"]
        config["postgresql"]["use_unix_socket"] = True


@case("password-by-hand")
def password_by_hand(context):
    """A superuser password from before an upgrade stays until its file changes; a blocked change raises an alarm."""
    cluster = up_with_files(context, edit=local_superuser_needs_no_password)
    primary = cluster.leader()
    primary.sql("alter role postgres password 'by-hand'")
    PASSWORDS["postgres"] = "by-hand"
    primary.exec("rm", os.path.join(os.path.dirname(path_of(primary, "postgres")), "passwords.json"))
    restart_sidecar(primary)
    wait_for("the sidecar notices", lambda: "it is kept until that file changes" in primary.logs(), 30, 0.5)
    assert logs_in(primary, "postgres", "by-hand")

    blocker = psycopg2.connect(host=primary.ip, port=primary.pg_port, user="postgres", password="by-hand")
    try:
        blocker.cursor().execute("lock table pg_authid in share mode")
        write_files(primary, {"postgres": "from-file"})
        wait_for("the alarm", lambda: "password-failed" in primary.alarms(), 45, 0.5)
    finally:
        blocker.close()
    wait_in_force(primary, {"postgres": "from-file"})
    wait_for("the alarm is cleared", lambda: "password-failed" not in primary.alarms(), 20, 0.5)
    context.load()
    context.settle()


@case("password-in-yaml")
def password_in_yaml(context):
    """A changed password in the YAML file is set, also in strict mode without a standby; one set by hand stays."""
    cluster = context.up(dcs={"synchronous_mode_strict": True})
    context.load()
    primary = cluster.leader()
    standby = other_than(cluster, primary)
    primary.sql("alter role rewinder password 'by-hand'")

    def edit(_, config):
        config["postgresql"]["authentication"]["replication"]["password"] = "from-yaml"
        config["postgresql"]["authentication"]["rewind"]["password"] = "from-yaml"
        config["restapi"]["authenticate_config"] = True
    reconfigure(standby, edit)
    standby.stop()
    reconfigure(primary, edit)
    wait_for("the new password", lambda: logs_in(primary, "replicator", "from-yaml"), 20, 0.3)
    assert logs_in(primary, "rewinder", "by-hand")
    standby.start()
    context.writer.wait_writes(60)

    # A file that cannot be used changes nothing.
    config = cluster.config_of(primary)
    edit(primary, config)
    config["postgresql"]["authentication"]["replication"]["password_file"] = path_of(primary, "empty")
    write_files(primary, {"empty": ""})
    primary.configure(config)
    primary.signal(SIDECAR, signal.SIGHUP)
    wait_for("the reload is refused", lambda: "replication.password_file" in primary.logs(), 20, 0.2)
    reconnect_standby(primary)

    patch = {"postgresql": {"parameters": {"max_connections": 73}}}
    assert primary.rest("/config", "PATCH", patch)[0] == 200
    reason = wait_for("a pending restart", lambda: primary.rest("/patroni")[1]["pending_restart_reason"], 20, 0.2)
    assert "max_connections" in reason
    assert "73" not in json.dumps(reason)
    context.settle()
