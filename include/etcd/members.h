#pragma once
/* etcd's membership and maintenance requests, used to manage the etcd cluster (E1 to E5). */
#include "base/limits.h"
#include "etcd/etcd.h"

struct etcd_listed_member {
    uint64_t id;
    char name[LIMIT_NAME];      /* "" until it has started once */
    char peer_url[LIMIT_URL];   /* the first of its peer URLs */
    char client_url[LIMIT_URL]; /* its first client URL; "" until it has started once */
    bool learner;
};

struct etcd_members_result {
    struct etcd_outcome outcome;
    struct etcd_listed_member members[LIMIT_MEMBERS]; /* all members, after the change */
    size_t n_members;
    uint64_t id; /* ID of the member that etcd_member_add created */
};
typedef void etcd_members_fn(void *arg, const struct etcd_members_result *result);

/* Lists the members. Without `linearizable`, the endpoint answers even if it has no quorum. */
struct etcd_call *etcd_member_list(struct etcd *etcd, bool linearizable,
                                   struct etcd_options options, etcd_members_fn *done, void *arg);
/* Adds the member as a learner, which is how every member joins (E1). */
struct etcd_call *etcd_member_add(struct etcd *etcd, const char *peer_url,
                                  struct etcd_options options, etcd_members_fn *done, void *arg);
struct etcd_call *etcd_member_remove(struct etcd *etcd, uint64_t id, struct etcd_options options,
                                     etcd_members_fn *done, void *arg);
/* Promotes a learner to a voter. Fails with ETCD_FAIL_LEARNER_NOT_READY until it has caught up. */
struct etcd_call *etcd_member_promote(struct etcd *etcd, uint64_t id, struct etcd_options options,
                                      etcd_members_fn *done, void *arg);
struct etcd_member_change {
    uint64_t id;
    const char *peer_url;
};
/* Changes a voter's peer URL. Not for learners: etcd 3.5.16 would no longer list them as such. */
struct etcd_call *etcd_member_update(struct etcd *etcd, struct etcd_member_change change,
                                     struct etcd_options options, etcd_members_fn *done, void *arg);

struct etcd_status_result {
    struct etcd_outcome outcome;
    char version[32]; /* such as "3.5.16"; safe lease renewal needs 3.5.13 or later (L1) */
    /* Member ID of the raft leader; 0: none. The responder is outcome.header.member_id. */
    uint64_t leader;
    uint64_t raft_term;
    uint64_t raft_index;
    uint64_t raft_applied;
    int64_t db_bytes;
    int64_t db_used_bytes;
    bool learner;
    char errors[LIMIT_REASON]; /* etcd's error messages, joined by "; " */
};
typedef void etcd_status_fn(void *arg, const struct etcd_status_result *result);

/* Gets one member's status, so the options should name an endpoint. A member responds even without
 * quorum. */
struct etcd_call *etcd_status(struct etcd *etcd, struct etcd_options options, etcd_status_fn *done,
                              void *arg);

enum etcd_alarm_kind { ETCD_ALARM_NOSPACE, ETCD_ALARM_CORRUPT };
struct etcd_alarm {
    uint64_t member_id; /* 0: applies to the whole cluster */
    enum etcd_alarm_kind kind;
};
enum { ETCD_ALARMS_MAX = 2 * LIMIT_MEMBERS };
struct etcd_alarms_result {
    struct etcd_outcome outcome;
    struct etcd_alarm alarms[ETCD_ALARMS_MAX];
    size_t n_alarms;
};
typedef void etcd_alarms_fn(void *arg, const struct etcd_alarms_result *result);

struct etcd_call *etcd_alarm_list(struct etcd *etcd, struct etcd_options options,
                                  etcd_alarms_fn *done, void *arg);
struct etcd_call *etcd_alarm_disarm(struct etcd *etcd, struct etcd_alarm alarm,
                                    struct etcd_options options, etcd_alarms_fn *done, void *arg);

/* Callback for requests that return only success or failure. */
typedef void etcd_plain_fn(void *arg, const struct etcd_outcome *outcome);

/* Defragments the member whose endpoint the options name. It is blocked meanwhile, so defragment
 * one member at a time and never the raft leader (E5). */
struct etcd_call *etcd_defragment(struct etcd *etcd, struct etcd_options options,
                                  etcd_plain_fn *done, void *arg);
/* Transfers raft leadership. Send it to the raft leader, which responds when that is done. */
struct etcd_call *etcd_move_leader(struct etcd *etcd, uint64_t target_id,
                                   struct etcd_options options, etcd_plain_fn *done, void *arg);
struct etcd_call *etcd_compact(struct etcd *etcd, int64_t revision, struct etcd_options options,
                               etcd_plain_fn *done, void *arg);
