#!/usr/bin/env python3
"""coverage.py BUILD: which branches the unit tests and the simulation took.

Counts gcov's branches by folder, writes those that nobody took to BUILD/missed.txt and fails
below the floors. Assertions are compiled out of this build. A branch that cannot be taken
carries its excuse in the source: a comment that begins with "coverage:" on its line.
"""
import collections
import json
import pathlib
import subprocess
import sys

# All of the pure part. Elsewhere what is reached, less what chance may take: raise a floor when you can. Much of what
# is low here is what integration tests run.
FLOORS = {"sidecar/core": 100, "sidecar/postgres/slots/rules": 100,
          "lib/cluster": 100, "backup/core": 90, "backup": 15, "pooler/core": 100, "pooler": 10,
          "controller": 70, "controller/core": 96, "controller/kube": 78, "controller/pki": 70, "lib/status": 79,
          "controller/dcs": 62, "ctl": 17, "lib/base": 59, "lib/etcd": 81, "lib/http": 90, "lib/json": 91, "lib/loop": 78,
          "lib/settings": 89, "sidecar": 22, "sidecar/act": 74, "sidecar/api": 72, "sidecar/etcd_member": 79,
          "guard": 34, "sidecar/observe": 89, "sidecar/postgres": 45, "sidecar/postgres/storage": 28, "ctl/doctor": 54}
# Folders that share one floor.
COUNTED_WITH = {"lib/postgres": "sidecar/postgres", "lib/pki": "controller/pki",
                "sidecar/guard_client": "guard", "sidecar/core/membership": "sidecar/etcd_member",
                **{f"sidecar/core/{part}": "sidecar/core" for part in
                   ("view", "rules", "plan", "lease", "election", "sync", "rejoin", "health", "upkeep", "operations",
                    "upgrade", "remote")},
                **{f"controller/{part}": "controller" for part in ("config", "members", "secrets", "status")},
                **{f"sidecar/{part}": "sidecar" for part in ("backup", "config", "replay", "report", "state")},
                **{f"sidecar/postgres/{part}": "sidecar/postgres"
                   for part in ("access", "conf", "datadir", "declared", "installation", "passwords", "pooler", "probe",
                                "remote", "slots", "steps", "unsent_wal", "upgrade", "warm", "watch")}}
EXCUSE = "/* coverage:"

build = pathlib.Path(sys.argv[1])
objects = build / "obj"
source_lines = {}


def excused(path, number):
    if path not in source_lines:
        source_lines[path] = pathlib.Path(path).read_text().splitlines()
    return EXCUSE in source_lines[path][number - 1]


def branches():
    """(source, line, function, index, taken) of each branch of each program source."""
    notes = [n for n in sorted(objects.rglob("*.gcno")) if n.relative_to(objects).parts[0] != "tests"]
    for note in notes:
        own = str(note.relative_to(objects).with_suffix(".c"))
        if not pathlib.Path(own).exists():  # the object of a source that has been moved or deleted
            continue
        # Tests that drop root create these in advance (tests/unit/support/pg_node.c); gcov rejects an empty one.
        counts = note.with_suffix(".gcda")
        if counts.exists() and counts.stat().st_size == 0:
            counts.unlink()
        said = subprocess.run(["gcov", "-b", "-j", "-t", str(note)], capture_output=True, text=True, check=True).stdout
        for file in json.loads(said)["files"]:
            if file["file"] != own:
                continue
            for line in file["lines"]:
                for index, branch in enumerate(line["branches"]):
                    if not branch["throw"]:
                        yield own, line["line_number"], line.get("function_name", "?"), index, branch["count"] > 0


taken, total, missed = collections.Counter(), collections.Counter(), []
for source, number, function, index, was_taken in branches():
    if not was_taken and excused(source, number):
        continue
    folder = str(pathlib.Path(source).parent)
    folder = COUNTED_WITH.get(folder, folder)
    total[folder] += 1
    if was_taken:
        taken[folder] += 1
    else:
        missed.append(f"{source}:{number}: {function}: branch {index}")

(build / "missed.txt").write_text("\n".join(missed) + "\n")
failed = 0
for folder in sorted(total):
    share = 100.0 * taken[folder] / total[folder]
    below = share < FLOORS.get(folder, 0)
    failed += below
    print(f"{folder:24} {taken[folder]:6} of {total[folder]:6} branches {share:6.1f} %"
          + (f"   FAIL: the floor is {FLOORS[folder]} %" if below else ""))
print(f"what nobody took: {build}/missed.txt ({len(missed)} branches)")
sys.exit(failed != 0)
