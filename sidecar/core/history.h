#pragma once
/* Our WAL against the leader's (design part 6): by content of the histories, never by guess. */
#include <stdbool.h>

#include "sidecar/core/decide.h"
#include "sidecar/core/view.h"

enum history_verdict {
    HISTORY_SAME,     /* our WAL is on the leader's way: follow */
    HISTORY_DIVERGED, /* it holds what the leader does not have */
    HISTORY_SURPLUS,  /* a standby has received such WAL, and has not replayed any of it */
    HISTORY_UNKNOWN,  /* the leader's history is not known, or our end is not */
};

/* The content of the leader's history is known, not only its number. */
bool history_is_told(const struct view *view);
enum history_verdict history_against_leader(const struct view *view);
/* Where the leader's history leaves ours; LSN_NONE: it is not known. */
lsn_t history_fork(const struct view *view);

/* A stopped server may have WAL past the leader's fork, and it has not been searched yet. */
bool history_needs_search(const struct view *view);

/* What is to be done about a verdict that is not HISTORY_SAME: trim the WAL, rewind, clone again, or wait
 * and say why. I2: only HISTORY_DIVERGED allows a clone. Always true. */
bool history_mend(const struct view *view, struct decision *decision, enum history_verdict verdict);

/* Nothing diverged, but what comes next is nowhere to be had: clone again where the configuration allows
 * that for a member that cannot follow; else false. */
bool history_wal_missing(const struct view *view, struct decision *decision);

/* pg_rewind has failed, was interrupted, or keeps leaving this member diverged. */
bool history_rewind_failed(const struct view *view);

/* auto_reclone allows a clone beside the old data. */
bool history_may_set_aside(const struct view *view);

/* Copies a name into a decision's field. */
void text_into(char to[LIMIT_NAME], const char *from);

/* Part of a reason: why there is no automatic reclone, or "". */
const char *history_room_note(const struct view *view);
