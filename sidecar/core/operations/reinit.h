#pragma once
/* The life of a "pgvigilctl reinit" request. It consents to the loss of the data that the member has
 * now, for the source that it has now, and is canceled when either changes (I2). */
#include "sidecar/core/effects.h"
#include "sidecar/core/operations/journal.h"
#include "sidecar/core/plan/plan.h"

/* Returns why the request is refused, or NULL. `from_remote`: no other member leads. */
const char *reinit_objection(const struct view *view, bool from_remote, bool basebackup);
/* Whether a copy is in progress that may have another source than the leader. */
bool reinit_source_is_chosen(const struct view *view, enum action running);
void reinit_request(struct view *view, bool from_leader);
/* Call in every cycle. `running` is the action of the running plan. */
void reinit_update(struct view *view, enum action running, struct effects *effects);
/* Call when a step has ended. `last` is the step at which the plan stands. */
void reinit_note_step(struct view *view, const struct step *last, struct effects *effects);

/* The request's record. It has succeeded when the server runs on a copy that was completed after the
 * request. A new sidecar process does not inherit the consent. */
void reinit_advance(const struct operation_cycle *cycle, struct journal_entry *entry);
void reinit_record_step(struct journal *journal, struct journal_entry *entry,
                        const struct ended *end);
/* A copy of the remote may fail, and then the old data is all that the cluster has. */
bool reinit_moves_data_aside(const struct view *view);
