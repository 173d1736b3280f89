#pragma once
/* Which physical slots members should have on this primary (patroni-compat 1.9), and which of those
 * that are there are ours to drop: slots that this node made for a member, kept by name in a file beside
 * PGDATA, and those that another manager has made for one. A user's slot is never touched. Standbys are
 * in slot_rules.h, which keeps the names of permanent slots in a second instance. */
#include <stdbool.h>
#include <stddef.h>

#include "base/err.h"
#include "base/instant.h"
#include "base/limits.h"
#include "cluster/status.h"
#include "loop/loop.h"
#include "sidecar/core/view.h"
#include "sidecar/postgres/probe/facts.h"

struct slots;

/* What does not fit is left for the next plan. */
struct slot_plan {
    size_t n_create;
    char create[LIMIT_MEMBERS][LIMIT_NAME];
    size_t n_drop;
    char drop[LIMIT_MEMBERS][LIMIT_NAME];
};

/* `path` (the file) is copied; it is read at once, in the thread pool. */
struct slots *slots_new(struct loop *loop, const char *path);
struct slots *slots_free(struct slots *slots);

/* Who is there, noted in every cycle of every node: a standby that becomes primary makes a slot also for
 * who was there until then, first of all the lost primary, which comes back for the WAL since the fork.
 * `ttl_s` is member_slots_ttl; it does not run in pause. */
void slots_see_members(struct slots *slots, const struct view *view, int64_t ttl_s);

/* On a standby, afterwards: the leader's retain_slots names absent members that this process has not seen. */
void slots_see_retained(struct slots *slots, const struct view *view, const struct status *status);
/* The slot does not expire until the next slots_see_members. */
void slots_pin(struct slots *slots, const char *name);

struct slot_member {
    char name[LIMIT_NAME]; /* of its slot */
    bool made;             /* the slot is ours */
    bool expected;         /* present, or absent for less than member_slots_ttl */
};
/* False after the last one, and until the file was read. */
bool slots_member_at(const struct slots *slots, size_t index, struct mono now, int64_t ttl_s,
                     struct slot_member *ret_member);

/* On a standby, where they are inactive: exactly the physical slots with a member's name are ours. */
void slots_adopt_all(struct slots *slots, const struct pg_facts *facts);
/* A slot that a member streams from is a member's, whoever has made it: Patroni, before the cluster moved. */
void slots_adopt(struct slots *slots, const struct pg_facts *facts);

/* What is to be done on a primary, at the `now` of the last slots_see_members. A member that is gone has a
 * slot for `ttl_s`, then it is dropped when nobody uses it. Empty until the file was read. */
void slots_plan(const struct slots *slots, struct mono now, const struct pg_facts *facts,
                int64_t ttl_s, struct slot_plan *ret_plan);

/* A person says that the member of this slot is gone for good: it is dropped with the next plan of a
 * primary instead of after `ttl_s`, unless the member is back or somebody uses it. False: no slot of
 * this name was made here. */
bool slots_drop_soon(struct slots *slots, const char *name);

/* Remembers, durably, that these are ours; `done` runs from the loop, with an error if the file could
 * not be written. To be called before they are created. Not called when the slots are freed. */
typedef void slots_done_fn(void *arg, enum err_code code, const struct err *err);
void slots_remember(struct slots *slots, const struct slot_plan *plan, slots_done_fn *done,
                    void *arg);
/* `done` of the last slots_remember will not be called. */
void slots_cancel(struct slots *slots);
/* They are gone: forgotten in memory at once, on the disk with the next write. */
void slots_forget(struct slots *slots, const char *name);
void slots_forget_absent(struct slots *slots, const struct pg_facts *facts);
/* An existing slot is ours from now on. */
void slots_mark(struct slots *slots, const char *name);
/* Writes the file if marking or forgetting has changed it, unless a write is under way. */
void slots_save(struct slots *slots);

bool slots_is_members(const struct slots *slots, const char *name);
/* NULL if the server has no such slot. */
const struct pg_slot_fact *slots_find(const struct pg_facts *facts, const char *name);
