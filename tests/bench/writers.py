"""Writers with the time of each commit, one process for each: they share the machine's monotonic clock and nothing
else, and what the driver of a run does cannot delay them.

A writer stays on one node. While the node is no primary it asks so on a connection that stays open (a connection
costs the machine a process and an authentication), and as soon as it is one it connects anew, as a client that was
turned away does: the reconnect is part of the gap. A routed writer instead leaves it to libpq or a pooler to find the
primary."""
import multiprocessing
import threading
import time

import psycopg2

from lab.cluster import PASSWORDS

POLL = 0.004       # between questions to a standby
REFUSED = 0.005    # between connections that nobody listens for
TURNED_AWAY = 0.015  # between connections that Postgres refuses itself: each costs it a process
REPLAYING = 0.25   # the same for a standby that is not consistent yet, whose replay those processes would slow down


class _Writer:
    def __init__(self, host, name, options):
        self.host, self.name = host, name
        self.route = options.get("route")
        self.rows = []
        self.synchronous_commit, self.pause = options["synchronous_commit"], options["pause"]
        self.lock = threading.Lock()
        self.acks, self.warned, self.lost = [], 0, []

    def serve(self, pipe):
        """Answers the driver: every word but "end" takes what was seen since the last one."""
        threading.Thread(target=self._write, daemon=True).start()
        while True:
            try:
                if pipe.recv() == "end":
                    return
            except EOFError:
                return
            with self.lock:
                seen = {"acks": self.acks, "warned": self.warned, "lost": self.lost, "rows": self.rows}
                self.acks, self.warned, self.lost, self.rows = [], 0, [], []
            pipe.send(seen)

    def _connect(self):
        settings = dict(
            host=self.host, user="postgres", password=PASSWORDS["postgres"], dbname="postgres", connect_timeout=2,
            tcp_user_timeout=2000, keepalives_idle=1, keepalives_interval=1, keepalives_count=2, sslmode="disable",
            gssencmode="disable", application_name="bench",
            options=f"-c synchronous_commit={self.synchronous_commit}")
        connection = psycopg2.connect(**{**settings, **(self.route or {})})
        connection.autocommit = True
        return connection

    def _write(self):
        while True:
            writing = [False]
            connection = None
            pause = REFUSED
            try:
                connection = self._connect()
                with connection.cursor() as cursor:
                    pause = self._session(connection, cursor, writing)
            except psycopg2.Error as error:
                if "Consistent recovery state" in str(error):
                    pause = REPLAYING
                elif "refused" not in str(error):
                    pause = TURNED_AWAY
                if writing[0]:
                    with self.lock:
                        self.lost.append(time.monotonic())
            finally:
                if connection is not None:
                    connection.close()
            time.sleep(pause)

    def _session(self, connection, cursor, writing):
        """Writes until the session ends; returns when a standby has become primary: connect again, at once."""
        waited = False
        while not self.route:
            cursor.execute("select pg_is_in_recovery()")
            if not cursor.fetchone()[0]:
                break
            waited = True
            time.sleep(POLL)
        if waited:
            return 0
        put = f"insert into bench(writer) values ('{self.name}') returning number"
        if not self.route:  # a pooler in transaction mode does not keep it
            cursor.execute(f"prepare put as {put}")
            put = "execute put"
        while True:
            began = time.monotonic()
            cursor.execute(put)
            ended = time.monotonic()
            writing[0] = True
            with self.lock:
                if connection.notices:   # "canceled wait for synchronous replication": not acknowledged
                    self.warned += 1
                    del connection.notices[:]
                else:
                    self.acks.append((began, ended))
                    self.rows.append((cursor.fetchone()[0], self.name))
            if self.pause:
                time.sleep(self.pause)


def _process(pipe, host, name, options):
    _Writer(host, name, options).serve(pipe)


class Writers:
    """`each` processes for every data node, or for `nodes`. acks: [(began, ended, node name)], in order of their end.

    `routes`: {name: libpq parameters}, one more writer each. routed: {name: [when its commits ended]}."""

    def __init__(self, cluster, each=1, synchronous_commit="on", pause=0.002, routes=None, nodes=None):
        leader = cluster.wait_leader()
        leader.sql("create table if not exists bench(number bigserial primary key, writer text)", timeout=20)
        leader.sql("truncate bench", timeout=20)
        self.running = []
        self.acks, self.lost = [], []
        self.routed = {name: [] for name in routes or {}}
        self.rows, self.disconnects = set(), dict.fromkeys(self.routed, 0)
        options = {"synchronous_commit": synchronous_commit, "pause": pause}
        for node in nodes or cluster.data:
            for number in range(each):
                self._start(node.name, node.ip, f"{node.name}-{number}", options)
        for name, route in (routes or {}).items():
            self._start(name, None, name, {**options, "route": route})

    def _start(self, where, host, name, options):
        start = multiprocessing.get_context("fork")
        ours, theirs = start.Pipe()
        process = start.Process(target=_process, daemon=True, args=(theirs, host, name, options))
        process.start()
        theirs.close()
        self.running.append((where, process, ours))

    def look(self):
        """Fetches what the writers have seen since."""
        for _, _, pipe in self.running:
            pipe.send("take")
        for node, _, pipe in self.running:
            seen = pipe.recv()
            self.rows.update(seen["rows"])
            if node in self.routed:
                self.routed[node] += [ended for _, ended in seen["acks"]]
                self.disconnects[node] += len(seen["lost"])
                continue
            self.acks += [(began, ended, node) for began, ended in seen["acks"]]
            self.lost += [(at, node) for at in seen["lost"]]
        self.acks.sort(key=lambda ack: ack[1])

    def forget(self):
        self.look()
        self.acks, self.lost = [], []

    def wait(self, what, condition, timeout):
        """Looks until condition() is true of what was seen."""
        end = time.monotonic() + timeout
        while True:
            self.look()
            found = condition()
            if found:
                return found
            if time.monotonic() > end:
                raise TimeoutError(f"{what}: not within {timeout} s")
            time.sleep(0.1)

    def gap(self, since):
        """The longest time from one acknowledged commit, wherever, to the next, from the last one before `since`."""
        before = [ended for _, ended, _ in self.acks if ended <= since]
        times = before[-1:] + [ended for _, ended, _ in self.acks if ended > since]
        return max((b - a for a, b in zip(times, times[1:])), default=None)

    def check(self, primary):
        """Fails unless the primary has every row that was acknowledged so far; how many those are."""
        self.look()
        missing = self.rows - set(primary.sql("select number, writer from bench", timeout=60))
        if missing:
            raise AssertionError(f"{len(missing)} acknowledged rows are missing on {primary}, first {min(missing)}")
        return len(self.rows)

    def stop(self):
        for _, process, pipe in self.running:
            try:
                pipe.send("end")
            except OSError:
                pass
        for _, process, _ in self.running:
            process.join(3)
            if process.is_alive():
                process.kill()
                process.join(3)
        self.running = []

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop()
