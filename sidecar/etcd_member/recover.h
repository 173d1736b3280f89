#pragma once
/* An administrator's request to rebuild etcd's quorum from this node's data, or to discard that
 * data and join the other members (E4). Nothing is done unless every check passes. The response
 * contains the facts for pgvigilctl and its user. */
#include "base/text.h"
#include "sidecar/core/membership/member_core.h"

struct recovery_request {
    const char *member; /* must name this member; NULL: not given */
    bool join;          /* join the other members' quorum instead of creating a new one */
    bool only_check;
    bool force; /* rebuild even if a peer has etcd data, but never if a quorum exists */
};

/* The accepted request. Starts as RECOVERY_NONE. */
struct recovery {
    enum member_request request;
    int64_t generation;        /* generation of the quorum that is to be rebuilt */
    struct mono rebuild_since; /* when the rebuild was requested; MONO_NEVER: it was not */
    bool agreed;               /* the peers were checked for a competing request */
};
#define RECOVERY_NONE ((struct recovery){ .rebuild_since = MONO_NEVER })

/* Checks the request, and accepts it unless `only_check` is set. Returns the HTTP status, which is
 * 202 if it was accepted. The body is a sentence or, for `only_check`, the facts as JSON. */
int recovery_request(struct recovery *recovery, const struct member_view *view,
                     struct recovery_request request, struct mono now, struct text *ret_body);
/* Puts the request into the otherwise complete view. Ends a request to join that is fulfilled, and
 * cancels a rebuild if other members have a quorum or are rebuilding one. */
void recovery_update_view(struct recovery *recovery, struct member_view *view);
/* Clears the request. Call it when etcd is started as a new cluster. */
void recovery_complete(struct recovery *recovery);
