"""A plain PostgreSQL pod with the database shop."""
from .cluster import wait_for

PASSWORD = "s3cret-of-the-source"
SERVER = """initdb -N -D /tmp/data; echo 'host all all all scram-sha-256' >>/tmp/data/pg_hba.conf
exec postgres -D /tmp/data -h '*' -k /tmp -F"""


def start_source(release, image):
    """Returns its address."""
    security = {"runAsUser": 999, "runAsNonRoot": True, "allowPrivilegeEscalation": False,
                "capabilities": {"drop": ["ALL"]}, "seccompProfile": {"type": "RuntimeDefault"}}
    release.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "source"}, "spec": {
        "terminationGracePeriodSeconds": 1,
        "containers": [{"name": "source", "image": image, "command": ["sh", "-ec", SERVER],
                        "securityContext": security}]}})

    def run(program, *argv):
        return release.in_container("source", "source", program, "-h", "/tmp", *argv)
    wait_for("the source", lambda: run("psql", "-Atc", "select 1") == "1", 120, 1)
    run("psql", "-c", f"create role shop login password '{PASSWORD}'", "-c", "create database shop owner shop")
    run("pgbench", "-U", "shop", "-iq", "shop")
    return release.get("pod", "source")["status"]["podIP"]
