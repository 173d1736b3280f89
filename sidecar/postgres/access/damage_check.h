#pragma once
/* Searches for damage that needs no reading of the tables (H2): logs in to each database in turn,
 * and checks that every logged relation has its file. */
#include "sidecar/postgres/server.h"

struct damage_check;

struct damage_check *damage_check_new(const struct pg_server *server);
struct damage_check *damage_check_free(struct damage_check *check);

/* Call in every cycle. Starts a search if one is due, and sets pg.damage and pg.checking. */
void damage_check_update(struct damage_check *check, struct view *view);
