#pragma once
/* Polls GET /patroni of the data members for the alarms that stop a rollout. A member that fell
 * back to its previous configuration is ready and streams, so neither its pod nor its key shows
 * that. */
#include "controller/core/rollout.h"

struct member_alarms;
struct rest;

struct member_alarms *member_alarms_new(const struct rest *rest);
struct member_alarms *member_alarms_free(struct member_alarms *alarms);

/* Sends GET /patroni to each member whose next poll is due. */
void member_alarms_poll(struct member_alarms *alarms, const struct cluster_view *cluster,
                        struct mono now);
/* Discards the alarms read so far. Call after an action that may have changed them. */
void member_alarms_forget(struct member_alarms *alarms);
/* Sets view->failed and view->unchecked. */
void member_alarms_fill_rollout_view(const struct member_alarms *alarms, struct rollout_view *view);
