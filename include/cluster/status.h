#pragma once
/* The /status key: {"optime":int,"slots":{"slot":int,…},"retain_slots":["slot",…]}. */
#include <stddef.h>

#include "base/err.h"
#include "base/limits.h"
#include "base/text.h"
#include "cluster/lsn.h"

struct slot_position {
    char name[LIMIT_NAME];
    lsn_t lsn;
};

/* The position of a logical slot that exists or is about to, but which no standby can copy yet. */
constexpr lsn_t SLOT_ANNOUNCED = 1;
/* The position of a logical slot that the primary has lost without knowing how far its consumer has
 * read. No copy is advanced to it. */
constexpr lsn_t SLOT_POSITION_LOST = 2;

/* The struct owns its lists, which have no size limit. A zeroed struct is empty. */
struct status {
    lsn_t optime; /* the primary's flush position; LSN_NONE when not known */
    /* "pgvigil_primary": the primary that wrote this value; "": it does not say, or is a standby leader */
    char primary[LIMIT_NAME];
    char site[LIMIT_NAME]; /* "current_site": the leader's; only Patroni reads it */
    size_t n_slots, slots_capacity;
    struct slot_position *slots; /* sorted by name */
    size_t n_retain, retain_capacity;
    char (*retain)[LIMIT_NAME];
    /* "pgvigil_unusable_slots": the declared logical slots that the primary lacks, or that are
     * invalidated. Sorted by name. Patroni does not report them. */
    bool reports_unusable;
    size_t n_unusable, unusable_capacity;
    struct slot_position *unusable;
    /* "pgvigil_undeclared_slots": the primary's other logical slots, and those that a change of the
     * primary has lost. Sorted by name. */
    size_t n_undeclared, undeclared_capacity;
    struct slot_position *undeclared;
    bool slot_sync; /* "pgvigil_slot_sync": the logical slots are failover slots (PostgreSQL 17) */
};

void status_done(struct status *status);
#define auto_status __attribute__((cleanup(status_done)))
void status_copy(struct status *to, const struct status *from);

/* Returns the slot's position, or LSN_NONE if the slot is not listed. */
lsn_t status_slot_position(const struct status *status, const char *name);
/* Sets the slot's position, unless `lsn` is LSN_NONE. */
void status_add_slot(struct status *status, const char *name, lsn_t lsn);
void status_remove_slot(struct status *status, const char *name);
void status_add_undeclared(struct status *status, const char *name);
/* True if the slot has a position, or is listed as undeclared. */
bool status_has_slot(const struct status *status, const char *name);
void status_mark_unusable(struct status *status, const char *name);
bool status_is_unusable(const struct status *status, const char *name);
void status_add_retained(struct status *status, const char *name);

/* These convert only the "slots" object, as sent in POST /failsafe. The first replaces the slot
 * positions, and the second returns a new reference. */
struct json_t;
void status_slots_from_json(const struct json_t *slots, struct status *status);
struct json_t *status_slots_to_json(const struct status *status);

/* Parses /status into `status`, which is unchanged on error. Also accepts a bare number, the format
 * of Patroni's old optime/leader key. Errors: ERR_PROTOCOL. */
enum err_code status_from_json(const char *bytes, size_t len, struct status *status,
                               struct err *err);
/* Writes the value of /status, omitting "slots" and "retain_slots" if they are empty. */
void status_write(struct text *to, const struct status *status);
