#pragma once
/* Searches for damage that PostgreSQL states itself (H2): logs in to each database in turn, and
 * checks that every valid, logged relation has a file. */
#include "sidecar/postgres/server.h"

struct damage_check;

struct damage_check *damage_check_new(const struct pg_server *server);
struct damage_check *damage_check_free(struct damage_check *check);

/* Call in every cycle. Starts a search if one is due, and puts the findings into view->pg. */
void damage_check_update(struct damage_check *check, struct view *view);
/* Asks for a new search whose result is needed before data is destroyed. It is repeated, with more and
 * more time, until it has covered every database. Returns a number for the next function. */
uint64_t damage_check_demand(struct damage_check *check);
/* True once the view has that result. */
bool damage_check_has_answered(const struct damage_check *check, uint64_t demand);
/* Describes the databases that the last search could not check, or returns "". */
const char *damage_check_skipped(const struct damage_check *check);
