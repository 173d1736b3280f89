#pragma once
/* What PostgreSQL's dump tools leave behind, for upgrades and imports alike. Each item that a source
 * has is either carried over by a command, or becomes a warning. */
#include "base/err.h"
#include "base/text.h"
#include "upgrade/inventory_sql.h"

struct inventory {
    struct inventory_scope scope;
    struct text commands; /* pairs of values (tool.h): what is carried, and its SQL */
    struct text warnings; /* one per line */
};

struct inventory inventory_new(struct inventory_scope scope);
void inventory_done(struct inventory *inventory);
#define auto_inventory __attribute__((cleanup(inventory_done)))

/* Adds a warning. An import also prints it at once. */
void inventory_warn(struct inventory *inventory, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* These use psql from `bin`, where libpq's environment points. */
enum err_code inventory_take(struct inventory *inventory, enum inventory_part part, const char *bin,
                             struct err *err);
/* Takes the shared part and that of every database. */
enum err_code inventory_take_cluster(struct inventory *inventory, const char *bin, struct err *err);
/* Runs the commands. One that is refused fails an upgrade, which can still be undone. In an import
 * it becomes a warning. */
enum err_code inventory_carry(struct inventory *inventory, const char *bin, struct err *err);
/* Stores the warnings in the new cluster (postgres/warnings.h). */
enum err_code inventory_store_warnings(const struct inventory *inventory, const char *bin,
                                       struct err *err);
