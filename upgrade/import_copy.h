#pragma once
/* Copies one database with pg_dump and pg_restore. No dump is stored. */
#include <jansson.h>

#include "upgrade/inventory.h"
#include "upgrade/options.h"

struct import {
    const struct upgrade_options *options;
    const char *private_dir;
    int major;
    json_t *source;    /* libpq's variables for the source */
    const char *owner; /* of everything; NULL: owners and privileges are copied */
    long total_mb;     /* of all databases, on the source */
    struct inventory *inventory;
};

/* These direct the following client programs to a database. NULL is the source's default. */
void import_use_source(const struct import *import, const char *database);
void import_use_target(const struct import *import, const char *database);
/* Runs a query that returns one JSON value. */
enum err_code import_read_source(const struct import *import, const char *database, const char *sql,
                                 json_t **ret_json, struct err *err);

/* Types, functions and empty tables. */
enum err_code import_copy_schema(const struct import *import, const char *from, const char *to,
                                 struct err *err);
/* The rows of one snapshot, then indexes, constraints and triggers. Materialized views are computed
 * with `date_style`. */
enum err_code import_copy_data(const struct import *import, const char *from, const char *to,
                               const char *date_style, struct err *err);
