"""The cluster and the workload that a seed draws."""
import dataclasses
import random
from typing import Any

LONG_DELAY_S = 3600
SITE_SLOT = "second_site"


@dataclasses.dataclass(frozen=True)
class Configuration:
    mode: str  # off, on, strict or quorum
    members: int  # with data; there is always a witness as well
    ttl: int
    failsafe: bool
    archive: str  # none, command, backups, or push, which is a command that the members never restore from
    logical_slot: bool
    pooler: bool
    tls: bool
    dns: bool  # the members address each other by name
    rewind: bool
    reclone: str  # none, auto or remove
    delay_s: int  # recovery_min_apply_delay of the last member
    cascade: bool  # the last member streams from n2
    resizable_disks: bool
    checkpoint_timeout_s: int
    wal_mb_per_s: float
    upgrade: bool  # the cluster begins on the latest release
    subtransactions: bool  # its client forces checkpoints, so other seeds must cover the timed ones
    stuck_readers: bool
    shared_buffers_mb: int  # a standby's hint bits reach the disk only on pages that are still dirty
    maximum_lag_mb: int  # most forks discard more than the default of maximum_lag_on_failover
    site_source: str  # of the standby cluster: host, archive or both; none without one
    pooler_mode: str

    def __str__(self) -> str:
        return " ".join(f"{name}={value}" for name, value in dataclasses.asdict(self).items())

    @property
    def standby_cluster(self) -> bool:
        """A second site of two members follows."""
        return self.site_source != "none"

    @property
    def site_streams(self) -> bool:
        return self.site_source in ("host", "both")

    @property
    def site_restores(self) -> bool:
        return self.site_source in ("archive", "both")

    def dynamic_settings(self) -> dict[str, Any]:
        parameters: dict[str, Any] = {"checkpoint_timeout": f"{self.checkpoint_timeout_s}s",
                                      "max_prepared_transactions": 10}
        postgresql = {"use_pg_rewind": self.rewind, "auto_reclone": self.reclone == "auto", "parameters": parameters,
                      "remove_data_directory_on_rewind_failure": self.reclone == "remove",
                      "remove_data_directory_on_diverged_timelines": self.reclone == "remove"}
        if self.logical_slot:
            parameters.update(wal_level="logical", max_replication_slots=15)
        if self.standby_cluster:  # its clones and rewinds wait for a spread checkpoint
            parameters["checkpoint_completion_target"] = 0
        if self.archive in ("command", "push"):
            parameters.update(archive_mode="on", archive_command=ARCHIVE_COMMAND)
        if self.archive == "command":
            postgresql["recovery_conf"] = {"restore_command": RESTORE_COMMAND}
        slots = {"slots": {SITE_SLOT: {"type": "physical", "cluster_type": "primary"}}} if self.site_streams else {}
        return {"ttl": self.ttl, "failsafe_mode": self.failsafe, **mode_settings(self.mode), **slots,
                "maximum_lag_on_failover": self.maximum_lag_mb << 20, "postgresql": postgresql}


# The example of docs/backup/backup.md.
ARCHIVE_COMMAND = ("cmp -s %p /shared/wal/%f || { test ! -f /shared/wal/%f && cp %p /shared/wal/%f.part "
                   "&& mv /shared/wal/%f.part /shared/wal/%f; }")
RESTORE_COMMAND = "cp /shared/wal/%f %p"
SITE_SOURCES = ("host", "host", "archive", "archive", "archive", "both", "none", "none", "none", "none")
MODES = ("off", "on", "strict", "quorum")


def mode_settings(mode: str) -> dict[str, Any]:
    return {"synchronous_mode": "quorum" if mode == "quorum" else mode != "off",
            "synchronous_mode_strict": mode == "strict"}


def draw_configuration(seed: int) -> Configuration:
    dice = random.Random(f"configuration {seed}")
    members = dice.choice([2, 3, 2, 3, 3, 3, 4])
    last = dice.choice(["plain", "plain", "plain", "delayed", "delayed", "cascading"]) if members > 2 else "plain"
    drawn = Configuration(
        mode=dice.choice(MODES),
        members=members,
        ttl=dice.choice([5, 10]),
        failsafe=dice.random() < 0.75,
        archive=dice.choice(["none", "none", "command", "backups"]),
        logical_slot=dice.random() < 0.4,
        pooler=dice.random() < 0.3,
        tls=(tls := dice.random() < 0.3),
        dns=dice.random() < 0.3,
        rewind=dice.random() < 0.85,
        reclone=dice.choice(["none", "auto", "auto", "remove"]),
        delay_s=dice.choice([1, 3, LONG_DELAY_S]) if last == "delayed" else 0,
        cascade=last == "cascading",
        resizable_disks=(resizable_disks := dice.random() < 0.3),
        checkpoint_timeout_s=dice.choice([30, 30, 60, 300]),
        wal_mb_per_s=dice.choice([0.5, 3] if resizable_disks else [0.5, 3, 6, 6]),  # those disks are in memory
        upgrade=(upgrade := dice.random() < 0.15),
        subtransactions=dice.random() < 0.6,
        stuck_readers=dice.random() < 0.5,
        shared_buffers_mb=dice.choice([2, 32, 32]),
        site_source=SITE_SOURCES[int(dice.random() * len(SITE_SOURCES))],
        maximum_lag_mb=dice.choice([1, 64, 64]),
        pooler_mode=dice.choice(["session", "transaction"]),
    )
    if members > 3 or last == "delayed" or tls or upgrade:
        return dataclasses.replace(drawn, site_source="none")
    # A standby that reads the archive before its promotion leaves little of it to be discarded.
    pushes = drawn.site_restores and drawn.archive != "backups"
    return dataclasses.replace(drawn, archive="push") if pushes else drawn
