#pragma once
/* Reads pgvigil.roles_file and its password files. Touches the disk and hashes passwords, so it
 * runs in the thread pool; everything that it uses belongs to the struct. */
#include "base/limits.h"
#include "settings/config.h"
#include "sidecar/postgres/declared/spec.h"

struct declared_file {
    char *path;
    /* path of the marker file that exists until post_bootstrap has succeeded */
    char *bootstrap_marker;
    char *reserved[5]; /* pgvigil's own role names, NULL-terminated */
    json_t *stamps;    /* by path: inode, size and ctime of each file when it was read */

    bool loaded; /* false: no file has changed, and the fields below are not set */
    bool bootstrap;
    struct declared_spec *spec; /* NULL: see err */
    struct err err;
};

/* Copies `stamps`, which come from the previous load. If it is NULL, the files are read even if
 * unchanged. */
struct declared_file *declared_file_new(const struct config *config, const char *marker,
                                        const json_t *stamps);
struct declared_file *declared_file_free(struct declared_file *file);
void declared_file_load(struct declared_file *file);
