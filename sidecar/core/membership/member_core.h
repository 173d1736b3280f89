#pragma once
/*
 * Decides what to do with this node's etcd member (E1-E5), and where raft leadership should be. The
 * decision is a pure function of the view, without a clock or I/O. It evaluates small named rules
 * in the order given in member_core.c, and the first that applies wins.
 */
#include "sidecar/core/membership/member_view.h"

enum {
    MEMBER_SILENCE_MS = 10000, /* no contact for this long before a member is removed (E3) */
    MEMBER_STARTUP_MS = 10000, /* the network may still be coming up this long after our start */
    MEMBER_ANSWER_MS = 3000,   /* how long another sidecar's status stays valid */
    MEMBER_TRIES = 3,          /* failed joins until the learner is removed and added again */
    MEMBER_DATA_FAILURES_MAX = 10, /* etcd exits until its data is moved aside: about a minute */
    MEMBER_NOSPACE_DEFRAG_MS =
        600000,                 /* minimum interval between defragmentations under NOSPACE (E5) */
    MEMBER_MOVE_MS = 60000,     /* raft leadership is moved at most once a minute */
    MEMBER_SLOW_MOVE_MS = 3000, /* or this often, if the raft leader has a slow disk */
    MEMBER_LOST_MS = 5000,      /* time without a quorum until an administrator is warned */
    /* Refusals to add a member (about 15 s) until raft leadership is moved. etcd refuses for 5 s
     * after every new connection to a voter (E1). */
    MEMBER_REFUSALS_MAX = 30,
};

#define MEMBER_ACTIONS(X)                                                                          \
    X(WAIT, "wait")                                                                                \
    X(BOOTSTRAP, "bootstrap a new cluster")                                                        \
    X(JOIN, "start as a new learner")                                                              \
    X(START, "start with existing data")                                                           \
    X(FORCE, "start as the only member")                                                           \
    X(END, "stop etcd")                                                                            \
    X(SET_ASIDE, "move the etcd data aside")                                                       \
    X(WRITE_MARKER, "write the marker file")                                                       \
    X(WRITE_JOIN_MARKER, "write the marker file for joining")                                      \
    X(RECORD_REQUEST, "record the recovery request")                                               \
    X(REMOVE_MARKER, "remove the marker files")                                                    \
    X(ADD, "add a learner")                                                                        \
    X(REMOVE, "remove a member")                                                                   \
    X(PROMOTE, "promote a learner")                                                                \
    X(UPDATE, "update the peer URL")                                                               \
    X(SECURE, "change the peer URL to https")                                                      \
    X(MOVE, "transfer raft leadership")                                                            \
    X(COMPACT, "compact")                                                                          \
    X(DEFRAG, "defragment")                                                                        \
    X(DISARM, "disarm the alarm")

#define MEMBER_ACTION_ENUM(name, text) MEMBER_##name,
enum member_action { MEMBER_ACTIONS(MEMBER_ACTION_ENUM) MEMBER_ACTION_MAX };
#undef MEMBER_ACTION_ENUM

struct member_decision {
    enum member_action action;
    const char *rule;
    char reason[LIMIT_REASON];
    bool is_warning; /* the reason is a warning for the administrator */
    bool at_once;    /* MEMBER_END: use SIGKILL */
    size_t peer;     /* MEMBER_ADD: index of the configured member */
    uint64_t target; /* REMOVE, PROMOTE, MOVE, DEFRAG: the etcd member ID */
    uint64_t from;   /* MOVE: the raft leader; 0: this member */
};

struct member_decision member_decide(const struct member_view *view);
const char *member_action_name(enum member_action action);

/* The generation of this member's quorum as its voters report it, or of the quorum that this member
 * is joining (E4). Each rebuild of the quorum raises the generation. */
int64_t member_generation(const struct member_view *view);

/* Returns a peer that votes in another quorum, with a generation other than ours, or NULL (E4). */
const struct member_peer *member_in_other_quorum(const struct member_view *view);

/* A requested rebuild has ended because etcd exited with the existing data (E4). */
bool member_rebuild_failed(const struct member_view *view);

/*
 * Whether the quorum needs this member's vote. SPARE: the others have a quorum without it. NEEDED:
 * the quorum would be lost without it. IDLE: no quorum is seen at the moment.
 */
enum member_vote_need { MEMBER_VOTE_SPARE, MEMBER_VOTE_NEEDED, MEMBER_VOTE_IDLE };
enum member_vote_need member_vote_need(const struct member_view *view);

/*
 * Do other members vote in a quorum? This also uses their sidecars' reports, because our own etcd
 * cannot tell when it alone is cut off.
 */
bool member_others_have_quorum(const struct member_view *view);

/* Returns the marker file contents for MEMBER_WRITE_MARKER, MEMBER_WRITE_JOIN_MARKER or
 * MEMBER_RECORD_REQUEST. */
struct member_marker member_marker(const struct member_view *view, enum member_action action);

/*
 * Does this member ask to be added to the cluster? Every member without data does (E1, E3), except
 * the bootstrap member while no cluster exists.
 */
bool member_wants_to_join(const struct member_view *view);

/* Returns 306 for the version "3.6.4", and 0 for text that is no version. */
int member_series_parse(const char *version);
/* If our etcd exits without serving, returns a peer with a later series, and otherwise NULL. etcd
 * neither joins a cluster that has moved to a later series, nor opens its data. */
const struct member_peer *member_with_later_series(const struct member_view *view);
/* Returns true, with cause and remedy, if that keeps this member down or costs it the quorum. */
bool member_series_explain(const struct member_view *view, char ret_message[LIMIT_REASON]);

/* Sets each configured peer URL to the scheme that the cluster uses for that member (E6). Call it
 * before member_decide. */
void member_tls_set_schemes(struct member_view *view);
void member_url_set_scheme(char url[LIMIT_URL], bool secure);
bool member_url_is_secure(const char *url);
/* Our etcd may still accept plaintext. This is the `plaintext` flag of our peer status. */
bool member_tls_accepts_plaintext(const struct member_view *view);
/* A quorum lists only https peer URLs, and no member that answers still accepts plaintext. */
bool member_tls_is_complete(const struct member_view *view);
