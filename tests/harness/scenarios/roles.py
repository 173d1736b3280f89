"""Declared roles and databases."""
import contextlib
from typing import Any

import psycopg2

from lab.cluster import DATA, PASSWORDS, Cluster, Node
from scenarios import Config

FILE, PASSWORD_FILE = f"{DATA}/roles.yml", f"{DATA}/shop.password"


def use_file(node: Node, config: Config) -> None:
    if not node.witness:
        config["pgvigil"]["roles_file"] = FILE


def write(cluster: Cluster, path: str, text: str) -> None:
    for node in cluster.data:
        node.exec("sh", "-c", f"cat >{path}.new && mv {path}.new {path}", stdin=text)


def query(node: Node, sql: str, user: str = "postgres",
          password: str = PASSWORDS["postgres"], database: str = "postgres") -> Any:
    connection = psycopg2.connect(
        host=node.ip, port=node.pg_port, user=user, password=password, dbname=database, connect_timeout=5
    )
    with contextlib.closing(connection), connection, connection.cursor() as cursor:
        cursor.execute(sql)
        return cursor.fetchall() if cursor.description else []


def logs_in(node: Node, user: str, password: str) -> bool:
    try:
        return query(node, "select current_user", user, password) == [(user,)]
    except psycopg2.OperationalError:
        return False


def groups(node: Node, role: str) -> Config:
    sql = (
        "select pg_get_userbyid(roleid), inherit_option from pg_auth_members where pg_get_userbyid(member) = %s"
    )
    return dict(node.sql(sql, role))


def extensions(node: Node, database: str) -> Config:
    sql = "select extname, extnamespace::regnamespace::text, extversion from pg_extension where extname <> 'plpgsql'"
    return {name: rest for name, *rest in query(node, sql, database=database)}


def alarm(node: Node) -> str:
    return node.alarms().get("reconcile-failed", "")
