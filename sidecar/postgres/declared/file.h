#pragma once
/* Reads pgvigil.roles_file and its password files. Touches the disk and hashes passwords, so it runs in
 * the thread pool; everything that it uses belongs to the struct. */
#include "base/limits.h"
#include "settings/config.h"
#include "sidecar/postgres/declared/spec.h"

struct declared_file {
    char *path;
    char *mark;        /* exists until post_bootstrap has succeeded */
    char *reserved[5]; /* NULL-terminated */
    json_t *stamps;    /* by path: the identity of each file when it was read */

    bool loaded; /* false: nothing has changed, and the rest is not set */
    bool bootstrap;
    struct declared_spec *spec; /* NULL: see err */
    struct err err;
};

/* `stamps` of the previous load are copied. NULL: load in any case. */
struct declared_file *declared_file_new(const struct config *config, const char *mark,
                                        const json_t *stamps);
struct declared_file *declared_file_free(struct declared_file *file);
void declared_file_load(struct declared_file *file);
