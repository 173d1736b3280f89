#pragma once
/* Compares this member's WAL with the leader's by the content of the timeline histories, and
 * decides how a diverged member rejoins (docs/internals/design.md, "Rejoining"). */
#include <stdbool.h>

#include "sidecar/core/decide.h"
#include "sidecar/core/view/view.h"

enum history_verdict {
    HISTORY_SAME,                /* the local WAL is part of the leader's history */
    HISTORY_DIVERGED,            /* this member has WAL that the leader lacks */
    HISTORY_DIVERGED_UNREPLAYED, /* the same, but this standby has not replayed any of it */
    HISTORY_UNKNOWN,             /* the leader's history or the end of the local WAL is not known */
};

/* Returns the leader's timeline history, or NULL if at most its timeline number is known. */
const struct timeline *history_of_leader(const struct view *view);
enum history_verdict history_compare_with_leader(const struct view *view);
/* Returns the LSN at which the leader's history forks from ours, or LSN_NONE if it is not known. */
lsn_t history_fork_lsn(const struct view *view);
/* If the leader has skipped this member's timeline, returns the last that both have; else 0. */
uint32_t history_last_common_timeline(const struct view *view);
/* The last entry of /history differs from that of the local timeline history. */
bool history_key_is_outdated(const struct view *view);

/* A stopped standby may have WAL past the leader's fork, and it has not been searched yet. */
bool history_needs_wal_search(const struct view *view);

/* Decides how to handle a verdict other than HISTORY_SAME: trim the WAL, rewind, clone again, or
 * wait and give the reason. I2: only HISTORY_DIVERGED allows a clone. Always returns true. */
bool history_decide_repair(const struct view *view, struct decision *decision,
                           enum history_verdict verdict);

/* Decides to clone again if the leader no longer has the WAL that this standby needs and the
 * configuration allows a clone. Otherwise returns false. */
bool history_decide_wal_missing(const struct view *view, struct decision *decision);

/* The history of `source` has a different timeline with the number of `own`. PostgreSQL streams it
 * over the local WAL, so pg_rewind either does nothing or cannot find the changed pages. */
bool history_reuses_number(const struct timeline *source, const struct timeline *own);

/* pg_rewind has failed, was interrupted, or keeps leaving this member diverged. */
bool history_rewind_failed(const struct view *view);

/* May auto_reclone move the old data aside and clone? */
bool history_may_move_data_aside(const struct view *view);
/* Once per cycle. Notes that a clone has streamed. */
void history_update_memory(struct view *view);
/* Two clones in a row have not streamed, as when a replica method restores a diverged backup. */
bool history_clones_are_futile(const struct view *view);

/* Copies a member name into a field of a decision. */
void copy_member_name(char to[LIMIT_NAME], const char *from);

/* Returns a clause for a decision's reason if a lack of space prevents auto_reclone, or "". */
const char *history_no_space_text(const struct view *view);

/* Returns the highest timeline on which this cluster is known to have had a primary (V3). */
uint32_t history_latest_timeline(const struct dcs_view *dcs);
/* This member is on that timeline, or on a later one that was not published. */
bool history_is_latest(const struct view *view);
