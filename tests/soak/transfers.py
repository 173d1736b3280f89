"""Long and prepared transactions that move amounts between accounts.

A page has two accounts, and only standbys read them before the verdict, so nothing repairs a wrong page."""
import contextlib
import random

from lab.cluster import Node

from .session import LOCAL, Session

ACCOUNTS = 300
SCHEMA = f"""
    create table accounts(id int primary key, amount int, filler text) with (fillfactor = 10, autovacuum_enabled = off);
    insert into accounts select n, 0, repeat('x', 330) from generate_series(1, {ACCOUNTS}) n"""
TOTAL = "select count(*), sum(amount) from accounts"
BALANCED = [(ACCOUNTS, 0)]
# Each gets an ID, and the commit record lists them all.
SUBTRANSACTIONS = """do $$ begin for step in 1..%s loop
    begin insert into discarded values (step); exception when unique_violation then null; end;
    end loop; end $$"""


class Transfers(contextlib.ExitStack):
    def __init__(self, primary: Node, dice: random.Random) -> None:
        super().__init__()
        self.primary, self.dice = primary, dice
        self.accounts = dice.sample(range(1, ACCOUNTS + 1), ACCOUNTS)  # no transfer waits for another
        self.endings: list[tuple[Session, str]] = []

    def begin(self, prepare: bool) -> None:
        session = self.enter_context(Session(self.primary, options=f"{LOCAL} -c enable_seqscan=off"))
        amount, ending = self.dice.randrange(1, 10**4), self.dice.choice(["commit", "commit", "rollback"])
        session.query("begin")
        for change in (amount, -amount):
            session.query("update accounts set amount = amount + %s where id = %s", change, self.accounts.pop())
        if prepare:
            name = f"transfer-{self.dice.getrandbits(32)}"
            session.query("prepare transaction %s", name)
            ending += f" prepared '{name}'"
        elif count := self.dice.choices([0, 100, 20000], [16, 3, 1])[0]:
            session.query("create temporary table discarded(n int) on commit drop;" + SUBTRANSACTIONS, count,
                          timeout=60)
        self.endings.append((session, ending))

    def end_half(self) -> None:
        for session, ending in self.dice.sample(self.endings, (len(self.endings) + 1) // 2):
            session.query(ending)


def finish(primary: Node, dice: random.Random, share: float = 1) -> None:
    """Ends prepared transfers, perhaps in another way than a lost primary did."""
    with Session(primary, options=LOCAL) as session:
        for name, in session.query("select gid from pg_prepared_xacts where gid ^@ 'transfer-' order by gid"):
            if dice.random() < share:
                session.query(f"{dice.choice(['commit', 'rollback'])} prepared %s", name)
