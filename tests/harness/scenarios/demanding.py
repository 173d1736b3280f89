"""A demanding database: more subscriptions than PostgreSQL's defaults allow, prepared transactions, raised limits,
preloaded extensions and, on request, Debian's layout."""
import io
import tarfile
from collections.abc import Iterable

from lab import backup, engine_api
from lab.cluster import PASSWORDS, Node, wait_for
from lab.majors import Pair
from lab.source import Source
from lab.upgrade import PGDATA
from scenarios import Config, Context
from scenarios.backups import VOLUME

FEEDS = tuple(f"feed{number}" for number in range(12))  # each names a table, its publication and its subscription
PREPARED = ("first", "it's the second")
PARAMETERS = {"max_connections": "150", "max_prepared_transactions": "20", "max_locks_per_transaction": "256",
              "max_worker_processes": "30", "max_logical_replication_workers": "20", "max_wal_senders": "20",
              "max_replication_slots": "30", "wal_level": "logical", "track_commit_timestamp": "on",
              "shared_preload_libraries": "pg_stat_statements,auto_explain", "pg_stat_statements.max": "200"}
CONFIG_DIR = "/etc/postgresql/17/main"
DEBIAN_FILES = {
    "postgresql.conf": f"data_directory = '{PGDATA}'\nhba_file = '{CONFIG_DIR}/pg_hba.conf'\n"
                       f"ident_file = '{CONFIG_DIR}/pg_ident.conf'\ninclude_dir = 'conf.d'\n",
    "pg_hba.conf": "local all postgres peer\n", "pg_ident.conf": "", "conf.d/site.conf": "work_mem = 7MB\n"}


def _install_debian_files(node: Node) -> None:
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as tar:
        for name in ("", "conf.d", *DEBIAN_FILES):
            content = DEBIAN_FILES.get(name, "").encode()
            entry = tarfile.TarInfo(f"{CONFIG_DIR[1:]}/{name}")
            entry.type, entry.mode = (tarfile.REGTYPE, 0o640) if name in DEBIAN_FILES else (tarfile.DIRTYPE, 0o755)
            entry.size, entry.uid, entry.gid = len(content), 999, 999
            tar.addfile(entry, io.BytesIO(content))
    engine_api.request("PUT", f"/containers/{node.container}/archive", packed.getvalue(), path="/")


class Demanding:
    """A healthy cluster under load, with backups, and the publisher of its subscriptions."""

    def __init__(self, context: Context, versions: Pair, debian: bool) -> None:
        def edit(node: Node, config: Config) -> None:
            if debian and not node.witness:
                config["postgresql"]["config_dir"] = CONFIG_DIR

        self.context = context
        self.settings = PARAMETERS | ({"work_mem": "7MB"} if debian else {})
        self.published = 0
        self.cluster = context.make(shared=True, dcs={"postgresql": {"parameters": PARAMETERS}},
                                    **versions.options(edit))
        backup.enable(self.cluster, VOLUME)
        for node in self.cluster.data if debian else []:
            _install_debian_files(node)
        self.cluster.start()
        self._start_publisher()
        self.cluster.wait_healthy()
        for node in self.cluster.data if debian else []:
            node.exec("sh", "-ec", f"cd {PGDATA}; rm -f postgresql.conf pg_hba.conf pg_ident.conf")
        context.load(lanes=1, pause=0.05)
        self.sql("create extension pg_stat_statements; create table decided (name text)")
        self.sql(";".join(f"create table {feed} (n int)" for feed in FEEDS))
        self.subscribe(FEEDS)
        self.prepare()
        self.check()
        backup.start(*self.cluster.data)
        backup.wait_backups(self.cluster.wait_leader(), ["full"])

    def _start_publisher(self) -> None:
        self.publisher = Source(self.cluster)
        self.context.others.append(self.publisher)
        for setting in ("wal_level = logical", "max_wal_senders = 40", "max_replication_slots = 40",
                        "wal_sender_timeout = '10s'"):
            self.publisher.sql(f"alter system set {setting}")
        self.publisher.stop()
        self.publisher.start()
        wait_for("the publisher", lambda: self.publisher.sql("select 1"), 60, 0.3)
        self.publisher.sql(";".join(f"create table {feed} (n int); create publication {feed} for table {feed}"
                                    for feed in FEEDS), timeout=60)

    def sql(self, query: str, *arguments: object) -> None:
        self.cluster.wait_leader().sql(query, *arguments, timeout=60)

    def subscribe(self, feeds: Iterable[str]) -> None:
        for feed in feeds:
            self.sql(f"create subscription {feed} connection %s publication {feed}"
                     " with (copy_data = false, synchronous_commit = on)",
                     f"host={self.publisher.ip} user=postgres password={PASSWORDS['postgres']}")

    def alter_subscriptions(self, clause: str) -> None:
        for feed in FEEDS:
            self.sql(f"alter subscription {feed} {clause}")

    def prepare(self) -> None:
        self.sql("delete from decided")
        for name in PREPARED:
            self.sql("begin; insert into decided values (%s); prepare transaction %s", name, name)

    def commit_prepared(self) -> None:
        for name in PREPARED:
            self.sql("commit prepared %s", name)
        assert sorted(self.cluster.wait_leader().sql("table decided")) == [(name,) for name in PREPARED]

    def check(self, subscribed: bool = True) -> None:
        """Nothing is lost or doubled. `subscribed`: a new row also arrives through each subscription."""
        primary = self.cluster.wait_healthy()
        self.context.writer.wait_writes()
        assert not self.context.writer.missing(primary)
        assert sorted(primary.sql("select gid from pg_prepared_xacts")) == [(name,) for name in PREPARED]
        assert primary.sql("select from pg_stat_statements limit 1")
        if subscribed:
            self.published += 1
            self.publisher.sql(";".join(f"insert into {feed} values ({self.published})" for feed in FEEDS))
        for node in self.cluster.data:
            wait_for(f"each published row once on {node}", lambda n=node: self._has_feeds(n), 90, 0.5)
            settings = node.sql("select name, current_setting(name) from unnest(%s) name", list(self.settings))
            assert dict(settings) == self.settings, (node, settings)

    def _has_feeds(self, node: Node) -> bool:
        rows = node.sql(" union all ".join(f"select array(select n from {feed} order by n)" for feed in FEEDS))
        if rows != [(list(range(1, self.published + 1)),)] * len(FEEDS):
            raise ValueError(rows)
        return True
