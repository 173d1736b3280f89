"""A file that leaves etcd or the superuser open without saying so creates no cluster, and stops none that exists."""
import json

from lab.cluster import PG, wait_for
from scenarios.members import roles, wait_alarm, wait_no_alarms

from . import case


def without_mode(_, config):
    del config["pgvigil"]["tls"]


def configure(cluster, edit, nodes=None):
    cluster.edit = edit
    for node in nodes or cluster.nodes:
        node.configure(cluster.config_of(node))


def check_config(node):
    return node.exec("pgvigil-sidecar", *["--witness"] * node.witness, "--check-config", node.config_path)


def trusted(node):
    """The messages of doctor's findings about the node's trust lines."""
    report = json.loads(node.exec("sh", "-c", "pgvigilctl doctor -f json; true"))
    check, = (check for check in report["checks"] if check["id"] == "installation")
    if check["status"] not in ("ok", "warning"):
        raise ValueError(check)
    return [finding["message"] for finding in check["findings"]
            if (finding["member"], finding["code"]) == (node.name, "superuser-trusted")]


@case("no-tls-mode")
def no_tls_mode(context):
    """Without a mode no cluster forms. One that exists raises plaintext, takes emptied members and is rebuilt."""
    cluster = context.make(ttl=5, edit=without_mode)
    cluster.start()
    first = cluster.nodes[0]
    wait_for("the refusal", lambda: "pgvigilctl init" in first.logs(), 30, 0.3)
    assert "pgvigil.tls.mode" in check_config(first)
    assert not any(node.pids(r"^\S*etcd ") for node in cluster.nodes)

    configure(cluster, lambda _, config: config["pgvigil"].update(tls={"mode": False}), [first])  # YAML's bare off
    first.stop()
    first.start()
    cluster.wait_healthy()
    writer = context.load()
    wait_no_alarms(first)
    assert "pgvigil.tls.mode" not in check_config(first)
    wait_alarm(cluster.nodes[1], "plaintext")
    assert "plaintext" in first.ctl("doctor", ok=False)

    cluster.edit = without_mode
    for node in (cluster.witness, first):
        node.stop()
        node.recreate(empty=True)
        cluster.wait_healthy()
    wait_alarm(first, "plaintext")
    cluster.wait_sync(standby=first)
    writer.wait_writes()

    primary, standby = roles(cluster)
    for node in (standby, primary, cluster.witness):
        node.stop()
    for node in cluster.nodes:
        node.wipe("etcd")
    cluster.start()
    wait_for("the advice", lambda: "no member has etcd data" in first.logs(), 60, 0.5)
    primary.ctl("recover-quorum", "--force", "--member", primary.name)
    cluster.wait_three_voters()
    wait_for("the accepted member", lambda: primary.ctl("accept", "--force", primary.name), 30, 0.5)
    cluster.wait_healthy()

    configure(cluster, None)
    for node in cluster.data:
        assert node.rest("/reload", "POST", {})[0] == 202
    wait_for("no alarm", lambda: not any({"plaintext", "restart-pending"} & set(n.alarms()) for n in cluster.data), 30)
    context.settle()


@case("initdb-without-password")
def initdb_without_password(context):
    """initdb is refused until the file chooses the authentication. doctor reports the trust that was chosen."""
    def no_password(node, config, **bootstrap):
        if not node.witness:
            del config["postgresql"]["authentication"]["superuser"]["password"], config["postgresql"]["pg_hba"]
            config["bootstrap"].update(pg_hba=["host all all all trust", "host replication all all md5"], **bootstrap)

    cluster = context.make(ttl=5, edit=no_password)
    cluster.start()
    wait_for("the refusal", lambda: "initdb is refused" in str([node.alarms() for node in cluster.data]), 60, 0.3)
    for node in cluster.data:
        assert "initdb is refused" in check_config(node)
        assert not node.exec("find", "/var/lib/pgvigil/pg", "-name", "PG_VERSION")

    configure(cluster, lambda node, config: no_password(node, config, initdb=[{"auth": "trust"}]))
    for node in cluster.data:
        node.stop()
        node.start()
    cluster.wait_healthy()
    primary, standby = roles(cluster)
    context.load()
    assert wait_for("the findings", lambda: trusted(primary), 30) and trusted(standby)

    configure(cluster, no_password)
    standby.stop()
    standby.recreate(empty=True)
    wait_for("a clone", lambda: standby.rest("/replica")[0] == 200, 90, 0.3)
    context.settle()


# Lines before the harness's own, and the role that they trust.
RULES = (
    ([], None),
    (["host all app 10.9.0.0/16 trust", "host replication replicator 10.9.0.0/16 trust"], None),
    (["host all +others 10.9.0.0/16 trust", "host all /^app 10.9.0.0/16 trust"], None),
    (["host all postgres,boss 10.0.0.0/8 md5", "host app all 10.9.0.0/16 trust"], None),
    (["host all postgres,boss all md5", "hostnossl all all fd00::/8 trust"], None),
    (["local app all trust"], "boss"),
    (["host all app,postgres 10.9.0.0/16 trust"], "postgres"),
    (["host all +admins 10.9.0.0/16 trust"], "boss"),
    (["host all /^bo 10.9.0.0/16 trust"], "boss"),
    (["host all postgres all md5", "host all all 10.9.0.0/16 trust"], "boss"),
    (["host all postgres 10.9.0.0/24 md5", "host all postgres 10.9.0.0/16 trust"], "postgres"),
    (["host all postgres fd00::/8 md5", "host all postgres 10.9.0.0/16 trust"], "postgres"),
    (["host all postgres all md5", "host replication postgres 10.9.0.0/16 trust"], "postgres"),
)


@case("doctor-trust")
def doctor_trust(context):
    """A trust line is reported exactly if a superuser can reach it."""
    cluster = context.up()
    primary, _ = roles(cluster)
    context.load(pause=0.2)
    primary.sql("create role others; create role admins; create role team in role admins;"
                " create role boss superuser login in role team; create role app login in role others")
    for number, (lines, role) in enumerate(RULES):
        if int(PG) < 16 and "/^" in str(lines):
            continue
        config = cluster.config_of(primary)
        config["postgresql"]["pg_hba"] = [*lines, *config["postgresql"]["pg_hba"], f"local mark{number} all reject"]
        primary.configure(config)
        assert primary.rest("/reload", "POST", {})[0] == 202
        wait_for("the rules", lambda n=number: primary.sql("select from pg_hba_file_rules where database[1] = %s",
                                                           f"mark{n}"), 30)
        found, = wait_for("a report", lambda: [trusted(primary)], 30)
        assert [message.split()[-1] for message in found] == [role] * bool(role), (lines, found)
    context.settle()


@case("bootstrap-with-refused-key")
def refused_key(context):
    """No cluster is created while a mistyped rule would be left out. After the correction, it has the rule."""
    def rule(value):
        def edit(node, config):
            if not node.witness:
                config["bootstrap"]["dcs"]["synchronous_cross_site"] = value
                config["site"] = node.name
        return edit

    cluster = context.make(ttl=5, edit=rule("prefer-remote"))
    cluster.start()
    wait_for("the refusal", lambda: "no cluster is created" in str([node.alarms() for node in cluster.data]), 60, 0.3)
    assert cluster.key("config") is None
    configure(cluster, rule("prefer_remote"))
    for node in cluster.data:
        node.rest("/reload", "POST")
    assert cluster.wait_healthy().rest("/config")[1]["synchronous_cross_site"] == "prefer_remote"
    context.load()
    context.settle()
