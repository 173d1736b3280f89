"""Passwords from the user's Secret, and their rotation."""
import base64
import urllib.parse

from kubelab.cluster import wait_for

from . import case

SECRET = "my-passwords"
ROLES = {"superuser-password": "postgres", "replication-password": "replicator", "rewind-password": "rewinder"}
FIRST = {"superuser-password": "first-superuser\n", "replication-password": "first-replication"}
SECOND = {"superuser-password": "it's \"a\":b\\ $$ \u00e4\n", "replication-password": " :\\' ",
          "rewind-password": "\u5bc6", "restapi-password": "r:\u00e4 '\\\n", "app-password": "a/b@c:d%+ ?&\n"}
# One database only, because the writer logs in as the superuser.
HBA = ["host template1 postgres all reject", "host all all all scram-sha-256"]


def put(release, passwords):
    """Not as stringData, whose keys server-side apply never removes."""
    data = {key: base64.b64encode(text.encode()).decode() for key, text in passwords.items()}
    release.apply({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": SECRET}, "data": data})


def logs_in(release, pod, role, password, database="postgres"):
    script = 'PGPASSWORD=$(cat) psql -X -A -t -w -h 127.0.0.1 -U "$0" -d "$1" -c "select 1" || true'
    out = release.kubectl("exec", "-i", pod, "-c", "postgres", "--", "sh", "-c", script, role, database, stdin=password)
    return out.strip() == "1"


def wait_in_force(release, pod, passwords):
    for key, role in ROLES.items():
        wait_for(f"the password of {role}", lambda k=key, r=role: logs_in(release, pod, r, passwords[k]), 45, 1)


def containers(release):
    return sorted(status["containerID"] for pod in release.pods()
                  if pod["metadata"]["labels"]["app.kubernetes.io/component"] in ("data", "witness", "controller")
                  for status in pod["status"]["containerStatuses"] + pod["status"].get("initContainerStatuses", []))


@case("password-rotation", **{"existingSecret": SECRET, "postgresql.hba": HBA})
def password_rotation(context):
    """The user's Secret changes under load, and ours is lost: no restart, and a switchover works afterwards."""
    release, primary = context.up(lambda r: put(r, FIRST))
    assert logs_in(release, primary, "postgres", "first-superuser")
    assert not logs_in(release, primary, "postgres", "first-superuser", "template1")
    assert not release.rest(primary, "/config", anonymous=True)[0]
    before = containers(release)
    began = context.load().now()

    put(release, {**FIRST, "rewind-password": ""})
    assert "rewind-password" in wait_for("an Event", lambda: release.event("SecretInvalid"), 20, 0.5)
    # The writer keeps the superuser's password in its environment, so that one changes at the end.
    put(release, {**SECOND, "superuser-password": FIRST["superuser-password"]})
    wait_in_force(release, primary, {**SECOND, "superuser-password": "first-superuser"})
    wait_for("the application's new URI",
             lambda: urllib.parse.unquote(urllib.parse.urlsplit(release.secret("db-app", "uri")).password)
             == SECOND["app-password"].rstrip("\n"), 20, 0.5)

    release.upgrade(**{"postgresql.parameters.work_mem": "7MB"})
    wait_for("the controller's settings", lambda: release.sql("show work_mem") == ["7MB"], 30, 1)
    standby = wait_for("a synchronous standby", release.sync_standby, 30, 0.5)
    release.in_container(standby, "sidecar", "pgvigilctl", "switchover", "--candidate", standby, "--force")
    words = context.settle(began)

    put(release, {"superuser-password": SECOND["superuser-password"]})
    version = release.get("secret", SECRET)["metadata"]["resourceVersion"]
    wait_for("the controller to read it", lambda: release.secret("db-credentials", "superuser-password")
             == SECOND["superuser-password"].rstrip("\n"), 20, 0.5)
    release.kubectl("delete", "secret", "db-credentials")
    wait_for("a new Secret", lambda: release.secret("db-credentials", "rewind-password"), 20, 0.5)
    now = {key: release.secret("db-credentials", key) for key in ROLES}
    assert now["superuser-password"] == SECOND["superuser-password"].rstrip("\n")
    assert now["rewind-password"] != SECOND["rewind-password"]
    wait_in_force(release, standby, now)
    senders = "select pid from pg_stat_replication where state = 'streaming'"
    former = release.sql(senders)
    release.sql("select pg_terminate_backend(pid) from pg_stat_replication")
    wait_for("the standby streams again", lambda: release.sql(senders) not in ([], former), 30, 1)
    assert containers(release) == before
    assert release.get("secret", SECRET)["metadata"]["resourceVersion"] == version
    release.test()
    return words
