#pragma once
/* What the members' local files must agree on, because a failover would otherwise change the cluster.
 * The sidecar's alarm and doctor describe a difference in the same words. */
#include "cluster/sync_state.h"

enum drift_kind { DRIFT_BACKUP, DRIFT_POOLER, DRIFT_PASSWORD };
enum { DRIFT_SECTIONS = DRIFT_POOLER + 1, DRIFT_KINDS = DRIFT_PASSWORD + 1, DRIFT_TEXT_MAX = 320 };

/* The members that have a section or accept a password, and those that do not. One that has said
 * neither is on no side. */
struct drift_sides {
    struct names with, without;
};

/* For DRIFT_SECTIONS kinds: the key under which a member publishes whether it has that section. */
const char *drift_section_name(enum drift_kind kind);
void drift_add(struct drift_sides *sides, const char *member, bool has);
bool drift_exists(const struct drift_sides *sides);
/* Names both sides and the consequence, and returns `buffer`. */
const char *drift_describe(enum drift_kind kind, const struct drift_sides *sides,
                           char buffer[DRIFT_TEXT_MAX]);
