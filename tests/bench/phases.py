"""Where the time of a takeover went, from PostgreSQL's own log lines, which are the same under any manager."""
import datetime
import re
import subprocess

LINE = re.compile(r"^(\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d+) UTC \[\d+\] (.*)$", re.MULTILINE)


def server_log(node, since):
    """[(seconds after `since`, message)]; `since` is wall-clock time."""
    text = subprocess.run(["docker", "logs", "--since", f"{since:.3f}", node.container], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, errors="replace", timeout=60, check=True).stdout
    return [(datetime.datetime.fromisoformat(f"{at}+00:00").timestamp() - since, message)
            for at, message in LINE.findall(text)]


def first(log, words, after=0.0):
    return next((at for at, message in log if at >= after and words in message), None)


def phases(fault, old, new, since, committed, synchronous):
    """{phase: seconds}, in order. The last two arguments are seconds after `since`, when the fault began. A phase
    whose end was not logged counts towards the next one."""
    olds, news = server_log(old, since), server_log(new, since)
    # The last start: Patroni first tries a crashed primary as a standby, and rewinds it afterwards.
    started = max((at for at, message in olds if "starting PostgreSQL" in message), default=None)
    ends = []
    if fault == "switchover":
        shutdown = first(olds, "checkpoint starting: shutdown")
        ends += [("checkpoints, while clients write", first(olds, "received fast shutdown request")),
                 ("backends exit", shutdown),
                 ("shutdown checkpoint", first(olds, "checkpoint complete", shutdown or 0))]
    ends += [("until the promotion is requested", first(news, "received promote request")),
             ("the standby replays the rest", first(news, "redo done")),
             ("it creates the new timeline's WAL file", first(news, "archive recovery complete")),
             ("it removes the old timeline's unused WAL files", first(news, "ready to accept connections")),
             ("first commit", committed)]
    if fault == "crash":
        checkpoints = [at for at, message in news if "checkpoint complete" in message and at < (started or 0)]
        ends += [("new primary's checkpoint", max(checkpoints, default=None))]
    ends += [("until the former primary starts" + (" (pg_rewind)" if fault == "crash" else ""), started),
             ("it replays WAL and opens", first(olds, "ready to accept read-only", started or 0)),
             ("it catches up and is added", synchronous)]
    found, last = {}, 0.0
    for name, end in ends:
        found[name] = round(max(0.0, (end or 0) - last), 3)
        last = max(last, end or 0)
    return found
