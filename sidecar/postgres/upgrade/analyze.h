#pragma once
/* Runs ANALYZE in every database after an upgrade. Before version 18, pg_upgrade keeps no
 * statistics, so a quick pass with small samples comes first. */
#include "sidecar/postgres/upgrade/warnings.h"

struct upgrade_analyze {
    struct upkeep upkeep;         /* its session lists the databases */
    struct session *rough, *full; /* to `database` */
    char database[4 * LIMIT_NAME];
    enum { ANALYZE_ROUGHLY, ANALYZE_FULLY, ANALYZE_DONE } pass;
    int64_t done_oid, oid;
    bool failed;
    struct upgrade_warnings *warnings; /* get the failures */
};

void upgrade_analyze_init(struct upgrade_analyze *analyze, const struct pg_server *server,
                          struct upgrade_warnings *warnings);
void upgrade_analyze_update(struct upgrade_analyze *analyze, struct view *view);
void upgrade_analyze_done(struct upgrade_analyze *analyze);
