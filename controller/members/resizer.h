#pragma once
/* Carries out the decisions of core/growth.h, and reports the claims that cannot grow. It does not
 * wait for a rollout or a primary, because a full volume may be what stops those. */
#include "controller/core/rollout.h"
#include "controller/kube/claims.h"
#include "controller/status/warnings.h"

struct resizer;

/* Both arguments are borrowed. */
struct resizer *resizer_new(const struct claims *claims, struct warnings *warnings);
struct resizer *resizer_free(struct resizer *resizer);
/* Needs the Lease. */
void resizer_step(struct resizer *resizer, const struct rollout_view *view);
/* Returns the number of claims that should have grown at the last step, and could not. */
int resizer_blocked(const struct resizer *resizer);
