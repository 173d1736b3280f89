"""Changes a table while clients hold prepared statements, directly and then through a pooler, and compares the replies.

Like asyncpg and pgx, the clients leave the parameters' types to the server and use binary values, so a statement that
has other types than at its Parse stores or returns other bytes."""
import contextlib
import random
import struct

from lab import wire
from lab.wire import SYNC, Login, Reply, Wire

CLIENTS = 3
MIGRATOR, OCCUPANT = CLIENTS, CLIENTS + 1  # the second one only takes a server, so that the others get another
NAMES = ("", "a", "b")
TEXTS = ("insert into migrated (v) values ($1)", "insert into migrated (v) values ($1) returning *",
         "select * from migrated where v is not null or v = $1", "select v from migrated where v >= $1",
         "select count(*) from migrated where v = $1", "select first from migrated where v <> $1")
MIGRATIONS = ("alter v type double precision using 300", "alter v type bigint using 300", "add added int default 3",
              "drop added", "drop first, add first text default 'new'", "rename second to renamed",
              "rename renamed to second", "alter first type varchar(9)")
VALUE = struct.pack("!d", 300)

Step = tuple[int, list[bytes]]


def batch(chance: random.Random) -> list[bytes]:
    messages = []
    for _ in range(chance.choice((1, 1, 1, 2, 4))):
        name = chance.choice(NAMES)
        prepare = [wire.close(name), wire.parse(name, chance.choice(TEXTS))]
        run = [wire.bind_binary(name, VALUE), wire.execute()]
        messages += chance.choice((prepare, [*prepare, wire.describe(name)], prepare + run, [wire.describe(name)],
                                   run, run, run, run))
    if chance.random() < 0.3:  # the error must abort the transaction
        return [*statement("begin"), *messages, SYNC, *statement("commit"), SYNC]
    return [*messages, SYNC]


def statement(sql: str) -> list[bytes]:
    """Unlike a Query, this leaves the unnamed statement alone."""
    return [wire.close(sql), wire.parse(sql, sql), wire.bind(sql), wire.execute()]


def script(seed: int, length: int) -> list[Step]:
    chance = random.Random(seed)
    steps = [(MIGRATOR, [wire.query("create table migrated (v bigint, first text default 'x', second int default 2)")])]
    for _ in range(length):
        client = chance.choice((*range(CLIENTS), *range(CLIENTS), MIGRATOR, OCCUPANT))
        if client == MIGRATOR:
            steps.append((client, [wire.query(f"alter table migrated {chance.choice(MIGRATIONS)}")]))
        elif client == OCCUPANT:
            steps.append((client, [wire.query(chance.choice(("begin", "rollback")))]))
        else:
            steps.append((client, batch(chance)))
    return [*steps, (MIGRATOR, [wire.query("table migrated; drop table migrated")])]


def essence(replies: list[Reply]) -> list[object]:
    """Leaves out the table's OID, which differs between the runs, and the parameters of a Describe that fails."""
    kept: list[object] = []
    for reply, following in zip(replies, [*wire.kinds(replies)[1:], ""], strict=True):
        if reply.kind == "E":
            kept.append([reply.fields[code] for code in ("CMR" if reply.fields["C"] == "0A000" else "C")])
        elif reply.kind == "T":
            kept.append(reply.described)
        elif (reply.kind, following) != ("t", "E"):
            kept.append(reply)
    return kept


def play(login: Login, steps: list[Step]) -> list[list[object]]:
    transcript = []
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(Wire(login)).log_in() for _ in range(OCCUPANT + 1)]
        for number, messages in steps:
            clients[number].send(*messages)
            batches = sum(message[:1] in b"SQ" for message in messages)
            transcript.append(essence([reply for _ in range(batches) for reply in clients[number].ask()]))
        clients[OCCUPANT].value("rollback")
    return transcript


def judge_migrations(direct: Login, pooled: Login, seed: int, length: int) -> int:
    """Returns the number of replies. The pool needs two servers."""
    steps = script(seed, length)
    expected = play(direct, steps)
    assert any(isinstance(reply, list) and reply[:1] == ["0A000"] for replies in expected for reply in replies), \
        f"seed {seed} changes no prepared result"
    for index, (step, wanted, got) in enumerate(zip(steps, expected, play(pooled, steps), strict=True)):
        assert got == wanted, f"seed {seed}, step {index}: {step}\ndirect {wanted}\npooled {got}"
    return sum(map(len, expected))
