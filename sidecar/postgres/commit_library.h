#pragma once
/* The library in commit/, which holds interrupted commits (S12): where it is, whether the settings
 * want it, and the alarm for a server that runs without it. steps/step_preload.c loads it. */
#include "sidecar/postgres/conf/conf_manager.h"

struct commit_library {
    char failure[LIMIT_REASON * 2]; /* why the last start went without it; "": nothing known */
};

bool commit_library_is_wanted(const struct pg_conf *conf);
/* Finds the file for that version of PostgreSQL. */
[[nodiscard]] bool commit_library_find(const struct pg_server *server, int version,
                                       char ret_path[LIMIT_PATH]);
/* Once per cycle. */
void commit_library_update_alarm(const struct commit_library *library,
                                 const struct pg_server *server, const struct pg_conf *conf);
