"""Where the time of a takeover went, from PostgreSQL's own log lines, which are the same under any manager."""
import datetime
import re
import subprocess

LINE = re.compile(r"^(\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d+) UTC \[\d+\] (.*)$", re.MULTILINE)


def log_text(node, since):
    return subprocess.run(["docker", "logs", "--since", f"{since:.3f}", node.container], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, errors="replace", timeout=60, check=True).stdout


def repair(old, since):
    """pg_rewind leaves a backup_label only if it had something to do."""
    return "rewind" if "starting backup recovery" in log_text(old, since) else "none"


def fetch_seconds(new, since):
    """What pgvigil's fetch of the unsent WAL took, whether it succeeded or not."""
    found = re.findall(r"(?:unsent bytes .* in|fetch unsent WAL failed after) (\d+) ms", log_text(new, since))
    return sum(map(int, found)) / 1000


def server_log(node, since):
    """[(seconds after `since`, message)]; `since` is wall-clock time."""
    return [(datetime.datetime.fromisoformat(f"{at}+00:00").timestamp() - since, message)
            for at, message in LINE.findall(log_text(node, since))]


def first(log, words, after=0.0):
    return next((at for at, message in log if at >= after and words in message), None)


def promotion_seconds(new, since):
    """PostgreSQL's own part of a takeover."""
    log = server_log(new, since)
    return first(log, "ready to accept connections") - first(log, "received promote request")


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
    if fault != "switchover":
        checkpoints = [at for at, message in news if "checkpoint complete" in message and at < (started or 0)]
        ends += [("new primary's checkpoint", max(checkpoints, default=None))]
    ends += [("until the former primary starts" + (" (any pg_rewind)" if fault != "switchover" else ""), started),
             ("it replays WAL and opens", first(olds, "ready to accept read-only", started or 0)),
             ("it catches up and is added", synchronous)]
    found, last = {}, 0.0
    for name, end in ends:
        found[name] = round(max(0.0, (end or 0) - last), 3)
        last = max(last, end or 0)
    return found
