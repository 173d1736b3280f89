"""A plain PostgreSQL server beside a cluster that has been made, and the configuration that imports from it."""
from typing import Any
from urllib.parse import quote

from .cluster import DATA, PASSWORDS, Node, wait_for
from .docker import docker

PASSWORD = "s3cret @/:'%word"
URI_FILE = f"{DATA}/source.uri"
SERVER = f"""echo {PASSWORDS["postgres"]} >/tmp/password
[ -e {DATA}/data ] || initdb -N -D {DATA}/data --pwfile /tmp/password
printf 'local all all trust\\nhost all all all scram-sha-256\\n' >{DATA}/data/pg_hba.conf
exec postgres -D {DATA}/data -h '*' -F"""


class Source(Node):
    """Its role shop owns the database shop, and is no superuser. It is destroyed with the cluster."""

    def __init__(self, cluster: Any, image: str | None = None) -> None:
        super().__init__(cluster, "source", 30, False)
        docker("run", "-d", "--name", self.container, "--network", cluster.network, "--ip", self.ip, "--label",
               f"pgvigil={cluster.name}", "-v", DATA, "--entrypoint", "sh", image or cluster.image, "-ec", SERVER)
        wait_for("the source", lambda: self.sql("select 1"), 120, 0.3)
        self.sql("create role shop login password %s", PASSWORD)
        self.sql("create database shop owner shop", timeout=60)

    def psql(self, script: str, user: str = "shop", database: str = "shop") -> str:
        return str(self.exec("env", f"PGDATABASE={database}", "psql", "-XAtq", "-vON_ERROR_STOP=1", "-U", user,
                             stdin=script))

    def offer(self, user: str = "shop", password: str = PASSWORD) -> None:
        """Gives the URI to the data members, which may be stopped."""
        for node in self.cluster.data:
            node.on_volume(f"cat >{URI_FILE}", stdin=f"postgresql://{user}:{quote(password, safe='')}@{self.ip}/shop\n")


def importing(**section: Any) -> Any:
    """An `edit` function for a cluster."""
    def edit(node: Any, config: dict[str, Any]) -> None:
        if not node.witness:
            config["bootstrap"].update({"method": "import", "import": {"uri_file": URI_FILE, **section}})
    return edit
