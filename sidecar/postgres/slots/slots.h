#pragma once
/* Decides which physical member slots this primary should have, and which existing ones pgvigil may
 * drop: slots that this node created for a member, listed in a file beside PGDATA, and slots that
 * another manager created for a member. A user's slot is never touched. slot_rules.h covers
 * standbys, and uses a second instance of this struct for the names of permanent slots. */
#include <stddef.h>

#include "base/err.h"
#include "base/instant.h"
#include "base/limits.h"
#include "cluster/status.h"
#include "loop/loop.h"
#include "sidecar/core/view/view.h"
#include "sidecar/facts/pg_facts.h"

struct slots;

/* Slots that do not fit in the arrays are left for the next plan. */
struct slot_plan {
    size_t n_create;
    char create[LIMIT_MEMBERS][LIMIT_NAME];
    size_t n_drop;
    char drop[LIMIT_MEMBERS][LIMIT_NAME];
};

/* Starts reading the names of the managed slots from `path`, which is copied, in the thread
 * pool. */
struct slots *slots_new(struct loop *loop, const char *path);
struct slots *slots_free(struct slots *slots);

/* Records which members are present. Every node calls it in every cycle, so that a promoted standby
 * also creates slots for recently seen members, above all the former primary, which will need the
 * WAL since the fork. `ttl_s` is member_slots_ttl; it does not elapse while the cluster is
 * paused. */
void slots_update_members(struct slots *slots, const struct view *view, int64_t ttl_s);

/* On a standby, after slots_update_members(): adds the absent members in the leader's retain_slots,
 * which this process may never have seen. */
void slots_add_retained_members(struct slots *slots, const struct view *view,
                                const struct status *status);
/* Keeps a member's slot from expiring, until the next slots_update_members. */
void slots_exempt_from_expiry(struct slots *slots, const char *name);

struct slot_member {
    char name[LIMIT_NAME]; /* name of the member's slot */
    bool managed;          /* pgvigil manages the slot, and may drop it */
    bool expected;         /* present, or absent for less than member_slots_ttl */
};
/* Fetches member number `index`. False past the last one, or until the slot list has been read. */
bool slots_member_at(const struct slots *slots, size_t index, struct mono now, int64_t ttl_s,
                     struct slot_member *ret_member);

/* On a standby, where member slots are inactive: manages exactly the physical slots that are named
 * after a member. */
void slots_manage_by_member_name(struct slots *slots, const struct pg_facts *facts);
/* Starts managing each slot that its member streams from, even if Patroni created it before a
 * migration. */
void slots_manage_active_member_slots(struct slots *slots, const struct pg_facts *facts);

/* Lists the slots to create and drop on a primary. `now` is the time of the last
 * slots_update_members(). An absent member's slot is kept for `ttl_s`, and then dropped once it is
 * inactive. The plan is empty until the file has been read. */
void slots_plan(const struct slots *slots, struct mono now, const struct pg_facts *facts,
                int64_t ttl_s, struct slot_plan *ret_plan);

/* Makes the primary's next plan drop the slot without waiting for member_slots_ttl, unless the
 * member has returned or the slot is active. For a member that an administrator has declared
 * permanently lost. Returns false if pgvigil manages no slot of this name. */
bool slots_expire_now(struct slots *slots, const char *name);

/* Durably records the slots that `plan` creates as managed. Call it before creating them. `done`
 * runs from the loop, with an error if the file could not be written; it is not called after
 * slots_free(). */
typedef void slots_done_fn(void *arg, enum err_code code, const struct err *err);
void slots_save_plan(struct slots *slots, const struct slot_plan *plan, slots_done_fn *done,
                     void *arg);
void slots_cancel_save_callback(struct slots *slots);
/* Stop managing slots that no longer exist. The file is updated with the next write. */
void slots_stop_managing(struct slots *slots, const char *name);
void slots_stop_managing_absent(struct slots *slots, const struct pg_facts *facts);
void slots_start_managing(struct slots *slots, const char *name);
/* Writes the file if the set of managed slots has changed, unless a write is in progress. */
void slots_save(struct slots *slots);

bool slots_is_managed(const struct slots *slots, const char *name);
/* Returns the server's slot of this name, or NULL. */
const struct pg_slot_fact *slots_find(const struct pg_facts *facts, const char *name);
