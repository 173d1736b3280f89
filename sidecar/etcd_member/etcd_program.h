#pragma once
/* Chooses the etcd program. The caller runs each candidate with --version, through etcd's guard.
 *
 * A configured program is the only choice. Otherwise the package's own replaces the first etcd in
 * PATH, unless that one is newer: a cluster cannot return to an earlier series. */
#include <stddef.h>

#include "base/limits.h"

enum { ETCD_PATHS_MAX = 16 };

struct etcd_program {
    char path[LIMIT_PATH];    /* the choice so far; "": none */
    char version[LIMIT_NAME]; /* its version, such as "3.5.37"; "": not known */
    bool chosen;              /* the choice is final */
    size_t n_paths, next;
    char paths[ETCD_PATHS_MAX][LIMIT_PATH];
    char bundled[LIMIT_PATH]; /* "": there is none, or it is no candidate */
};

/* Lists the candidates for `bin`, which may be NULL. `own_guard` is the path of the guard program,
 * or NULL if the guard may see another file system. */
void etcd_program_find(struct etcd_program *program, const char *bin, const char *own_guard);

/* Returns the path to ask for its version, or NULL if no candidate can be run. After NULL, the next
 * call begins with the first one again. */
const char *etcd_program_candidate(struct etcd_program *program);

/* Records what that candidate has printed. NULL: it cannot be run. */
void etcd_program_note(struct etcd_program *program, const char *output);
