#pragma once
/* Applies synchronous_cross_site to the choice of synchronous standbys (S14). A primary without a site has no rule. */

#include "sidecar/core/view/view.h"

/* Does the peer's key, or its last one, state a site that the rule asks for? True for every peer if there is no rule. */
bool site_is_preferred(const struct view *view, const struct peer *peer);

/* Does local_only or remote_only forbid this standby to confirm commits? */
bool site_excludes(const struct view *view, const char *name);

/* Does /sync name such a standby? */
bool site_excludes_synchronous(const struct view *view);

/* Returns " in another site", " in this site" or, if every site is allowed, "". */
const char *site_restriction_text(const struct view *view);
