#pragma once
/* Compares this member's WAL with the leader's by the content of the timeline histories. A
 * stopped server's WAL can go on past its control file's position; admission.h covers that. */
#include <stdbool.h>

#include "cluster/timeline_reuse.h"
#include "sidecar/core/decide.h"
#include "sidecar/core/view/view.h"

enum history_verdict {
    HISTORY_SAME,         /* the local WAL is part of the leader's history */
    HISTORY_DIVERGED,     /* this member has WAL that the leader lacks */
    HISTORY_NEEDS_SEARCH, /* this running standby has bytes past the fork that it has not replayed */
    HISTORY_UNKNOWN,      /* the leader's history or the end of the local WAL is not known */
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

/* WAL is sent up to the end of a record or of a page, so any other position ends a record. */
bool received_ends_record(const struct pg_view *pg);
/* This running standby has a record past the point where the cluster left its timeline. Unlike the
 * verdicts, this needs no leader. */
bool history_is_past_fork(const struct view *view);

/* Returns the highest timeline of which this member has WAL, replayed or not. */
uint32_t history_own_latest_timeline(const struct pg_view *pg);
/* Returns the highest timeline on which this cluster is known to have had a primary (V3). */
uint32_t history_latest_timeline(const struct dcs_view *dcs);
/* This member is on that timeline, or on a later one that was not published. */
bool history_is_latest(const struct view *view);
