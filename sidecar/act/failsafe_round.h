#pragma once
/* Failsafe rounds (L6). While etcd does not answer lease renewals, the primary sends POST /failsafe
 * to all members of /failsafe in parallel. Rounds have their own timer, independent of the cycle.
 * core/lease/failsafe_rounds.h decides when a round starts and whether it is valid. A confirmed renewal
 * ends the rounds. */
#include <stddef.h>

#include "base/limits.h"
#include "cluster/status.h"
#include "loop/loop.h"
#include "sidecar/act/lease_keeper.h"

struct failsafe_round;
struct http;
struct http_tls;

struct failsafe_round_spec {
    struct loop *loop;
    struct http *http;
    const struct http_tls *tls; /* the settings for calls to peers; NULL: none; borrowed */
    const char *username;       /* NULL: none; borrowed */
    const char *password;
    struct lease_keeper *keeper;
};

/* The primary's identity and the members to contact; copied. */
struct failsafe_list {
    bool usable; /* false: failsafe mode cannot replace the lease now (core/lease/failsafe.h) */
    char name[LIMIT_NAME];
    char conn_url[LIMIT_URL];
    char api_url[LIMIT_URL];
    size_t n;
    struct failsafe_member {
        char name[LIMIT_NAME];
        char api_url[LIMIT_URL];
        bool takes_https;
    } members[LIMIT_MEMBERS];
};

struct failsafe_round *failsafe_round_new(const struct failsafe_round_spec *spec);
struct failsafe_round *failsafe_round_free(struct failsafe_round *round);
/* Sets the credentials for later requests; they are borrowed. `previous` is tried if a member
 * refuses `password`. */
void failsafe_round_set_login(struct failsafe_round *round, const char *username,
                              const char *password, const char *previous);
/* Sets the replication slot positions that each request carries; they are borrowed. */
void failsafe_round_set_slots(struct failsafe_round *round, const struct status *slots);
/* The members' WAL positions from their latest acknowledgements, by slot name. Empty while etcd
 * renews the lease. Updated in place. */
const struct status *failsafe_round_positions(const struct failsafe_round *round);
/* Sets the members to contact. Called in every cycle; a change cancels the round in progress. */
void failsafe_round_set_members(struct failsafe_round *round, const struct failsafe_list *list);
