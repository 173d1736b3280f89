"""Runs the cases in cases/ on clusters of containers or processes."""
import importlib
import os
import pkgutil
import sys

import pytest

import cases
from cases import CASES, Skip
from lab import faults, pace, verdict
from lab.cluster import PG
from lab.cpu import CpuMeter
from lab.engine_api import ENGINE_ERROR
from lab.released import NoHistory
from suite import features, tiers

NATIVE = os.environ.get("PGVIGIL_NATIVE") == "1"

for module in pkgutil.iter_modules(cases.__path__):
    importlib.import_module(f"cases.{module.name}")

# What a PostgreSQL other than 17 must pass: PG=15, 16, 18 or 19 in the environment.
MAIN = ("empty-start-one-late", "postmaster-killed", "switchover", "node-killed-ttl3", "diverged-old-primary",
        "container-stop", "sidecar-restarted", "standby-killed", "postgres-data-lost", "settings-reload-and-restart",
        "other-major-refused", "prepared-after-rewind", "rewind-standby-hint-bits", "rewind-database-copied",
        "held-with-archive", "leftover-files", "restore-undo", "pooler-parameters", "slots-at-replica-level",
        "slots-copied-while-idle", "rewound-twice", "clients-stuck-failover", "canceled-commits-partition",
        "commit-library-beside-own")
# With ETCD=3.6 also: replacing an etcd member, and the JSON gateway with TLS and authentication.
MAIN_ETCD = MAIN + ("both-data-lost", "external-etcd-tls-password")
# Formation and clone, both ways of a failover, a lost volume, the sidecar's own restart, settings through REST.
SANITIZED = ("postmaster-killed", "switchover", "node-killed-ttl3", "both-data-lost", "sidecar-restarted",
             "settings-reload-and-restart")
# What `make check-long` runs. The longest cases start early, so that the lanes end together.
CHECK = ("partition-primary-from-all", "pooler-switchover", "doctor-degraded", "diverged-old-primary",
         "container-stop", "all-killed", "node-crashed", "node-killed-ttl3", "sidecar-restarted",
         "postmaster-killed", "standby-killed", "switchover")
# In CI, which has no recorded times: the demo beside the main cases, then the longest, so that the lanes end together.
START_EARLY = ("demo-short", "demo-processes", "debian-package", "upgrade-from-1.2.0", "major-upgrade-16-to-17",
               "restore-before-promotion", "check-patroni")
# These use nothing that lab/processes.py lacks: no images, volumes or packet filters.
WITHOUT_CONTAINERS = ("node-crashed", "postmaster-killed", "switchover", "standby-killed", "standby-stopped",
                      "sidecar-restarted-ttl3", "all-killed", "demo-processes", "pooler-switchover")
# The rows of "Time bounds" in docs/operate/failover.md, and the pooler's bounds.
TIMED = ("postmaster-killed", "dns-down-postmaster-killed", "reader-blocks-replay", "switchover", "container-stop",
         "slow-replay-awaited", "slow-replay-remedy",
         "switchover-archiver-hung", "switchover-consumers-stalled", "restore-command-hung", "node-killed-ttl3",
         "node-killed-ttl10", "node-killed-with-raft-leader-ttl3", "node-killed-with-raft-leader-ttl10",
         "quorum-failover", "stall-fsync", "stall-postmaster-stopped", "stall-unkillable",
         "stall-requests", "standby-stopped", "standby-killed", "standby-returns-with-everything",
         "standby-node-lost", "standby-node-lost-short-lease", "short-lease-node-lost", "short-lease-node-lost-2s",
         "short-lease-node-lost-with-raft-leader", "short-lease-ordinary-day",
         "standby-silent-ttl3", "standby-silent-ttl10", "sidecar-restarted", "witness-lost-ttl10", "pooler-node-lost",
         "pooler-bounds", "backup-async-throughput", "restore-command-hung-with-consumers",
         *(name for name in CASES if name.startswith("partition-")))
# Each of these has a twin with a shorter ttl. CI runs the outage of etcd with the default settings.
TIMED_ONLY = tuple(name for name in CASES if name.endswith(("-ttl10", "-60s")) and name != "failsafe-etcd-stopped-60s")
TIMED = tuple(dict.fromkeys(TIMED + TIMED_ONLY))
# These have a stage of "make check-all" to themselves, and otherwise run only by name.
OWN_STAGE = ("debian-package", "machines-closed", "machines-add-and-renew", "machines-replace",
             "package-etcd", "machines-restore", "machines-upgrade-and-return")
# These files use drivers that refuse fewer than 4096 iterations of SCRAM.
STRICT_DRIVERS = {"commit_drivers", "pooler_advisories", "pooler_drivers", "pooler_logins", "pooler_parameters"}
# The files about fencing and durability. Their cases write and poll at the full rate (lab/pace.py).
FULL_RATE = ("crash", "failover", "failsafe", "losses", "network", "order", "power_loss", "quorum", "schedule",
             "short_lease", "sidecar", "slow_helpers", "stall", "standby", "three", "watchdog")
