#pragma once
/* The completion conditions of plan steps. A condition is a pure function of the latest view. It is
 * evaluated in every cycle until it holds after the step's operation has ended, until it fails, or
 * until the step's deadline passes. A step without a condition returns AWAIT_YES. The sidecar and
 * the simulation share this code. */
#include "sidecar/core/plan/plan.h"
#include "sidecar/core/view/view.h"

enum await {
    AWAIT_NOT_YET,
    AWAIT_YES,
    /* The condition can no longer be met. The step fails, even if its operation is still
     * running. */
    AWAIT_FAILED,
};

/* One round of STEP_AWAIT_REPLAY. */
struct replay_round {
    lsn_t goal;
    struct mono began;   /* 0: none has */
    int64_t previous_ms; /* the duration of the round before */
    lsn_t lowest;        /* the least that was left to replay, first seen at fell_at */
    struct mono fell_at;
    lsn_t least_backlog; /* the same for all WAL, over all rounds */
    struct mono backlog_fell_at;
};

/* State that a running plan passes from one step to the next. */
struct plan_memory {
    /* The primary's flush LSN, which STEP_READ_FLUSH read after commits were seen to wait (S2). */
    lsn_t flush;
    int64_t sync_mod_revision; /* of this plan's last write of /sync; 0: none */
    /* The revision of /config when the plan began (L8). Acquiring the leader key compares it. */
    int64_t config_mod_revision;
    bool reinit; /* these two as in view->requests when the plan began */
    int64_t reinit_unsearched;
    int64_t data_id_revision; /* of this plan's new data ID, written at data_id_at; 0: none */
    struct mono data_id_at;
    int64_t pause;              /* ID of this plan's request to pause the poolers; 0: none */
    struct mono upgrade_began;  /* when the pause of an upgrade began */
    uint32_t archived_timeline; /* the highest that STEP_LIST_TIMELINES found; 0: not known */
    uint32_t reserved_timeline; /* the one that this plan recorded for its promotion; 0: none */
    struct replay_round replay_round;
    bool wal_appended; /* STEP_FETCH_WAL has added WAL that the standby does not report */
    bool catching_up;  /* the source of STEP_CATCH_UP was still ahead when that step began */
};

enum await step_check_condition(const struct view *view, const struct step *step,
                                const struct plan_memory *memory);

/* Has that member reported this stopped primary's shutdown checkpoint record? */
bool standby_has_shutdown_record(const struct view *view, const char *name);
/* Returns the standbys in /sync that have received this primary's shutdown checkpoint record, and
 * therefore all of its WAL. */
struct names standbys_with_shutdown_record(const struct view *view);
