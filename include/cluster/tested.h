#pragma once
/* A later major version of PostgreSQL runs with a warning, but is no target of an upgrade. */

enum { POSTGRES_NEWEST_TESTED = 19 };

/* For a pgBackRest that is too old for the major version (pgbackrest/version.h). */
#define PGBACKREST_REMEDY                                                                                                 \
    "install a newer pgBackRest, or set the Helm value sidecar.newerPgbackrest=true for the sidecar tag " PGVIGIL_VERSION \
    "-newer-pgbackrest"
