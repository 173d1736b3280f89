"""The addresses in the login Secrets, as the manual's commands export and reset them."""
import json
import re
import tempfile

from kubelab.checkout import ROOT
from kubelab.cluster import wait_for
from kubelab.credentials import user_of
from kubelab.manual import Shell
from kubelab.rollouts import wait_event

from . import case

LOGINS = ("db-app", "db-role-shop")
ROLES = [{"name": "shop", "login": True}]


def wait_uris(release, key, part):
    def found():
        return all(key in release.get("secret", name)["data"] and part in release.secret(name, key) for name in LOGINS)
    wait_for(f"{part} in {key}", found, 120, 1)
    for name, user in zip(LOGINS, ("app", "shop"), strict=True):
        wait_for(f"a login with {key}", lambda n=name, u=user: user_of(release, release.secret(n, key)) == u, 120, 1)


def address(release):
    return release.get("service/db-primary")["spec"]["clusterIP"]


def manual_command(beginning):
    blocks = re.findall(r"```sh\n(.*?)```", (ROOT / "docs/configure/passwords.md").read_text(), re.DOTALL)
    return next(block for block in blocks if block.startswith(beginning))


@case("libpq-uri", own=True, roles=ROLES, singleInstance=True)
def libpq_uri(context):
    """It follows the settings and a reinstallation. An export has no address, and a reset writes the keys again."""
    release, _ = context.up()
    context.installed = None
    wait_uris(release, "libpq-uri", f"=5500&keepalives_idle=2&keepalives_interval=1&channel_binding=require"
                                    f"&hostaddr={address(release)}")
    wait_uris(release, "read-libpq-uri", "@db-reads.")
    wait_uris(release, "read-uri", "@db-reads.")
    release.upgrade(ttl="quick")
    wait_uris(release, "libpq-uri", "tcp_user_timeout=2500")

    release.kubectl("delete", "service", "db-primary")
    wait_event(release, "ServiceAddressChanged", "Secret db-app")
    wait_for("a URI without the address", lambda: "hostaddr" not in release.secret("db-app", "libpq-uri"), 60, 1)
    context.end_watch()
    release.uninstall()
    release.install(**release.values | {"ttl": "default"})
    wait_uris(release, "libpq-uri", f"hostaddr={address(release)}")

    release.wait_healthy()
    with tempfile.TemporaryDirectory() as folder:
        shell = Shell(release, folder)
        shell.run(manual_command("kubectl get secret -o json"))
        exported = json.loads((shell.folder / "secrets.json").read_text())["items"]
        login = next(secret for secret in exported if secret["metadata"]["name"] == "db-app")
        assert set(login["data"]) == {"user", "password", "dbname", "ca.crt"}, list(login["data"])
        release.kubectl("patch", "secret", "db-app", "-p", '{"stringData": {"read-uri": "outdated"}}')
        shell.run(manual_command("for secret in"))
    wait_uris(release, "read-uri", "@db-reads.")
