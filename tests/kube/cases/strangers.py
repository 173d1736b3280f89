"""An installation as the getting-started page makes it is closed to a neighbor, and to one who reads the network."""
import base64
import hmac
import json
import re
import secrets
import tempfile

from kubelab import traffic
from kubelab.checkout import ROOT
from kubelab.client import Client
from kubelab.cluster import wait_for
from kubelab.findings import findings
from kubelab.manual import Shell, commands
from kubelab.plugin import output
from kubelab.poolers import PooledWriter, harmless_node, switch_over, wait_poolers
from kubelab.release import CHART, decoded
from kubelab.tls import wait_rollout

from . import case

ROW = f"row-{secrets.token_hex(12)}"
SETTING = f"setting-{secrets.token_hex(12)}"


class Neighbor(Client):
    """A pod in the release's namespace that mounts no Secret."""

    def __init__(self, release):
        super().__init__(release, harmless_node(release), {"idle": ["routes.py"]}, password=False)

    def _container(self, name, argv):
        container = super()._container(name, argv)
        return {**container, "volumeMounts": [mount for mount in container["volumeMounts"] if mount["name"] != "tls"]}


def install(context):
    release = context.release
    context.tear_down()
    release.make_namespace()
    release.values = {}
    command, = (command for command, _ in commands() if command.startswith("helm install"))
    with tempfile.TemporaryDirectory() as folder:
        notes = Shell(release, folder).run(command)
    assert "WARNING" not in notes, notes
    release.wait_healthy(180)
    output(release, "edit-config", "--force", "-p", f"shop.key={SETTING}")
    release.sql(f"create table notes as select '{ROW}' as note", database="app")
    return release


def secrets_of(release):
    """By name."""
    found = {"row": ROW, "setting": SETTING}
    for secret in release.get("secrets")["items"]:
        for key in secret["data"]:
            name = f"{secret['metadata']['name']}/{key}"
            if key.endswith("password"):
                found[name] = decoded(secret, key)
            elif key.endswith(".key"):
                found[name] = decoded(secret, key).splitlines()[2]
    if password := found.get("db-pooler/password"):
        found["pooler's token"] = hmac.digest(password.encode(), b"pgvigil pooler registration", "sha256").hex()
    return found


def routes():
    """Those of the manual, and of the source."""
    paths = set(re.findall(r"`(?:GET|POST|PUT|PATCH|DELETE) (/[^`]*)`", (ROOT / "docs/reference/rest.md").read_text()))
    names = {}
    header = (ROOT / "include/cluster/rest.h").read_text()
    for name, base, rest in re.findall(r'#define (REST_\w+) (REST_\w+)? ?"(/[^"]*)"', header):
        names[name] = names.get(base, "") + rest
    paths |= {*names.values(), "/pgvigil/pooler?name=stranger"}
    return sorted(path.replace("NAME", "db-1") for path in paths)


def state(release):
    data = [pod["metadata"]["name"] for pod in release.pods("data")]
    return {"primary": release.primary(), "settings": output(release, "show-config"), "pods": release.uids(),
            "servers": [release.sql("select pg_postmaster_start_time()", pod) for pod in data],
            "operations": release.rest(data[0], "/pgvigil/operations"),
            "members": sorted(member["name"] for member in release.cluster_view()["members"])}


def try_everything(release, neighbor):
    primary, standby = release.wait_healthy(), release.sync_standby()
    addresses = {pod["metadata"]["name"]: pod["status"]["podIP"] for pod in release.pods()
                 if pod["status"]["phase"] == "Running" and "deletionTimestamp" not in pod["metadata"]}
    bodies = [{"leader": primary, "candidate": standby, "force": True, "type": "full", "latest": True, "pause": True,
               "name": "stranger", "conn_url": "postgres://stranger", "api_url": "http://stranger"}]
    before = state(release)
    plan = json.dumps({"addresses": addresses, "routes": routes(), "bodies": bodies})
    result = json.loads(neighbor.exec("python3", "/script/stranger.py", stdin=plan, timeout=600))
    assert set(result["ports"][primary]) >= {2379, 2380, 5432, 8008}, result["ports"]
    replies = result["replies"]
    assert [primary, 8008, "http", "GET", "/primary", 200] in (reply[:6] for reply in replies)
    for scheme in ("http", "https"):
        assert [primary, 8008, scheme, "PATCH", "/config"] in (reply[:5] for reply in replies)
    assert not result["logins"], result["logins"]
    accepted = [reply[:6] for reply in replies if reply[5] < 400 and (reply[3] != "GET" or reply[1] in (2379, 2380))]
    assert not accepted, accepted
    leaks = [(name, reply[:6]) for name, secret in secrets_of(release).items() for reply in replies
             if any(spelling in reply[6] for spelling in traffic.spellings(secret))]
    assert not leaks, leaks
    assert state(release) == before
    return f"{len(replies)} replies from {sum(map(len, result['ports'].values()))} ports"


def leak_on_purpose(release, neighbor):
    """The control: the search finds a row of a plaintext session, and the password of a plain HTTP request."""
    hidden = secrets_of(release)
    address = release.pod(release.primary())["status"]["podIP"]
    login = base64.b64encode(f"pgvigil:{hidden['db-credentials/restapi-password']}".encode()).decode()
    request = f"GET /patroni HTTP/1.0\r\nAuthorization: Basic {login}\r\n\r\n".encode()
    send = f"import socket; s = socket.create_connection(('{address}', 8008)); s.sendall({request!r}); s.recv(1)"
    read = (f"PGPASSWORD={hidden['db-credentials/superuser-password']} psql -XAt"
            f" 'host={address} user=postgres dbname=app sslmode=disable' -c 'table notes'")
    output(release, "edit-config", "--force", "-s", "require_client_tls=false")
    with traffic.captured():
        neighbor.exec("python3", "-", stdin=send)
        wait_for("a plaintext session", lambda: neighbor.exec("sh", stdin=read) == ROW, 30, 1)
    assert traffic.found(hidden) == {"row", "db-credentials/restapi-password"}


@case("strangers", own=True)
def strangers(context):
    """A neighbor can change nothing and read no secret. The traffic of a switchover has no password and no row."""
    release = install(context)
    neighbor = Neighbor(release).start()
    wait_for("doctor to find nothing", lambda: not findings(release), 120, 2)
    words = try_everything(release, neighbor)

    release.sql(f"create table load(lane int, number bigint, note text default '{ROW}', primary key (lane, number));"
                " grant all on load to app")
    context.begin_watch()
    with traffic.captured():
        release.helm("upgrade", release.name, CHART, "--reuse-values", "--wait", "--timeout=400s",
                     "--set=pooler.enabled=true,pooler.mode=transaction", timeout=430)
        wait_rollout(release)
        wait_poolers(release)
        context.writer = PooledWriter(release).start()
        began = context.writer.now()
        switch_over(release)
        wait_for("doctor to find nothing", lambda: not findings(release), 120, 2)
        output(release, "backup")
        words += "; " + context.settle(began, moves=2)
    assert not traffic.found({**secrets_of(release), "statement": "insert into load values"})

    words += "; with the pooler, " + try_everything(release, neighbor)
    leak_on_purpose(release, neighbor)
    context.tear_down()
    return words
