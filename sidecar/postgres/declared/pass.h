#pragma once
/* One reconciliation pass over the tasks of a spec, on its own connections. Each task's object is
 * queried and changed until it matches the declaration, so a pass can be abandoned at any point and
 * repeated on any primary. */
#include "sidecar/postgres/declared/spec.h"
#include "sidecar/postgres/server.h"

struct pass;

enum task_state {
    TASK_UNAPPLIED, /* a pass changes the object until it matches */
    TASK_SETTLED,   /* a pass skips it */
    TASK_RECHECKED, /* a pass only reports a difference, because nobody has asked for a change */
};

enum { RECHECK_DATABASES = 50 }; /* whose extensions one recheck covers; each costs a login */

/* Marks the settled tasks as TASK_RECHECKED, but the extensions only in RECHECK_DATABASES databases,
 * beginning at the task `from`. Returns where the next recheck begins. */
size_t pass_select_for_recheck(const struct declared_spec *spec, size_t from,
                               enum task_state *states);

/* Ends a pass, and may free it. `first` describes the first failures, with cause and remedy. */
typedef void pass_done_fn(void *arg, size_t failures, const char *first);

/* The arguments of pass_new. All pointers are borrowed. */
struct pass_spec {
    const struct pg_server *server;
    const struct declared_spec *declared;
    bool bootstrap;
    enum task_state *states; /* by task; the pass settles those that succeed */
    bool log_failures;
    pass_done_fn *done; /* called once, from the event loop */
    void *arg;
};

struct pass *pass_new(const struct pass_spec *spec);
struct pass *pass_free(struct pass *pass);
