#pragma once
/* The checks for "pgvigilctl accept", with which an administrator accepts a replaced or restored
 * etcd (S6). Such an etcd may have no record of a failsafe acknowledgement (L6) or a fencing
 * suspension (L8). A primary can therefore still be running, and accepting would create a second
 * one. Every known member is first asked whether it is primary. This module computes a member's own
 * reply and evaluates the replies of the others. It does no I/O. */
#include <stddef.h>
#include <stdint.h>

#include "sidecar/core/view/view.h"

#define LEADINGS(X)                                                                                \
    X(UNKNOWN, "unsaid")    /* the member did not reply, or does not know yet */                   \
    X(NO, "no")             /* it is not primary and does not hold the leader key */               \
    X(LEASE, "lease")       /* it leads by renewing its lease */                                   \
    X(FAILSAFE, "promises") /* it leads because all members in /failsafe acknowledged it (L6) */   \
    X(NO_DEADLINE, "lift")  /* it leads with its fencing deadline suspended (L8) */                \
    X(ENDING, "nothing")    /* it has no valid lease and is about to stop leading */

#define LEADING_ENUM(name, text) LEADING_##name,
enum leading_by { LEADINGS(LEADING_ENUM) LEADING_MAX };
#undef LEADING_ENUM

const char *leadership_basis_name(enum leading_by by);
/* Parses a name from leadership_basis_name. Returns LEADING_UNKNOWN for any other text. */
enum leading_by leadership_basis_from_name(const char *name);

struct leading {
    enum leading_by by;
    int64_t create_revision; /* of the leader key; 0: none */
};

/* Returns this member's own leadership status. `lease` is the lease keeper's current state, which
 * can be newer than the copy in the view. */
struct leading own_leadership_status(const struct view *view, const struct lease *lease,
                                     struct mono now);

/* The members that must be asked before "pgvigilctl accept" trusts a new etcd. The list is also
 * saved in the state file, because a restored etcd may not know all of them. */
struct known_members {
    size_t n;
    struct known_member {
        char name[LIMIT_NAME];
        char api_url[LIMIT_URL];
    } member[LIMIT_MEMBERS];
};
/* Adds a member. Returns false if its name or URL is already listed, or the list is full. */
bool known_members_add(struct known_members *members, const char *name, const char *api_url);

struct accept_answer {
    char name[LIMIT_NAME];
    struct leading leading;
    /* Declared dead with --dead. This is used only if the member's status is unknown. */
    bool known_dead;
};

enum { ACCEPT_REASON_MAX = 512 };

/* Another member that has, or may have, a data directory; NULL if none is known. */
const char *other_member_with_data(const struct dcs_view *dcs);
/* Keys other than /initialize show that the cluster has run, so no database is created. */
bool etcd_has_former_cluster(const struct view *view);
/* What to do when etcd has a cluster whose data no known member has. */
const char *lost_data_remedy(const struct view *view);
/* Returns true if "pgvigilctl accept" would leave this member without data and without a leader.
 * `ret_why` then says what helps instead. */
bool accept_starts_nothing(const struct view *view, char ret_why[ACCEPT_REASON_MAX]);

/* May "pgvigilctl accept" make this member trust the replaced or restored etcd? If not, `ret_why`
 * names the member that may still be primary and tells the administrator what to do. */
bool etcd_accept_is_safe(const struct view *view, const struct accept_answer *answers, size_t n,
                         char ret_why[ACCEPT_REASON_MAX]);
