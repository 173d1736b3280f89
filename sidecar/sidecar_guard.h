#pragma once
/* What is done about a guard of Postgres that is lost (G1, G3). */
#include <stdbool.h>

#include "base/err.h"
#include "base/limits.h"
#include "loop/loop.h"
#include "sidecar/core/guard_watch.h"

struct sidecar;

struct guard_care {
    char lock[LIMIT_PATH]; /* beside PGDATA, as the guard has it */
    struct source *job;    /* its tree is being killed, or looked for; NULL: neither */
    enum err_code code;    /* of the job */
    struct err err;
    unsigned losses; /* of the guard's status, when the job began */
    bool locks;      /* seen: the lock is held while the guard says that it holds it */
};

/* Starts a guard of our own where none is configured; `says` is called on each of its words. */
enum err_code sidecar_guard_new(struct sidecar *sidecar, loop_fn *says, struct err *err);
/* In every cycle, before the guard's status is used. */
void sidecar_guard_look(struct sidecar *sidecar);
struct guard_facts sidecar_guard_facts(const struct sidecar *sidecar);
/* effects.guard_silent and effects.replace_guard. */
void sidecar_guard_warn_silent(const struct sidecar *sidecar);
void sidecar_guard_replace(struct sidecar *sidecar);
