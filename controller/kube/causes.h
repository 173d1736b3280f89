#pragma once
/* Looks up why Kubernetes cannot create, bind or start an object. Only its Events tell. */
#include "controller/core/view.h"
#include "controller/kube/kube.h"

enum { LIMIT_CAUSES = 3 * LIMIT_MEMBERS };

struct causes {
    /* Set by the caller, and borrowed. */
    struct kube *kube;
    const char *ns;

    struct http_call *call; /* the caller frees it */
    struct cause {
        char uid[LIMIT_UID];
        char text[LIMIT_PENDING];
        bool answered;
        struct mono asked_at;
    } entries[LIMIT_CAUSES], *asking;
};

/* Returns the message of the object's latest complaint, "" if none can be read, or NULL until the
 * first response. Repeated calls keep it up to date. */
const char *causes_lookup(struct causes *causes, const char *uid, struct mono now);
