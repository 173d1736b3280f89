#pragma once
/* The settings `slots` and `ignore_slots` (docs/replication/slots.md). Earlier versions stored any
 * value there, so an invalid entry in /config is skipped without affecting the others. A request
 * that writes one is refused. */
#include <jansson.h>
#include <stddef.h>

#include "base/err.h"
#include "base/limits.h"
#include "base/text.h"

/* Name prefix of pgvigil's own slots. */
#define SLOT_RESERVED_PREFIX "pgvigil_"

enum slot_cluster { SLOT_ANY_CLUSTER, SLOT_PRIMARY_CLUSTER, SLOT_STANDBY_CLUSTER };

struct slot_spec {
    char name[LIMIT_NAME];
    bool logical;
    char database[LIMIT_NAME]; /* both "" for a physical slot */
    char plugin[LIMIT_NAME];
    enum slot_cluster cluster;
    /* For the sidecar, whose `database` follows a rename: the setting's value and its previous one. */
    char declared_database[LIMIT_NAME], former_database[LIMIT_NAME];
};

/* Owns its list. A zeroed struct is an empty list. */
struct slot_specs {
    size_t n, capacity;
    struct slot_spec *item; /* sorted by name */
    size_t excess;          /* entries beyond LIMIT_PERMANENT_SLOTS, which were left out */
    bool incomplete;        /* an entry was left out, so a missing name may still be declared */
};

/* Parses the setting `slots` (may be NULL) into `specs`, replacing its content. `warnings` (may be
 * NULL) gets a line for each invalid entry, and one if there are too many. */
void slot_specs_read(const json_t *slots, struct slot_specs *specs, struct text *warnings);
void slot_specs_done(struct slot_specs *specs);

/* Whether an entry of `ignore_slots` (may be NULL) matches the slot in every attribute that it
 * names. */
bool slot_is_ignored(const json_t *ignore_slots, const struct slot_spec *slot);

/* Validates the slot settings in `config`, but only those that the request `written` changes.
 * Errors: ERR_INVALID. */
enum err_code slot_settings_check(const json_t *config, const json_t *written, struct err *err);
