#pragma once
/* The state behind slots.h. slot_owners.c decides from it; slots.c reads and writes its file. */
#include "sidecar/postgres/slots/slots.h"

/* A member, by its slot's name. */
struct owner {
    char name[LIMIT_NAME];
    bool managed;         /* the slot was created here, or the member streams from it */
    bool present;         /* the member is present in this cycle */
    bool seen;            /* this process has seen the member, or found it in retain_slots */
    struct mono known_at; /* when the member was last present, or else when this entry was added */
    /* An administrator has declared it permanently lost, or it is tagged nostream. */
    bool gone;
    bool pinned; /* its slot is declared or ignored, and does not expire */
};

struct slots {
    struct loop *loop;
    char *path;
    struct mono now; /* of the last slots_update_members */
    bool read;
    bool unsaved; /* the set of managed slots differs from the file */
    size_t n, capacity;
    struct owner *owners; /* sorted by name */
    struct source *work;
    slots_done_fn *done;
    void *arg;
};

/* Records the slot as managed. A name that is not valid for a slot is ignored. */
void slot_owners_set_managed(struct slots *slots, const char *name, struct mono now);
