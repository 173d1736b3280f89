#pragma once
/* The items of upgrade/inventory.h, as queries of the source's catalogs. Does no I/O. */
#include "base/text.h"

enum inventory_method {
    INVENTORY_UPGRADE = 1,
    INVENTORY_IMPORT_LIST = 2, /* databases with their roles */
    INVENTORY_IMPORT_ONE = 4,  /* one database for a new owner */
};

enum inventory_part { INVENTORY_SHARED, INVENTORY_DATABASE };

struct inventory_scope {
    enum inventory_method method;
    int from, to;                 /* major versions */
    const char *member_slots;     /* of an upgrade, separated by commas; may be NULL */
    const char *database, *owner; /* the new names in INVENTORY_IMPORT_ONE */
};

/* Appends a script for psql that only reads. Each row is an item and the SQL that carries it over,
 * or a warning and NULL. That SQL can run in any database. An import's script needs no superuser,
 * and works from version 9.5 on. */
void inventory_sql(const struct inventory_scope *scope, enum inventory_part part, struct text *sql);
