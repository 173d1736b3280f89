#pragma once
/* Mirrors the keys under an etcd prefix in a table. The feed reads the prefix once, then watches it
 * from that revision. A periodic check reads the revisions of all keys from the same endpoint. If
 * the watch is lost, or the check fails or shows that the watch lags, the feed reads the prefix
 * again from the next endpoint and starts a new watch. After a compaction it does so on the same
 * endpoint.
 *
 * A caller may record its own write at once, with the revision of the response. The later watch
 * event for that write then changes nothing. */
#include "base/instant.h"
#include "etcd/table.h"

struct etcd_feed;

struct etcd_feed_spec {
    struct loop *loop;
    struct etcd *etcd;
    const char *prefix; /* copied */
    int64_t check_ms;   /* interval between checks that the watch keeps up */
    /* Skip the periodic revision check if the watch got a message within check_ms. For callers that
     * get linearizable responses elsewhere and report them with etcd_feed_record_response(). */
    bool check_only_if_silent;
    int64_t timeout_ms; /* timeout of a check, a read or the creation of a watch */
    /* Called synchronously when the table has changed, while tombstones still hold the revisions of
     * deleted keys. Must not free the feed. */
    loop_fn *changed;
    /* Called when the table was emptied because etcd was replaced or restored to an earlier
     * revision (S6). May be NULL. */
    loop_fn *reset;
    void *arg;
};

/* Creates the feed and starts reading the prefix from etcd. */
struct etcd_feed *etcd_feed_new(const struct etcd_feed_spec *spec);
struct etcd_feed *etcd_feed_free(struct etcd_feed *feed);
void etcd_feed_set_timing(struct etcd_feed *feed, int64_t check_ms, int64_t answer_ms);

/* The mirrored keys, and how current they are. */
struct etcd_feed_state {
    struct etcd_table table;
    bool loaded;               /* the table is complete, except for pending watch events */
    bool behind;               /* a read showed a change that the watch had not delivered */
    uint64_t id;               /* etcd cluster ID; 0: not known yet */
    int64_t revision;          /* highest revision seen */
    int64_t complete_revision; /* the table has all changes up to this revision */
    struct mono complete_at;   /* and all changes that were committed before this time */
    uint64_t term;
    /* Send time of the last request that got a linearizable response. */
    struct mono linearizable_at;
    bool has_linearizable;
    struct mono last_message_at; /* time of the last response or watch message */
    struct wall last_seen;
    int endpoint;
};
/* Returns a borrowed pointer to the state, which changes as the loop runs. */
const struct etcd_feed_state *etcd_feed_state(const struct etcd_feed *feed);
/* Returns the table for modification, so that a caller can flag entries as logged. */
struct etcd_table *etcd_feed_table(struct etcd_feed *feed);

/* Keeps two feeds of one prefix on different endpoints, if there are several. `feed` skips the
 * endpoint of `other` whenever it changes endpoints. */
void etcd_feed_avoid_endpoint_of(struct etcd_feed *feed, const struct etcd_feed *other);

/* --- for callers that send their own requests --- */

/* Stores in the table a key that the caller has read or written. If create_revision is 0, the known
 * one is kept, or mod_revision is used for a new key. */
void etcd_feed_record_key(struct etcd_feed *feed, const struct etcd_kv *kv);
/* Records that the key does not exist at `revision`. */
void etcd_feed_record_absent(struct etcd_feed *feed, const char *name, int64_t revision);
/* Records a linearizable response to a request sent at `sent`. An unknown revision or term is 0. */
void etcd_feed_record_response(struct etcd_feed *feed, struct mono sent, int64_t revision,
                               uint64_t term);
/* Reads the prefix again after a lost reply or a failed comparison. Until then, `loaded` is
 * false. */
void etcd_feed_resync(struct etcd_feed *feed);
/* Reads the prefix from all endpoints at once, because one of them may be lost. The first to respond
 * gets the watch, and becomes the client's current endpoint. The table stays `loaded` meanwhile. A
 * repeated call asks again only where the read has failed. */
void etcd_feed_read_from_any(struct etcd_feed *feed);
