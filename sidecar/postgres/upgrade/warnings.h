#pragma once
/* On the primary, raises left-behind while the warnings of an import or upgrade are stored
 * (postgres/warnings.h). It reads them once, and keeps polling only if there are some. */
#include <jansson.h>

#include "sidecar/postgres/upkeep.h"

struct upgrade_warnings {
    struct upkeep upkeep;
    struct text unsaved, saving; /* lines to add */
    json_t *list;                /* of strings; empty while they are not known */
    bool known;
};

void upgrade_warnings_init(struct upgrade_warnings *warnings, const struct pg_server *server);
/* Each line ends with a line break. */
void upgrade_warnings_add(struct upgrade_warnings *warnings, const char *lines);
/* For warnings that another session has stored since the first read. */
void upgrade_warnings_read_again(struct upgrade_warnings *warnings);
/* Returns true if `list` is complete. */
bool upgrade_warnings_update(struct upgrade_warnings *warnings, const struct view *view);
void upgrade_warnings_done(struct upgrade_warnings *warnings);
