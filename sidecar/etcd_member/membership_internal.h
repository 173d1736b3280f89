#pragma once
/*
 * State shared by observation (observe.c), the cycle (membership.c) and the actions (act.c).
 * Private to this directory.
 */
#include "base/instant.h"
#include "etcd/etcd.h"
#include "etcd/members.h"
#include "http/http.h"
#include "loop/loop.h"
#include "settings/config.h"
#include "sidecar/core/membership/member_core.h"
#include "sidecar/etcd_member/etcd_child.h"
#include "sidecar/etcd_member/member_disk.h"
#include "sidecar/etcd_member/membership.h"
#include "sidecar/etcd_member/peer_status.h"

enum { MEMBERSHIP_IDLE_MS = 2000 }; /* cycle interval while nothing changes */

/* The polling state for another member's sidecar and its etcd endpoint. */
struct peer_watch {
    struct membership *owner;
    size_t index; /* index among the configured members */
    char url[LIMIT_URL + 16];
    int endpoint; /* of its etcd */
    struct http_call *call;
    struct mono asked;
    struct mono reported_at; /* when the last valid status was requested; MONO_NEVER: never */
    int attempts_left; /* responses left to report a valid status before we proceed without one */
    struct member_peer_status reported;
    struct etcd_call *status;
    struct mono status_asked;
    struct mono status_at; /* last successful status response; MONO_NEVER: none */
    uint64_t id;           /* member ID in that response */
    int64_t db_bytes;
    int64_t db_used_bytes;
    /*
     * When it was last defragmented under NOSPACE. For this member: when leadership was moved for
     * it.
     */
    struct mono defragged_at;
};

/* When our etcd last heard from each peer (E3). Tracked only while a member asks to join. */
struct traffic_watch {
    struct http_call *call;
    struct mono asked;
    struct mono sampled; /* when the last successful sample was requested */
    size_t n;
    struct {
        struct traffic_sample sample;
        struct mono at;
    } seen[LIMIT_MEMBERS];
};

/* What our etcd's ports accept (E6). */
struct listens_watch {
    enum member_listens mode;
    bool has_tls; /* the last request with TLS succeeded */
    struct http_call *call;
    struct mono next;
    struct mono asked;
    int refusals; /* plaintext requests refused right after a success with TLS */
};

/* The etcd operation in progress. There is one at a time. */
struct operation {
    enum member_action action; /* MEMBER_WAIT: none */
    struct etcd_call *call;
    uint64_t target;
    struct mono pause_until;
    enum member_action failed; /* the last action, if it failed; else MEMBER_WAIT */
    int unhealthy_refusals;    /* consecutive, up to MEMBER_REFUSALS_MAX */
};

struct membership {
    struct etcd_member_spec spec;
    struct etcd_child *child;
    struct member_disk *disk;
    struct source *timer;
    struct source *cycle_soon;
    struct mono urgent_until;
    struct mono began;
    int64_t interval_ms; /* interval of the cycle and of polling */
    uint64_t child_changes;
    struct mono scanned;
    bool scan_wanted;

    struct peer_watch peers[LIMIT_MEMBERS];
    struct traffic_watch traffic;
    struct listens_watch listens;
    struct etcd_member_tls tls;
    int endpoint; /* of our own etcd */
    struct {
        struct etcd_call *call;
        struct mono asked;
        bool wanted;               /* there are signs of a problem, so poll soon */
        bool idle;                 /* there were no such signs at the last poll */
        struct mono answered;      /* MONO_NEVER: never */
        struct mono failing_since; /* MONO_NEVER: not failing */
        struct mono silent_since;
        uint64_t changes; /* etcd_child_changes() at the last poll */
        struct mono leaderless_since;
        struct etcd_status_result result;
    } status;
    struct {
        struct etcd_call *call;
        struct mono asked;
        struct mono sent;  /* when the cached list was requested */
        bool wanted;       /* something changed, so read the list again */
        bool linearizable; /* the request in progress is linearizable */
        bool known;
        int attempts_left; /* failed reads left before we proceed without the list */
        bool is_quorum;
        uint64_t cluster_id;
        size_t n;
        struct etcd_member members[LIMIT_MEMBERS];
    } list;

    struct operation operation;
    int64_t tries;
    uint64_t tried_id;
    struct mono moved_at; /* MONO_NEVER: never */
    struct mono compacted_at;
    struct mono defragged_at;
    struct {
        enum member_request request;
        int64_t generation;        /* generation of the quorum that is to be rebuilt */
        struct mono rebuild_since; /* when the rebuild was requested; MONO_NEVER: it was not */
        bool agreed;               /* the peers were checked for a competing request */
    } recovery;
    bool postgres_leader_here;
    struct mono stop_asked, needed_at; /* MONO_NEVER: no stop was requested */
    bool stop_logged, stopping;
    struct mono stop_since;

    struct member_view view;
    struct member_decision decision;
    char last_act[LIMIT_REASON];
    char last_warning[LIMIT_REASON];
    const char *last_rule;
    /* The previous decision was a warning. A rule can begin without a warning and add one later. */
    bool was_warning;

    /* The result of etcd_member_status. It is updated in place, so borrowers see the latest. */
    struct etcd_member_status published;
    char peer_status[PEER_STATUS_MAX + 1];
    char warning[LIMIT_REASON];
};

/* Schedules the cycle for the next iteration of the event loop. */
static inline void membership_request_cycle(void *arg)
{
    struct membership *membership = arg;
    source_trigger(membership->cycle_soon);
}

/* observe.c */
/* The callback for etcd_on_health_hint: the etcd client has seen a sign of a problem. */
void observe_on_health_hint(void *arg);
void observe_init(struct membership *membership);
void observe_done(struct membership *membership);
/* Sends the requests that are due, given that the cycle runs every `interval_ms`. */
void observe_send_requests(struct membership *membership, int64_t interval_ms);
void observe_fill(struct membership *membership, struct member_view *view);
/* Polls all peers again; a rebuild waits for their new responses (E4). */
void observe_repoll_peers(struct membership *membership);
bool observe_peer_wants_to_join(const struct membership *membership);
/*
 * recover.c: cancels a rebuild request if other members have a quorum or are rebuilding one (E4).
 * Called in each cycle.
 */
void membership_check_rebuild(struct membership *membership);
/* listens.c */
/* Chooses the protocols for the next start of etcd, and assumes that it is started with them. */
enum member_listens listens_choose(struct membership *membership);
void listens_probe(struct membership *membership);
void listens_fill(const struct membership *membership, struct member_view *view);
/* act.c */
void act_begin(struct membership *membership);
bool act_busy(const struct membership *membership);
/*
 * For a shutdown: moves raft leadership to a healthy voter, preferably a witness. Returns false if
 * this member is not the raft leader or there is no such voter.
 */
bool act_give_up_raft_leadership(struct membership *membership);
