#pragma once
/* The one judge of whether this member has diverged. It compares the local WAL with a source's by the
 * content of the timeline histories. A stopped server's WAL can go on past its control file's position;
 * admission.h covers that.
 *
 * Callers differ only in the evidence that they need. divergence.h has those that combine several.
 *
 *   To                        Sources           Evidence
 *   repair a running standby  the leader        any verdict; only DIVERGED allows a clone
 *   repair any other server   the one followed  if it is held, its files instead
 *   report that in a pause    the leader        DIVERGED, or a doubt about its files
 *   run crash recovery        the one followed  DIVERGED, because recovery writes WAL
 *   restart it held           all but archive   unreplayed WAL too: a needless hold loses nothing
 *   end its own restarts      all               DIVERGED; the leader's lasts until replay resumes
 *   report a stall            the leader        DIVERGED, from a running leader in a trusted etcd
 *   report a conflict         the archive       DIVERGED; it may be a copy's, so nothing is repaired
 *   bar it from leading       etcd              DIVERGED, because no leader is left to ask */

#include "cluster/timeline_reuse.h"
#include "sidecar/core/decide.h"
#include "sidecar/core/view/view.h"

enum history_source {
    HISTORY_OF_LEADER,
    HISTORY_OF_REMOTE,  /* a standby cluster's remote primary, once this member cannot follow it */
    HISTORY_OF_ARCHIVE, /* the newest that a standby cluster's restore_command delivers */
    HISTORY_OF_ETCD,    /* /history, which outlasts the leader */
};

enum history_verdict {
    HISTORY_SAME,         /* the local WAL is part of the source's history */
    HISTORY_DIVERGED,     /* this member has WAL that the source lacks */
    HISTORY_NEEDS_SEARCH, /* this running standby has bytes past the fork that it has not replayed */
    HISTORY_UNKNOWN,      /* the source's history or the end of the local WAL is not known */
};

enum history_verdict history_compare(const struct view *view, enum history_source source);
static inline bool history_has_diverged(const struct view *view, enum history_source source)
{
    return history_compare(view, source) == HISTORY_DIVERGED;
}
/* This member has received bytes that the archive's history lacks, if only a part of a record. */
bool history_of_archive_lacks_bytes(const struct view *view);
/* The source that this member gets its WAL from. */
enum history_source history_followed(const struct view *view);

/* Returns the leader's timeline history, or NULL if at most its timeline number is known. */
const struct timeline *history_of_leader(const struct view *view);
/* The remote primary has stated that it is on the standby leader's timeline (I2). */
bool history_of_leader_is_confirmed(const struct view *view);
/* Returns the LSN at which the leader's history forks from ours, or LSN_NONE if it is not known. */
lsn_t history_fork_lsn(const struct view *view);
/* If the leader has skipped this member's timeline, returns the last that both have; else 0. */
uint32_t history_last_common_timeline(const struct view *view);
/* The last entry of /history differs from that of the local timeline history. */
bool history_key_is_outdated(const struct view *view);

/* WAL is sent up to the end of a record or of a page, so any other position ends a record. */
bool lsn_ends_record(lsn_t position);

/* Returns the highest timeline of which this member has WAL, replayed or not. */
uint32_t history_own_latest_timeline(const struct pg_view *pg);
/* Returns the highest timeline on which this cluster is known to have had a primary (V3). */
uint32_t history_latest_timeline(const struct dcs_view *dcs);
/* This member is on that timeline, or on a later one that was not published. */
bool history_is_latest(const struct view *view);
