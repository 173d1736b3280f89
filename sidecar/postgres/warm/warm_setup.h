#pragma once
/* With standby_warm_size, the primary creates pg_buffercache in postgresql.database and lets the
 * rewind role read it. It never moves or drops the extension, not even when the setting is removed. */
#include "sidecar/postgres/upkeep.h"

struct warm_setup {
    struct upkeep upkeep;
    char failure[LIMIT_LOG_LINE]; /* why the standbys cannot use it; "": no cause is known */
};

void warm_setup_init(struct warm_setup *setup, const struct pg_server *server);
/* Call in every cycle. */
void warm_setup_update(struct warm_setup *setup, const struct view *view);
