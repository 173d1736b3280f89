#pragma once
/* The decision about the pod's etcd member: a pure function of what was seen (design part 7, E1-E5;
 * leader placement of part 3). Small named rules, the first that applies wins; the order stands in
 * member_core.c. No clock, no I/O. */
#include "sidecar/core/membership/member_view.h"

enum {
    MEMBER_UNHEARD_MS = 10000, /* E3: nobody may have heard the old member for so long */
    MEMBER_YOUNG_MS = 10000,   /* so long after our start the network may still come up */
    MEMBER_ANSWER_MS = 3000,   /* how long the word of another sidecar counts */
    MEMBER_TRIES = 3,          /* joins in vain until the entry made for them is made anew */
    MEMBER_SPOILT = 10, /* ends of etcd by itself until its data are given up: about a minute */
    MEMBER_SHRINK_MS = 600000, /* E5: what is full is not defragmented more often */
    MEMBER_MOVE_MS = 60000,    /* part 3: raft leadership is moved at most once a minute */
    MEMBER_LOST_MS = 5000,     /* so long without quorum is worth a person's attention */
};

#define MEMBER_ACTIONS(X)                                                                          \
    X(WAIT, "wait")                                                                                \
    X(FOUND, "bootstrap a new cluster")                                                            \
    X(JOIN, "start as a new learner")                                                              \
    X(START, "start with existing data")                                                           \
    X(FORCE, "start as the only member")                                                           \
    X(END, "stop etcd")                                                                            \
    X(SET_ASIDE, "move the etcd data aside")                                                       \
    X(REMEMBER, "write the marker file")                                                           \
    X(ENTER, "write the marker file for joining")                                                  \
    X(NOTE, "record the recovery request")                                                         \
    X(FORGET, "remove the marker files")                                                           \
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
    bool trouble;    /* the reason is what a person must know or do */
    bool at_once;    /* END: with SIGKILL */
    size_t peer;     /* ADD: whom of the configured */
    uint64_t target; /* REMOVE, PROMOTE, MOVE, DEFRAG: id of the listed one */
};

struct member_decision member_decide(const struct member_view *view);
const char *member_action_name(enum member_action action);
/* NULL past the end. */
const char *member_rule_name(size_t index);

/* How often the quorum was made anew, as far as the voters of ours tell; of any while we have none (E4). */
int64_t member_generation(const struct member_view *view);

/* Who votes in a quorum of another generation than ours, or than our data know (E4); NULL. */
const struct member_peer *member_beside(const struct member_view *view);

/* What our vote is to the quorum: the others have one without it; it would end without it; or there is none, or
 * none is seen at the moment. */
enum member_vote { MEMBER_VOTE_SPARE, MEMBER_VOTE_NEEDED, MEMBER_VOTE_IDLE };
enum member_vote member_vote(const struct member_view *view);

/* Do others vote in a quorum? Our own etcd cannot tell where only it is cut off: their sidecars can. */
bool member_others_vote(const struct member_view *view);

/* What REMEMBER, ENTER and NOTE write. */
struct member_mark member_mark(const struct member_view *view, enum member_action action);

/* Do we ask to be let in (E1: everybody but the founder; E3: whoever lost its data)? */
bool member_wants(const struct member_view *view);

/* E6. Gives each configured peer URL the scheme that the cluster uses for that member; before member_decide. */
void member_tls_set_schemes(struct member_view *view);
void member_url_set_scheme(char url[LIMIT_URL], bool secure);
bool member_url_is_secure(const char *url);
/* Our word's `plaintext`. */
bool member_tls_is_open(const struct member_view *view);
/* A quorum lists only https peer URLs, and no member that answers still accepts plaintext. */
bool member_tls_is_complete(const struct member_view *view);
