#pragma once
/* What the seeds have exercised. A run of many seeds fails if a count stays at zero. */
#include <stdint.h>

#include "tests/sim/evidence.h"
#include "tests/sim/flags.h"
#include "tests/sim/formation.h"
#include "tests/sim/sources.h"

enum { RULES_MAX = 96, FAULTS_MAX = 96 };

#define SITUATIONS(X)                                                                              \
    X(START_FAILED, "a start failed")                                                              \
    X(THIRD_START_FAILED, "a third start in a row failed")                                         \
    X(BACKLOG_AT_PROMOTION, "a promotion had to replay a backlog")                                 \
    X(BACKLOG_AT_START, "a standby started with a backlog")                                        \
    X(CATCH_UP, "a successor streamed from a standby that was ahead")                              \
    X(OLD_TIMELINE, "a diverged standby showed as streaming")                                      \
    X(ARCHIVE_FATAL, "fatal restore_command bypassed")                                             \
    X(CLOSED_PROMOTED, "a standby that never opened was promoted")                                 \
    X(CASCADE, "a standby followed its tag replicatefrom")                                         \
    X(CASCADE_PROMOTED, "a cascading standby's upstream was promoted")                             \
    X(UNMANAGED_STANDBY, "a standby was started by hand")                                          \
    X(UNMANAGED_PRIMARY, "a primary was started by hand")                                          \
    X(UNMANAGED_STOPPED, "the sidecar stopped such a server")                                      \
    X(AWAITS_LIMITS, "replay paused for higher limits")                                            \
    X(LIMITS_IN_PROMOTION, "a promotion replayed the higher limits")                               \
    X(ARCHIVE_READ, "a standby read WAL from the archive")                                         \
    X(YIELDED, "a candidate yielded to a member with all commits")                                 \
    X(CANDIDATE_KILLED, "a candidate died before S4")                                              \
    X(LOST_ARCHIVED_WAL, "a former primary lost WAL that the archive keeps")                       \
    X(TWIN_ASKED, "a refusal was put to a twin without memory")                                    \
    X(RESTARTED_IN_REFUSAL, "a sidecar restarted while it refused to lead")                        \
    X(TIMELINE_GIVEN_UP, "a standby leader gave up the timeline that it aimed at")                 \
    X(RETURNED_SHORT, "the last leader's data returned without its last WAL")                      \
    X(PROBED_IN_VAIN, "a silent standby's node answered no probe")                                 \
    X(SHORT_RETURNED, "a leader returned its short lease")                                         \
    X(SHORT_REWRITTEN, "a leader rewrote the holder record to end one")                            \
    X(CONTINUED, "a halted primary continued")                                                     \
    X(PAUSED_FAILOVER, "a failover gave a paused cluster its primary")                             \
    X(PAUSED_RESTART, "a restart gave a paused cluster its primary")                               \
    X(PAUSED_PROMOTION, "a paused standby cluster was promoted")
#define SITUATION_ENUM(name, text) SITUATION_##name,
enum situation { SITUATIONS(SITUATION_ENUM) SITUATION_MAX };

struct counters {
    uint64_t fault[FAULTS_MAX];
    uint64_t rule[RULES_MAX];
    uint64_t step[STEP_MAX];
    uint64_t situation[SITUATION_MAX];
    uint64_t irreversible[IRREVERSIBLE_MAX];
    uint64_t impaired[SOURCE_MAX]; /* readings that were late or unknown */
    struct formation_counts formation;
    struct flags flags;
    uint64_t rounds, lifts, retakes; /* L6, L8 */
    uint64_t forgiven, leader_changes, promotions, acked, events, cycles;
};

void counters_print(const struct counters *counters);
/* Prints a line for each count that is zero, and returns their number. */
int counters_print_missing(const struct counters *counters);
