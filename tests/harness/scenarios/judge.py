"""Sends seeded random protocol messages directly to PostgreSQL and then through a pooler, and compares the replies.

It knows nothing of how a pooler works. Several clients use the same statement names and texts with different
settings, so whatever reaches the wrong client changes a reply."""
import contextlib
import random
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from lab import wire
from lab.wire import COPY_DONE, COPY_FAIL, FLUSH, SYNC, Login, Reply, Wire

CLIENTS, BUFFER = 6, 4096
SETTINGS: tuple[dict[str, str], ...] = (
    {}, {"TimeZone": "Asia/Tokyo"}, {"TimeZone": "America/Lima", "application_name": "judge"},
    {"DateStyle": "ISO, DMY"}, {"DateStyle": "ISO", "client_encoding": "LATIN1"})
NAMES = ("", "", "", "a", "b", "Mixed", "n" * 60)
SHARED = ("select $1", "select $1", "select length($1), 'é'", "select 1 / length($1)", "select generate_series(1, 5)",
          "select '2020-01-02 03:04'::timestamptz, '01/02/2003'::date", "select 1 / 0", "selec", "",
          "select * from missing", "begin", "commit", "commit", "rollback", "rollback", f"select 1 as {'long' * 20}")
STATE = ("set work_mem = '7MB'", "show work_mem", "reset work_mem", "set timezone = 'Europe/Oslo'",
         "set judge.tenant = 'x'", "select current_setting('judge.tenant', true)",
         "create temp table mine (n int)", "select count(*) from mine",
         "prepare a(text) as select 7", "execute a('x')", "declare kept cursor with hold for select 1", "fetch kept")
END = 9  # so many CloseComplete in a row mark the end of the direct replies


