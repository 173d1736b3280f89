#pragma once
/* The state behind slots.h. slot_owners.c decides from it; slots.c reads and writes its file. */
#include "sidecar/postgres/slots/slots.h"

/* A cluster member that may have a slot here, identified by the slot's name. */
struct owner {
    char name[LIMIT_NAME];
    bool managed;         /* the slot was created here, or the member streams from it */
    bool present;         /* the member is present in this cycle */
    bool seen;            /* this process has seen the member, or found it in retain_slots */
    struct mono known_at; /* when the member was last present, or else when this entry was added */
    /* The member is tagged nostream, or an administrator has declared it permanently lost. */
    bool gone;
    bool pinned; /* listed in `slots` or ignore_slots, so the slot does not expire */
};

struct slots {
    struct loop *loop;
    char *path;
    struct mono now; /* time of the last slots_update_members */
    bool read;
    bool unsaved; /* the set of managed slots differs from the file */
    size_t n, capacity;
    struct owner *owners; /* sorted by name */
    struct source *work;
    slots_done_fn *done;
    void *arg;
};

/* Adds the slot to those that pgvigil manages and may drop. Ignores an invalid slot name. */
void slot_owners_set_managed(struct slots *slots, const char *name, struct mono now);
