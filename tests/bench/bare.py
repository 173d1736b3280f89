"""PostgreSQL's own floor: the same takeovers with its own commands, no manager, no etcd and no pause between steps."""
import os
import signal
import time

from load import PARAMETERS

from lab.cluster import BIN, DATA, PASSWORDS, Cluster, Node, wait_for
from lab.docker import docker

PGDATA = f"{DATA}/pg/data"
POLL = 0.002
CONF = "".join(f"{name} = '{value}'\n" for name, value in {
    **PARAMETERS, "listen_addresses": "*", "max_connections": 60, "unix_socket_directories": "/tmp",
    "wal_keep_size": "128MB", "wal_retrieve_retry_interval": "200ms"}.items())
HBA = "local all all trust\nhost all all all scram-sha-256\nhost replication all all scram-sha-256\n"


class BareNode(Node):
    def create(self):
        docker("volume", "create", "--label", f"pgvigil={self.cluster.name}", self.volume)
        docker("create", "--name", self.container, "--network", self.cluster.network, "--ip", self.ip,
               "--label", f"pgvigil={self.cluster.name}", "--shm-size", "256m", "--user", "postgres",
               "-v", f"{self.volume}:{DATA}", "--entrypoint", "bash", self.cluster.image,
               "-c", "while sleep 3600; do :; done")  # reaps what a killed postmaster leaves

    def shell(self, script, timeout=600):
        self.exec("sh", "-ec", f"export PATH={BIN}:$PATH PGDATA={PGDATA}; {script}", timeout=timeout)

    def conninfo(self, user):
        return f"host={self.ip} user={user} password={PASSWORDS[user]} dbname=postgres"

    def run_postgres(self, upstream=None):
        settings = ""
        if upstream:
            settings = (f"primary_conninfo = '{upstream.conninfo('replicator')} application_name={self.name}'\n"
                        f"primary_slot_name = '{self.name}'\n")
        self.shell(f'printf %s "{CONF}{settings}" >$PGDATA/postgresql.auto.conf; '
                   f'printf %s "{HBA}" >$PGDATA/pg_hba.conf; '
                   + ("touch $PGDATA/standby.signal; " if upstream else "") + "postgres >/proc/1/fd/1 2>&1 &")

    def make_slot(self, standby):
        self.sql("select pg_drop_replication_slot(slot_name) from pg_replication_slots")
        self.sql("select pg_create_physical_replication_slot(%s, true)", standby.name)

    def add_standby(self, standby):
        wait_for(f"{standby} has caught up", lambda: self.sql(
            "select pid from pg_stat_replication where state = 'streaming' "
            "and pg_current_wal_flush_lsn() - flush_lsn < 16 * 1024 * 1024"), 600, 0.1)
        self.sql(f"alter system set synchronous_standby_names = '{standby.name}'")
        self.sql("select pg_reload_conf()")
        wait_for(f"{standby} is synchronous", lambda: self.sql(
            "select pid from pg_stat_replication where sync_state = 'sync'"), 60)
        standby.sql("select 1")


def until(what, condition):
    wait_for(what, condition, 60, POLL)


def exited(pid):
    return not os.path.exists(f"/proc/{pid}")


class BareCluster(Cluster):
    def __init__(self, name, lane):
        super().__init__(name, lane)
        self.nodes = [BareNode(self, f"n{n}", n, False) for n in (1, 2)]
        self.voters = []
        self.primary = self.nodes[0]

    def leader(self):
        return self.primary

    def form(self):
        first, second = self.nodes
        self.start()
        first.run_postgres()
        wait_for("the primary", lambda: first.sql("select 1"), 120)
        first.make_slot(second)
        second.shell(f'pg_basebackup -c fast -D $PGDATA -d "{first.conninfo("replicator")}"')
        second.run_postgres(first)
        wait_for("the standby", lambda: second.sql("select 1"), 120)
        first.add_standby(second)

    def prepare(self, fault, old, new):
        """Returns the takeover, which ends when `old` is the synchronous standby."""
        postmaster = wait_for("the postmaster", lambda: old.pids(r"^postgres$"), 10)[0]
        control = os.open(f"/proc/{postmaster}/root{PGDATA}/global/pg_control", os.O_RDONLY)
        session = new.connect()
        session.autocommit = True

        def ask(query):
            with session.cursor() as cursor:
                cursor.execute(query)
                return cursor.fetchone()[0]

        def promote():
            ask("select pg_promote(false)")
            ask("select pg_reload_conf()")  # wakes the startup process
            until("the promotion", lambda: not ask("select pg_is_in_recovery()"))
            session.close()
            os.close(control)
            self.primary = new
            time.sleep(0.05)  # for the first commits
            new.make_slot(old)

        def switchover():
            for _ in range(3):
                old.sql("checkpoint", timeout=300)
            os.kill(postmaster, signal.SIGINT)
            # ControlFileData: the state (1 is "shut down") is at byte 16, the checkpoint's position at byte 32.
            until("the shutdown checkpoint", lambda: os.pread(control, 1, 16) == b"\1")
            record = int.from_bytes(os.pread(control, 8, 32), "little")
            until("the shutdown record", lambda: ask("select pg_last_wal_receive_lsn() - '0/0'") > record)
            promote()
            until("the postmaster's exit", lambda: exited(postmaster))

        def crash():
            others = old.pids(r"^postgres: ")
            for pid in (postmaster, *others):
                if not exited(pid):
                    os.kill(pid, signal.SIGKILL)
            promote()
            until("the backends' exit", lambda: all(exited(pid) for pid in (postmaster, *others)))
            checkpoint = f'psql -qc checkpoint "{new.conninfo("postgres")}"'
            old.shell(f"{checkpoint} & postgres --single -c wal_keep_size=1TB template1 </dev/null; wait; "
                      f'pg_rewind -D $PGDATA --source-server="{new.conninfo("rewinder")}"')

        def takeover():
            (switchover if fault == "switchover" else crash)()
            old.run_postgres(new)
            wait_for(f"{old} accepts connections", lambda: old.sql("select 1"), 600, 0.1)
            new.add_standby(old)
        return takeover
