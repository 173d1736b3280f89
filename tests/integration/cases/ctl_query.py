"""pgvigilctl topology, dsn, query and list -w."""
import json
import os
import signal

from lab.cluster import PASSWORDS, wait_for

from . import case


def check_query(node, primary, standby):
    sql = "SELECT 1 AS n, NULL AS nothing, pg_is_in_recovery() AS standby, 'é' AS text"
    assert node.ctl("query", "-c", sql) == "n\tnothing\tstandby\ttext\n1\tNone\tFalse\té"
    said = node.ctl("query", "demo", "-r", "replica", "--delimiter", ";", "-f", "-", answers=sql)
    assert said.endswith("\n1;None;True;é")
    assert json.loads(node.ctl("query", "-m", standby.name, "--format", "json", "--command", sql)) == [
        {"n": 1, "nothing": None, "standby": True, "text": "é"}]
    assert "| 1 | None    | False   | é    |" in node.ctl("query", "--format", "pretty", "-c", sql)
    wide = "SELECT " + ", ".join(f"repeat('x', 50000) AS c{i}" for i in range(100))
    assert [len(v) for v in json.loads(node.ctl("query", "--format", "json", "-c", wide))[0].values()] == [50000] * 100

    who = ("-U", "rewinder", "-d", "template1", "-c", "SELECT current_user, current_database()")
    assert node.ctl("query", "--password", *who, answers=PASSWORDS["rewinder"] + "\n").endswith("rewinder\ttemplate1")
    assert "no password supplied" in node.ctl("query", *who, ok=False)
    assert "ERROR, SQLSTATE: 42601" in node.ctl("query", "-c", "SELEKT", ok=False)
    assert "No connection to member n9 is available" in node.ctl("query", "-m", "n9", "-c", sql, ok=False)
    assert "mutually exclusive" in node.ctl("query", "-m", "n1", "-r", "any", "-c", sql, ok=False)
    assert "either --command or --file" in node.ctl("query", ok=False)
    assert "rolled back" in node.ctl("query", "-c", "BEGIN; CREATE TABLE kept ()", ok=False)
    assert node.ctl("query", "-r", "primary", "-c", "CREATE TABLE kept ()") == ""
    assert primary.sql("SELECT count(*) FROM kept") == [(0,)]


def check_remove_is_refused(node, primary):
    for answers, said in (("other\n", "do not match"), ("demo\nyes\n", "did not exactly type"), ("demo\n", "Aborted"),
                          ("demo\nYes I am aware\nw\n", "did not specify the current leader"),
                          (f"demo\nYes I am aware\n{primary.name}\n", "still running")):
        assert said in node.ctl("remove", "demo", answers=answers, ok=False)
    assert "still running" in node.ctl("remove", "demo", "--force", ok=False)
    assert node.cluster.key("leader") == primary.name


@case("ctl-query-and-watch")
def query_and_watch(context):
    """topology, dsn and query; -w writes to a file at once and follows a failover; remove spares a running cluster."""
    cluster = context.up(ttl=5)
    context.load()
    old = cluster.leader()
    new = next(n for n in cluster.data if n is not old)
    assert [line.split("|")[1].strip() for line in old.ctl("topology").splitlines() if line.startswith("| ")] == [
        "Member", old.name, f"+ {new.name}"]
    assert old.ctl("dsn", "demo") == f"host={old.ip} port=5432"
    assert old.ctl("dsn", "-r", "replica") == old.ctl("dsn", "-m", new.name) == f"host={new.ip} port=5432"
    assert "Can not find a suitable member" in old.ctl("dsn", "-m", "w", ok=False)
    assert "no cluster n1" in old.ctl("list", "n1", ok=False)
    check_query(new, old, new)
    check_remove_is_refused(new, old)

    ctl = f"pgvigilctl -c {new.config_path}"
    new.exec("sh", "-c", f"{ctl} list -f tsv -W >/tmp/list 2>&1 & "
                         f"{ctl} query -w 0.5 -c 'SELECT inet_server_addr()' >/tmp/query 2>&1 &")

    def watched(leader):
        return f"{leader.ip}\tLeader" in new.exec("cat", "/tmp/list") and \
            leader.ip in new.exec("cat", "/tmp/query").splitlines()
    wait_for("the first rounds", lambda: watched(old), 10, 0.3)
    os.kill(old.postmaster(), signal.SIGKILL)
    wait_for("rounds that show the new leader", lambda: watched(new), 30, 0.3)
    assert "\033" not in new.exec("cat", "/tmp/list")
    cluster.wait_sync(60, standby=old)
    assert context.settle() is new
