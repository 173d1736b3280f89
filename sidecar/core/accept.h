#pragma once
/* S6: the checks for "pgvigilctl accept", with which an administrator accepts a replaced or
 * restored etcd. Such an etcd may have no record of a failsafe acknowledgement (L6) or a fencing
 * suspension (L8). A primary can therefore still be running, and accepting would create a second
 * one. Every known member is first asked whether it is primary. This module computes a member's own
 * reply and evaluates the replies of the others. It does no I/O. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "sidecar/core/view.h"

#define LEADINGS(X)                                                                                \
    X(UNKNOWN, "unsaid")    /* the member did not reply, or does not know yet */                   \
    X(NO, "no")             /* it is not primary and does not hold the leader key */               \
    X(LEASE, "lease")       /* it leads by renewing its lease */                                   \
    X(FAILSAFE, "promises") /* L6: it leads because all members in /failsafe acknowledged it */    \
    X(NO_DEADLINE, "lift")  /* L8: it leads with its fencing deadline suspended */                 \
    X(ENDING, "nothing")    /* it has no valid lease and is about to stop leading */

#define LEADING_ENUM(name, text) LEADING_##name,
enum leading_by { LEADINGS(LEADING_ENUM) LEADING_MAX };
#undef LEADING_ENUM

const char *leading_name(enum leading_by by);
/* Returns LEADING_UNKNOWN for an unknown name. */
enum leading_by leading_from_name(const char *name);

struct leading {
    enum leading_by by;
    int64_t create_revision; /* of the leader key; 0: none */
};

/* Returns this member's own leadership status. `lease` is the lease keeper's current state, which
 * can be newer than the copy in the view. */
struct leading leading_own_status(const struct view *view, const struct lease *lease,
                                  struct mono now);

/* The members that must be asked before an etcd is accepted. The list is also saved in the state
 * file, because a restored etcd may not know all of them. */
struct known_members {
    size_t n;
    struct known_member {
        char name[LIMIT_NAME];
        char api_url[LIMIT_URL];
    } member[LIMIT_MEMBERS];
};
/* Returns false if the name or the URL is already in the list, or if the list is full. */
bool known_members_add(struct known_members *members, const char *name, const char *api_url);

struct accept_answer {
    char name[LIMIT_NAME];
    struct leading leading;
    /* Declared dead with --dead. This is used only if the member's status is unknown. */
    bool known_dead;
};

enum { ACCEPT_REASON_MAX = 512 };

/* May this member accept the etcd in its view? If not, `ret_why` names the member that prevents it
 * and tells the administrator what to do. */
bool accept_is_safe(const struct view *view, const struct accept_answer *answers, size_t n,
                    char ret_why[ACCEPT_REASON_MAX]);
