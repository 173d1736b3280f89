#pragma once
/* Members in two sites, and synchronous_cross_site (S14). No dice are used, so the other runs stay as they are. */
#include "sidecar/core/view/view.h"

struct sim;

/* "": the member has no site, as all have in most runs. */
const char *cross_site_of(const struct sim *sim, int node);
/* The setting at present. */
enum cross_site cross_site_rule(const struct sim *sim);
/* Checks that /sync names no standby in a forbidden site. `able`: the leader can change that key now. */
void cross_site_check(struct sim *sim, bool able);
