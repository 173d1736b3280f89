#pragma once
/* The state behind slots.h. slot_owners.c decides from it; slots.c reads and writes its file. */
#include "sidecar/postgres/slots/slots.h"

/* A member, by its slot's name. */
struct owner {
    char name[LIMIT_NAME];
    bool made;            /* its slot was made here, or the member streams from it */
    bool there;           /* the member is, now, */
    bool seen;            /* … was since this process began, */
    struct mono known_at; /* last at; not seen: its slot was found in our file then */
    bool gone;            /* an administrator has declared it permanently lost */
    bool pinned;          /* its slot is declared or ignored, and does not expire */
};

struct slots {
    struct loop *loop;
    char *path;
    struct mono now; /* of the last slots_see_members */
    bool read;
    bool unsaved; /* the file differs from `made` */
    size_t n, room;
    struct owner *owners; /* sorted by name */
    struct source *work;
    slots_done_fn *done;
    void *arg;
};

/* The slot is ours. A name that is not valid for a slot is ignored. */
void slot_owners_claim(struct slots *slots, const char *name, struct mono now);