class Script:
    """The rounds of one client. It sends each round whole, and then waits for all replies."""

    def __init__(self, seed: int, number: int, rounds: int, stateful: bool) -> None:
        self.random = random.Random(f"{seed}/{number}")
        self.seed, self.number, self.stateful = seed, number, stateful
        self.table, self.tls = f"judged{number}", number % 2 == 0
        self.settings = self.random.choice(SETTINGS)
        self.rounds = [self.round() for _ in range(rounds)] + [[wire.query("rollback"), wire.query(self.count())]]

    def count(self) -> str:
        return f"select count(*), sum(length(v)) from {self.table}"

    def size(self) -> int:
        if self.random.random() < 0.7:
            return self.random.randrange(12)
        near = self.random.choice((900, BUFFER // 2, BUFFER, BUFFER, 2 * BUFFER, 4 * BUFFER, 6 * BUFFER))
        return near + self.random.randrange(-90, 20)

    def deallocate(self) -> str:
        name = self.random.choice([name for name in NAMES if name])
        return self.random.choice(("DEALLOCATE {}", 'deallocate "{}";', ' Deallocate Prepare "{}" -- x')).format(name)

    def sql(self) -> str:
        own = (f"insert into {self.table} values (1, $1)", self.count(), f"select {self.number}, $1",
               f"select repeat('r', {self.size()})", f"select $1 /* {'c' * self.size()} */", self.deallocate(),
               f"copy (select repeat('o', {self.size()})) to stdout", "savepoint s", "rollback to s")
        return self.random.choice(self.random.choice((SHARED, own, STATE) if self.stateful else (SHARED, own)))

    def simple(self) -> list[bytes]:
        texts = [self.sql() for _ in range(self.random.choice((1, 1, 1, 2)))]
        if len(texts) > 1:  # a pooler need only recognize a DEALLOCATE that stands alone
            texts = [text for text in texts if "deallocate" not in text.lower()]
        return [wire.query(";".join(texts).replace("$1", "'v'"))]

    def run(self, name: str) -> list[bytes]:
        portal = self.random.choice(("", "", "", "p"))
        messages = [wire.bind(name, "v" * self.size(), portal=portal)]
        messages += self.random.choice(([], [wire.describe(portal, b"P")]))
        messages += self.random.choice(([wire.execute(portal)],) * 4 + ([wire.execute(portal, 2)] * 2,))
        return messages + ([wire.close(portal, b"P")] if portal else [])

    def step(self) -> list[bytes]:
        name = self.random.choice(NAMES)
        prepare = [wire.parse(name, self.sql(), 1), *self.random.choice(([], [wire.describe(name)]))]
        fresh = [wire.close(name), *prepare] if name else prepare
        return self.random.choice(
            (
                prepare,
                fresh,
                fresh,
                fresh + self.run(name),
                fresh + self.run(name),
                self.run(name),
                self.run(name),
                self.run(name),
                [wire.close(name)],
                [FLUSH],
                self.simple(),
            )
        )

    def batch(self) -> list[bytes]:
        return [message for _ in range(self.random.choice((1, 1, 1, 2, 3, 6))) for message in self.step()] + [SYNC]

    def copy(self) -> list[bytes]:
        sql = f"copy {self.random.choice((self.table,) * 5 + ('missing',))} from stdin"
        data = [wire.copy_data(f"{self.random.choice('1111x')}\t{'d' * self.size()}\n")
                for _ in range(self.random.randrange(8))] + [self.random.choice((COPY_DONE,) * 4 + (COPY_FAIL,))]
        if self.random.random() < 0.6:
            return [wire.query(sql), *data]
        start = [wire.close("copy"), wire.parse("copy", sql), wire.bind("copy"), wire.execute()]
        return [*start, self.random.choice((SYNC, FLUSH)), *data, SYNC]

    def round(self) -> list[bytes]:
        units = (self.batch,) * 6 + (self.simple, self.simple, self.copy)
        messages = [message for _ in range(self.random.choice((1, 1, 2, 5))) for message in self.random.choice(units)()]
        rarely = ([wire.query("deallocate all")], [FLUSH], [wire.query(self.deallocate())], [wire.query("rollback")])
        return messages + self.random.choice((*rarely, *[[]] * 12))

    def connect(self, login: Login) -> Wire:
        return Wire(login, self.tls).log_in(0, **self.settings)

    def expect(self, login: Login) -> list[list[Reply]] | None:
        """None if PostgreSQL ends the session for an internal error, which a few sequences of messages cause."""
        expected = []
        with self.connect(login) as client:
            empty = f"create table if not exists {self.table} (n int, v text); delete from {self.table}"
            client.value(empty)
            for messages in self.rounds:
                client.send(*messages, *[wire.close("end", b"P")] * END, FLUSH)
                replies: list[Reply] = []
                while wire.kinds(replies[-END - 1:]) != "Z" + "3" * END:
                    replies.append(reply := client.receive())
                    if reply.kind == "E" and (reply.fields["V"], reply.fields["C"]) == ("FATAL", "XX000"):
                        return None
                expected.append(replies[:-END])
            client.value(empty)
        return expected

    def compare(self, client: Wire, expected: list[list[Reply]]) -> None:
        for index, (messages, wanted) in enumerate(zip(self.rounds, expected, strict=True)):
            data, got = b"".join(messages), []
            cut = self.random.randrange(3 * len(data))
            try:
                client.send(data[:cut])
                time.sleep(0.001)  # lets the first part arrive alone, and other clients take the server
                client.send(data[cut:])
                for reply in wanted:
                    got.append(client.receive())
                    assert essence(got[-1]) == essence(reply), f"got {brief(got[-1])} in place of {brief(reply)}"
            except (AssertionError, OSError) as error:
                raise AssertionError(f"seed {self.seed}, client {self.number}, round {index}: {error}\n"
                                     f"sent {[message[:1] + message[5:60] for message in messages]}\n"
                                     f"direct {wire.kinds(wanted)}\npooled {wire.kinds(got)}") from None


def essence(reply: Reply) -> object:
    """Leaves out an error's place in PostgreSQL's source, and the pooler's own name for a duplicate statement."""
    if reply.kind != "E":
        return reply
    left_out = "FLRM" if reply.fields["C"] == "42P05" else "FLR"
    return {code: text for code, text in reply.fields.items() if code not in left_out}


def brief(reply: Reply) -> str:
    return f"{reply.kind} {reply.body[:200]!r}"


def answered_script(direct: Login, seed: int, number: int, rounds: int,
                    stateful: bool) -> tuple[Script, list[list[Reply]]]:
    for other_seed in (seed, seed + 10**6, seed + 2 * 10**6):
        script = Script(other_seed, number, rounds, stateful)
        if (expected := script.expect(direct)) is not None:
            return script, expected
    raise AssertionError(f"seed {seed}: PostgreSQL ended three scripts with an internal error")


def judge(direct: Login, pooled: Login, seed: int, rounds: int, stateful: bool, when_idle: Callable[[], object]) -> int:
    """Returns the number of replies. `when_idle` runs while all clients are connected and outside a transaction."""
    scripts, expected = zip(*(answered_script(direct, seed, number, rounds, stateful) for number in range(CLIENTS)),
                            strict=True)
    with ThreadPoolExecutor(CLIENTS) as threads, contextlib.ExitStack() as stack:
        clients = [stack.enter_context(script.connect(pooled)) for script in scripts]

        def compare(script: Script, client: Wire, replies: list[list[Reply]]) -> None:
            try:
                script.compare(client, replies)
            except AssertionError:
                client.socket.close()  # or the others would wait for its server
                raise
        list(threads.map(compare, scripts, clients, expected))
        when_idle()
    return sum(len(replies) for rounds_of_one in expected for replies in rounds_of_one)
