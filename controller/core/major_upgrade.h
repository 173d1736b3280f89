#pragma once
/* The controller's part in a major upgrade. An ordinary rollout gives every pod both versions. The
 * controller then asks the leader, which does the rest (cluster/upgrade.h), and keeps out of its
 * way. No I/O. */
#include "controller/core/rollout.h"

#define MAJOR_UPGRADE_ID "chart-%d-" /* the version; the attempt follows */

/* Returns true while the member that began an upgrade leads and has not finished it. */
bool major_upgrade_is_running(const struct rollout_view *view);
/* Returns the versions that the pods of the newest revision have, or NULL. */
const struct pod_upgrade *major_upgrade_versions(const struct rollout_view *view);
/* Returns what to do instead of `step`, which the other rules have chosen, or `step` itself. */
struct rollout_decision major_upgrade_review(const struct rollout_view *view,
                                             struct rollout_decision step);

/* Returns true if new pods would get the image that the data has been upgraded from. */
bool major_upgrade_is_rolled_back(const struct rollout_view *view);
/* The image that a running or finished upgrade leaves: "" if no pod names one, and NULL if the
 * data's version is not known. */
const char *major_upgrade_superseded_image(const struct rollout_view *view);
