#pragma once
/* Failsafe mode (L6) keeps the primary running without lease renewals while etcd is down.
 * This module decides which members /failsafe lists, which of them a primary asks, how a member
 * replies, and what its acknowledgement forbids. It does no I/O: act/failsafe_round.h sends the
 * requests, and lease_extend_by_failsafe (cluster/lease.h) extends the lease.
 *
 * No second primary can arise (I1): a member missing from /failsafe cannot lead (acquiring the key
 * compares /failsafe), and a round is valid only if every listed member has acknowledged it. */
#include <stdint.h>

#include "sidecar/core/decide.h"
#include "sidecar/core/operations/accept.h"
#include "sidecar/core/view/view.h"

/* A primary's POST /failsafe request. */
struct failsafe_request {
    char name[LIMIT_NAME];
    int64_t create_revision; /* of the sender's leader key; 0: not sent (Patroni) */
    int64_t ttl_ms;          /* the ttl that the sender uses; 0: not sent */
    char member[LIMIT_NAME]; /* the intended recipient; "": not sent (Patroni) */
};

enum failsafe_answer {
    FAILSAFE_ACCEPTED,
    FAILSAFE_OFF,     /* failsafe_mode is off */
    FAILSAFE_LEADING, /* this member is the leader, or is about to be */
    /* etcd is reachable and the sender does not hold the leader key, or the request is addressed to
     * another member. */
    FAILSAFE_REFUSED,
};

/* Decides the reply to a failsafe request. `running` is the action of the running plan, or
 * ACT_WAIT. `ret_why` is set unless the request is accepted. Before etcd has been read, it is
 * unknown whether failsafe_mode is on. The request is then accepted, because an acknowledgement
 * restricts only this member. */
enum failsafe_answer failsafe_check_request(const struct view *view, enum action running,
                                            const struct failsafe_request *request,
                                            char ret_why[LIMIT_REASON]);
/* Records an acknowledgement: this member stays out of the leader race for one ttl from receiving
 * the request. The longer of the two members' ttl values applies. */
void failsafe_record_ack(struct memory *memory, struct mono now,
                         const struct failsafe_request *request, int64_t own_ttl_ms);

/* Must this member stay out of the leader race because the last leader may be running without etcd?
 * Returns true and sets `ret_why` if this member has acknowledged a request, if a previous sidecar
 * process may have, or if /failsafe does not list it. Always returns false once the holder record
 * is marked as released. */
bool failsafe_blocks_race(const struct view *view, char ret_why[LIMIT_REASON]);

/* Is `name` excluded from the leader race because /failsafe does not list it and the last leader
 * may still be running? */
bool failsafe_excludes_member(const struct view *view, const char *name);
/* May a manual failover to such a member empty /failsafe? Each `listed` member must have answered
 * that it does not lead, or have given no answer and be among those declared `dead`. */
bool failsafe_may_empty_list(const struct names *listed, const struct accept_answer *answers,
                             size_t n, const struct names *dead, char ret_why[LIMIT_REASON]);

/* A leader with no other member to ask does not use failsafe mode, unless it is the `only_voter` of
 * a managed etcd. No other member can reach that etcd once the leader's node is cut off. */

/* Returns the members that the leader should list in /failsafe, or none if it does not use the mode.
 * A member of /sync stays listed even without a member key. While acknowledgements are valid, no
 * member is added and the list is not emptied. */
struct names failsafe_members_to_list(const struct view *view, bool only_voter);
/* Gets the members that the leader must ask in a round: all others in the last committed /failsafe.
 * Returns false if failsafe mode is not available. */
bool failsafe_members_to_ask(const struct view *view, bool only_voter, struct names *ret_others);

/* Returns when a failsafe round is due: when 5/8 of the ttl remains, by which time two renewal
 * attempts have gone unanswered. Each confirmed renewal postpones that time. No round is due
 * between an adoption and the first confirmed renewal. */
struct mono failsafe_round_due_at(const struct lease *lease);
