#pragma once
/* Reads from the primary what the rehearsal needs, and finds the obstacles that a copy of the
 * schema would not show. It only reads, where libpq's environment points. */
#include "postgres/files.h"
#include "upgrade/findings.h"
#include "upgrade/steps.h"

struct survey {
    int major;
    struct storage_format format;
    const char *version, *encoding, *collate, *ctype; /* these strings point into `values` */
    const char *parameters;                           /* all configuration files as one */
    const char *twin_parameters; /* the part of them that a schema can depend on */
    const char *hba;             /* followed by the files that it includes */
    struct text values;
    /* INSERT statements for the tables used_extension (database, name, version),
     * used_collation (provider, locale, version) and used_library (used_by, name) */
    struct text needs;
    bool slow_consumer;
    long tables, databases;
};

/* Fills in all but the needs and the counts. `bin` has psql. */
enum err_code survey_server(struct survey *survey, const char *bin, struct err *err);
enum err_code survey_databases(struct survey *survey, const char *bin, int to,
                               struct findings *findings, struct err *err);
/* Writes the schema to a file. `bin` has the server's major version. */
enum err_code survey_dump_schema(const char *bin, const char *path, struct err *err);
void survey_done(struct survey *survey);
