#include "tests/sim/focus.h"

#include <string.h>

#include "tests/sim/faults.h"
#include "tests/sim/sim.h"

enum { FAULTS_PERMILLE = 750 };

static const struct focus focuses[] = {
    { .name = "upgrades",
      .upgrades = true,
      .faults = { "node dead and back", "sidecar killed for long",
                  "node partitioned from etcd only" } },
    { .name = "restores",
      .restores = true,
      .faults = { "node dead and back", "sidecar killed for long",
                  "node partitioned from etcd only" },
      .late = REQ_TXN,
      .late_purpose = FOR_STEP(STEP_COMMIT_UPGRADE),
      .late_permille = 300,
      .least_ms = 3000,
      .late_ms = 20000 },
    { .name = "asynchronous-restores",
      .restores = true,
      .sync_off = true,
      .faults = { "node dead and back" } },
    { .name = "late-commit",
      .upgrades = true,
      .faults = { "sidecar killed and restarted", "node partitioned from etcd only" },
      .late = REQ_TXN,
      .late_purpose = FOR_STEP(STEP_COMMIT_UPGRADE),
      .late_permille = 900,
      .least_ms = 3000,
      .late_ms = 20000 },
    /* A deposed Raft leader answers a keepalive, and its successor the read that follows. Only the first
     * attempt of a round can meet this, so the election has to fit between two rounds. */
    { .name = "deposed-leader",
      .ttl_ms = 30000,
      .faults = { "etcd's raft leader hangs and answers keepalives" },
      .exact_expiry = true,
      .kills = AFTER_ELECTION },
    /* An answer that took long makes a lease longer than etcd's. */
    { .name = "slow-renewal",
      .exact_expiry = true,
      .faults = { "node partitioned from etcd only", "sidecar killed for long" },
      .late = REQ_TXN,
      .late_purpose = FOR_RENEWAL,
      .late_permille = 500,
      .late_ms = 2500 },
    /* A raft leader that stood still ends by its own clock what its successor has renewed. */
    { .name = "early-expiry",
      .faults = { "etcd's raft leader hangs and answers keepalives", "etcd frozen everywhere",
                  "node frozen and thawed", "raft leadership moved to the primary" } },
    /* A stalled primary is killed while its standbys change, or while a move is requested. */
    { .name = "stalls",
      .faults = { "postmaster stopped or disk hung", "switchover asked for",
                  "node partitioned from other Postgres only", "synchronous settings changed" } },
    { .name = "sites",
      .sites = true,
      .strict = true,
      .faults = { "node partitioned from other Postgres only", "node dead and back",
                  "sidecar killed for long", "synchronous settings changed" } },
    { .name = "paused", .paused = true },
    { .name = "paused-asynchronous", .paused = true, .sync_off = true },
    { .name = "paused-quorum", .paused = true, .quorum = true },
    /* A promotion may need the archive, which hangs or has a fatal restore_command. */
    { .name = "archive-outages",
      .sync_off = true,
      .faults = { "archive hangs", "starts fail", "node dead and back",
                  "node partitioned from other Postgres only" } },
    { .name = "broken-handovers",
      .sync_off = true,
      .faults = { "switchover asked for", "node partitioned from other Postgres only" } },
    { .name = "lost-wal",
      .faults = { "candidate dies before S4", "former primary loses archived WAL",
                  "archive hangs" } },
    /* An administrator chooses again while a promotion that rests on the first request is under way. */
    { .name = "second-thoughts",
      .faults = { "all of /sync dead, a failover to another asked for",
                  "failover withdrawn before S4", "node dead and back" },
      .late = REQ_TXN,
      .late_purpose = FOR_STEP(STEP_WRITE_SYNC),
      .late_permille = 500,
      .late_ms = 800 },
    { .name = "early-failover", .faults = { "leader dead, a failover asked for at once" } },
    { .name = "failed-starts",
      .faults = { "starts fail", "node dead and back", "observations late or unknown" } },
    { .name = "backlog",
      .faults = { "replay slow, paused or delayed", "node dead and back", "postmaster killed",
                  "node partitioned from other Postgres only" },
      .quorum = true },
    { .name = "late-observations",
      .faults = { "observations late or unknown", "node dead and back", "switchover asked for",
                  "postmaster killed" } },
    { .name = "by-hand",
      .faults = { "server started by hand in pause", "observations late or unknown",
                  "sidecar killed for long", "node partitioned from etcd only" } },
    { .name = "async-failovers",
      .faults = { "node partitioned from other Postgres only", "node dead and back",
                  "node partitioned from everything", "replay slow, paused or delayed" },
      .sync_off = true },
    { .name = "backlog-past-fork",
      .faults = { "delayed standbys get WAL that the next primary lacks" } },
    /* A standby that is connected and confirms commits leaves a set of three. */
    { .name = "sync-shrinks",
      .faults = { "node stopped in order", "restart, reload or reinit asked for", "disk slow" },
      .wide = true },
    /* The primary restarts with commits that wait for its last standby, which is cut off. */
    { .name = "strict-restarts",
      .strict = true,
      .faults = { "node partitioned from other Postgres only",
                  "node partitioned from other Postgres only", "backend crashed",
                  "restart, reload or reinit asked for" } },
    { .name = "hung-disks", .faults = { "postmaster stopped or disk hung" } },
    { .name = "ttl-changes", .faults = { "ttl changed for a while" } },
    /* Nobody but the guard can end Postgres in time, and it was told of the longer lease. */
    { .name = "ttl-changes-unattended",
      .faults = { "ttl changed for a while", "sidecar killed for long", "sidecar stopped (SIGSTOP)",
                  "node partitioned from etcd only" } },
    { .name = "restored", .faults = { "etcd set back to an older state", "switchover asked for" } },
    /* What a former process of this name had in mind arrives late. */
    { .name = "two-processes",
      .faults = { "two processes of one name", "data of a standby lost", "node dead and back" } },
    /* A release arrives after its sender, whom nobody could replace, has started again. */
    { .name = "held-release",
      .faults = { "postmaster killed", "switchover asked for",
                  "node partitioned from other Postgres only", "node dead and back" },
      .sync_off = true,
      .late = REQ_TXN,
      .late_purpose = FOR_STEP(STEP_RELEASE_KEY),
      .late_permille = 1000,
      .least_ms = 15000,
      .late_ms = 30000,
      .holds = true },
    /* A key that vanished is given up with its lease, and taken again before the revocation arrives. */
    { .name = "late-revoke",
      .exact_expiry = true,
      .faults = { "leader key deleted by hand" },
      .late = REQ_REVOKE,
      .late_permille = 800,
      .late_ms = 20000 },
    /* A member forgets its promise while the primary's deadline rests on it. */
    { .name = "promise-forgotten",
      .faults = { "primary's keepalives lost" },
      .failsafe = true,
      .exact_expiry = true,
      .kills = AFTER_ROUND | AFTER_PROMISE },
    /* The replies of a round take long. */
    { .name = "slow-round",
      .faults = { "primary's keepalives lost" },
      .failsafe = true,
      .kills = AFTER_ROUND,
      .late_answer_ms = 2000 },
    /* Without /sync to keep it out, a member that has promised nothing is added to /failsafe. */
    { .name = "member-returns",
      .faults = { "member returns while promises hold the lease" },
      .failsafe = true,
      .sync_off = true,
      .kills = AFTER_NAMING },
    /* Without /sync to keep it out, a member comes back that /failsafe has not dropped yet. */
    { .name = "late-failsafe-write",
      .faults = { "node partitioned from everything", "node dead and back",
                  "etcd frozen everywhere" },
      .failsafe = true,
      .sync_off = true,
      .late = REQ_TXN,
      .late_purpose = FOR_FAILSAFE,
      .late_permille = 800,
      .late_ms = 30000 },
    /* The sidecar ends between the mark's end and the deadline that the next renewal brings. */
    { .name = "pause-unattended",
      .kills = AFTER_UNMARKING,
      .faults = { "cluster paused", "sidecar killed for long",
                  "node partitioned from etcd only" } },
    /* The data are lost while the primary, or its checkpointer, cannot shrink /sync. */
    { .name = "data-lost",
      .faults = { "data of a standby lost", "node dead and back", "checkpointer busy" } },
    /* The witness helps a member to lead that lacks what was committed with the former witness. */
    { .name = "empty-witness",
      .faults = { "witness dead and back with an empty disk", "node partitioned from everything",
                  "node dead and back" } },
    /* A take arrives long after it was sent. */
    { .name = "held-take",
      .faults = { "switchover asked for", "leader key deleted by hand", "node dead and back" },
      .late = REQ_TXN,
      .late_purpose = FOR_STEP(STEP_ACQUIRE_KEY),
      .late_permille = 400,
      .late_ms = 20000,
      .holds = true },
    /* The same for a primary that takes its vanished key again, which does not compare the trace. */
    { .name = "held-retake",
      .faults = { "etcd frozen everywhere", "switchover asked for", "leader key deleted by hand",
                  "lease revoked while promises hold it" },
      .failsafe = true,
      .sync_off = true,
      .late = REQ_TXN,
      .late_purpose = FOR_STEP(STEP_ACQUIRE_KEY),
      .late_permille = 500,
      .late_ms = 40000,
      .holds = true },
    /* The cluster is paused while a take is on its way. */
    { .name = "pause-during-take",
      .faults = { "cluster paused", "node dead and back", "leader key deleted by hand" },
      .late = REQ_TXN,
      .late_purpose = FOR_STEP(STEP_ACQUIRE_KEY),
      .late_permille = 800,
      .late_ms = 3000 },
    /* A write of /sync arrives after later ones. */
    { .name = "held-sync",
      .faults = { "node partitioned from other Postgres only", "node dead and back" },
      .late = REQ_TXN,
      .late_purpose = FOR_STEP(STEP_WRITE_SYNC),
      .late_permille = 400,
      .late_ms = 30000,
      .holds = true },
    /* A standby replaces its data while the write that adds it to /sync is on its way. */
    { .name = "reclone-during-growth",
      .faults = { "standby reinitialised as /sync grows",
                  "node partitioned from other Postgres only" },
      .late = REQ_TXN,
      .late_purpose = FOR_STEP(STEP_WRITE_SYNC),
      .late_permille = 800,
      .late_ms = 3000 },
    /* A candidate decides on a table in which only the leader key is up to date. */
    { .name = "sync-missed", .faults = { "watches miss that /sync shrinks" } },
    { .name = "failsafe-missed",
      .faults = { "watches miss that /failsafe shrinks" },
      .spares_non_voters = true,
      .failsafe = true,
      .sync_off = true },
    { .name = "renewals-missed", .faults = { "watches miss renewals, then the lease ends early" } },
    /* The primary reaches some members but not etcd. */
    { .name = "failsafe-partition",
      .faults = { "node partitioned from etcd only", "node's network flapping" },
      .failsafe = true },
    /* A restarted sidecar cannot reach etcd to adopt the key. */
    { .name = "restart-cut-off",
      .faults = { "sidecar killed and restarted", "sidecar stopped (SIGSTOP)" },
      .cuts_killed = true },
    /* A standby that /sync names comes back with older data as the primary is lost. */
    { .name = "volume-set-back",
      .faults = { "volume of a standby set back", "node dead and back" } },
    /* A stop that no sidecar carries out. */
    { .name = "stop-unattended",
      .faults = { "node stopped in order", "sidecar killed for long",
                  "sidecar stopped (SIGSTOP)" } },
    /* Backends outlive their postmaster. */
    { .name = "orphaned-backends",
      .faults = { "postmaster killed", "backend does not end when told" } },
    /* A reinit is requested while the keys of a dead leader remain. */
    { .name = "reinit-without-leader",
      .faults = { "data directory broken or foreign", "restart, reload or reinit asked for",
                  "node dead and back" } },
    /* /sync grows again and again while the primary is slow to apply settings. */
    { .name = "slow-growth",
      .faults = { "checkpointer busy", "disk slow", "node partitioned from other Postgres only" } },
    /* The voters and their number change again and again, while some of them lag. */
    { .name = "quorum-changes",
      .faults = { "synchronous settings changed", "disk slow",
                  "node partitioned from other Postgres only", "sidecar killed and restarted" },
      .quorum = true },
    /* The same, and writes of /sync arrive after later ones. */
    { .name = "quorum-held-sync",
      .faults = { "synchronous settings changed", "node partitioned from other Postgres only",
                  "disk slow" },
      .quorum = true,
      .late = REQ_TXN,
      .late_purpose = FOR_STEP(STEP_WRITE_SYNC),
      .late_permille = 300,
      .late_ms = 30000,
      .holds = true },
    /* The primary is lost, or hands over, while the voters are at different positions. */
    { .name = "quorum-race",
      .faults = { "postmaster killed", "disk slow", "node partitioned from other Postgres only",
                  "switchover asked for" },
      .quorum = true },
    { .name = "short-lease",
      .short_lease = true,
      .ttl_ms = 10000,
      .faults = { "node partitioned from everything", "node's packets lost one way",
                  "node's network flapping", "sidecar killed and restarted" },
      .cuts_killed = true },
    { .name = "short-lease-changes",
      .short_lease = true,
      .ttl_ms = 10000,
      .faults = { "node partitioned from everything", "ttl changed for a while",
                  "postmaster killed", "restart, reload or reinit asked for" } },
    { .name = "slow-grants",
      .short_lease = true,
      .ttl_ms = 10000,
      .faults = { "node partitioned from everything", "node's network flapping" },
      .late_answer_ms = 490 },
    /* The grantor's release arrives long after the leader can be reached again. */
    { .name = "held-grantor-release",
      .short_lease = true,
      .ttl_ms = 10000,
      .faults = { "leader cut off for a moment", "leader cut off for a moment", "cluster paused" },
      .late = REQ_TXN,
      .late_purpose = FOR_STEP(STEP_RELEASE_LOST_KEY),
      .late_permille = 900,
      .least_ms = 2000,
      .late_ms = 12000 },
    { .name = "network-outages",
      .short_lease = true,
      .alone = true,
      .ttl_ms = 10000,
      .faults = { "whole network down" } },
};

const struct focus *focus_named(const char *name)
{
    for (size_t at = 0; at < sizeof(focuses) / sizeof(focuses[0]); at++)
        if (strcmp(focuses[at].name, name) == 0)
            return &focuses[at];
    return NULL;
}

int focus_draw_fault(const struct focus *focus, struct rng *rng)
{
    if (focus == NULL || !(rng_chance(rng, FAULTS_PERMILLE) || focus->alone))
        return -1;
    int n = 0;
    while (n < FOCUS_FAULTS && focus->faults[n] != NULL)
        n++;
    return fault_kind_named(focus->faults[rng_range(rng, 0, n - 1)]);
}

int64_t focus_late_us(const struct focus *focus, struct rng *rng, const struct request *request)
{
    if (focus == NULL || focus->late_ms == 0 || request->kind != focus->late ||
        (request->kind == REQ_TXN && request->purpose != focus->late_purpose) ||
        !rng_chance(rng, focus->late_permille))
        return 0;
    return rng_range(rng, MS(focus->least_ms) + 1, MS(focus->late_ms));
}
