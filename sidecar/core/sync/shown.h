#pragma once
/* A start or a crash recovery shows the commits that were still waiting for a standby. This finds
 * the members of /sync that may lack one of those (S13). */
#include "cluster/wal_record.h"
#include "sidecar/core/sync/follower.h"

/* A search of the WAL, which begins zeroed. The positions are the ends of records. */
struct shown_search {
    lsn_t last_commit;
    lsn_t shown; /* the last commit before a start; LSN_NONE: there is none */
};

/* Returns the position up to which /sync is known to have the WAL, where the search begins.
 * UINT64_MAX if there is nobody to judge. `followers` are those of followers_fill_view. */
lsn_t shown_search_start(const struct follower followers[LIMIT_MEMBERS], const struct view *view);
/* Takes the records of the resource managers XLOG and Transaction, in order. */
void shown_search_add(struct shown_search *search, const struct wal_record *record);

/* Sets shows_unconfirmed and each peer's lacks_shown_since. `at` is as in followers_fill_view. */
void shown_fill_view(lsn_t shown, const struct follower followers[LIMIT_MEMBERS], struct mono at,
                     struct view *view);

#define SHOWN_WITHHELD                                                                             \
    "may lack commits that the primary's restart has made visible, and is not receiving them"

/* Must this member of /sync leave it for that reason? `peer` is NULL if it has no key at all. */
bool shown_is_withheld_from(const struct view *view, const struct peer *peer);
/* Returns the standbys of /sync of which that is not true. */
struct names shown_spared_standbys(const struct view *view);