# The files about rejoining, and such cases in other files. Their copies are also compared page by page.
REJOIN_FILES = ("former_primary", "leftovers", "prepared", "rejoin", "rewind_rejected", "rewound_wal", "standby_ahead",
                "standby_leader_diverged", "unsent_wal")
REJOIN_PREFIXES = ("diverged-", "rewind-")

MARKED = {"main": CHECK, "processes": WITHOUT_CONTAINERS, "sanitized": SANITIZED, "other_postgres": MAIN,
          "other_etcd": MAIN_ETCD, "timed": TIMED, "timed_only": TIMED_ONLY}
SECOND_TIER = tiers.listed(CASES)


def tier(case):
    if case.soak or case.name in TIMED_ONLY:
        return []
    return ["tier2" if case.name in SECOND_TIER or hasattr(sys.modules[case.function.__module__], "NEEDS") else "tier1"]


def describe(case):
    flags = [flag for flag in ("short", "soak", "demo") if getattr(case, flag)]
    return case.name, flags + tier(case) + [marker for marker, names in MARKED.items() if case.name in names]


def named(names):
    unknown = [name for name in names if name not in CASES]
    if unknown:
        pytest.fail(f"no such case: {', '.join(unknown)}; --list shows the cases", pytrace=False)
    return [CASES[name] for name in names]


def select(option):
    if option.cases:
        return named(option.cases)
    if option.main:
        return named(CHECK)
    if option.ci:
        listed = sorted(features.cases_of("integration", CASES), key=lambda name: name not in START_EARLY)
        return named(dict.fromkeys([*CHECK, *listed]))
    if option.features:
        return [case for case in named(features.cases_of("integration", CASES))
                if case.name not in CHECK + OWN_STAGE and not case.demo]
    if option.processes:
        return [case for case in named(WITHOUT_CONTAINERS) if not case.demo]
    if option.sanitized:
        return named(SANITIZED)
    if option.markexpr and not (option.short or option.soak):
        return list(CASES.values())
    if option.timed and not (option.short or option.soak or option.keyword):
        return named(TIMED)
    if (os.environ.get("ETCD") or "3.5") != "3.5" and not option.soak:
        return named(MAIN_ETCD)
    if PG != "17" and not NATIVE:
        return named(MAIN)
    return [case for case in CASES.values() if case.name not in OWN_STAGE
            if option.timed or case.name not in TIMED_ONLY
            if case.soak == option.soak and not case.demo and (case.short or not option.short)]


def close(context, lane, interrupted):
    """A case that failed or timed out may have made more than its context knows, or its own clean-up may fail."""
    try:
        context.close()
    except BaseException:
        interrupted = True
        raise
    finally:
        if interrupted:
            context.stop_writer()
            lane.clear()


@pytest.fixture
def context(case, lane, build, failure, record_property, pytestconfig):
    option = pytestconfig.option
    cases.processes = option.processes or NATIVE
    if cases.processes and case.name not in WITHOUT_CONTAINERS:
        pytest.skip("needs a container engine")
    meter = CpuMeter(lane.name, has_containers=not cases.processes)
    file = case.function.__module__.removeprefix("cases.")
    record_property("case_file", file)
    pace.relaxed = not (option.timed or file in FULL_RATE)
    pace.cheap_logins = pace.relaxed and file not in STRICT_DRIVERS
    faults.injected = faults.Faults()
    lane.prepare()
    if case.demo:  # it creates its own
        lane.remove_network()
    context = cases.Context(case, lane.name, lane.number)
    if file in REJOIN_FILES or case.name.startswith(REJOIN_PREFIXES):
        context.comparison = verdict.compare
    yield context
    meter.stop()
    error = failure()
    folder = build / "integration" / case.name
    try:
        if error or option.logs:
            context.save_logs(folder, error)
        if error:
            record_property("note", f"logs of its nodes: {folder}/")
    finally:
        if error and option.keep:
            context.stop_writer()  # the next case may have the same addresses
            record_property("note", f"kept; remove it with DEMO_NAME={context.name} make demo-down")
        else:
            close(context, lane, interrupted=error is not None)
            if error and ENGINE_ERROR in error:
                lane.move()
    record_property("cpu_containers", round(meter.containers(), 1))
    record_property("cpu_harness", round(meter.harness(), 1))


def test_cluster(case, context, record_property):
    try:
        record_property("words", case.run(context) or "")
    except (Skip, NoHistory) as reason:
        pytest.skip(str(reason))
    idle = faults.injected.ineffective()
    assert case.soak or not idle, "; ".join(idle)  # a random fault can hit a member that is already down
    context.check_primaries()
    if reasons := context.check_copies():
        record_property("note", f"copies not compared: {'; '.join(reasons)}")
    context.check_logs()
