#pragma once
/* Polls our etcd, the member list, the other sidecars and the disk, and fills in the view. Each
 * response triggers the cycle. */
#include "etcd/members.h"
#include "sidecar/etcd_member/member_io.h"

enum { MEMBER_IDLE_MS = 2000 }; /* cycle interval while nothing changes */

struct observer;

/* Borrows `io`, and puts the configured members into `view`. */
struct observer *observer_new(const struct member_io *io, struct member_view *view);
void observer_free(struct observer *observer);

/* Fills in what was polled. Call it first, with view->now and view->stopping already set. */
void observer_fill_view(const struct observer *observer, struct member_view *view);
/* Sends the requests that are due, given that the cycle runs every `interval_ms`. */
void observer_poll(struct observer *observer, int64_t interval_ms, bool no_space);

/* The last status response of our etcd. */
const struct etcd_status_result *observer_status(const struct observer *observer);
/* The etcd endpoint of the configured member at this index. */
int observer_endpoint(const struct observer *observer, size_t at);
bool observer_peer_wants_to_join(const struct observer *observer);

/* Reads the member list again soon. */
void observer_refresh_member_list(struct observer *observer);
/* Rereads the member list soon, and distrusts the cached one, which predates an operation. */
void observer_invalidate_member_list(struct observer *observer);
/* Polls all peers again; a rebuild waits for their new responses (E4). */
void observer_repoll_peers(struct observer *observer);
/* Polls the database sizes again, because a defragmentation makes them obsolete. */
void observer_invalidate_db_sizes(struct observer *observer);
/* Records an attempt to defragment member `id` under NOSPACE, whatever the result (E5). */
void observer_record_defrag_attempt(struct observer *observer, uint64_t id);

/* True if `last` is MONO_NEVER or at least `every_ms` ago. */
bool member_interval_elapsed(struct mono last, struct mono now, int64_t every_ms);
