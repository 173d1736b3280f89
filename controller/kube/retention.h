#pragma once
/* Annotates the members' claims so that Argo CD neither prunes nor deletes them. With label tracking
 * it takes them for its own, and the StatefulSet's templates cannot be changed. */
#include "controller/kube/claims.h"

struct retention {
    const struct claims *claims; /* set by the caller, and borrowed */
    struct http_call *call;      /* the caller frees it */
    struct mono due;
};

/* Needs the Lease. A claim that already has sync options keeps them. */
void retention_step(struct retention *retention);
