#pragma once
/* The object {"backup": true, "pooler": false}, in a data member's key and in its details. */
#include <jansson.h>

#include "cluster/drift.h"

json_t *drift_sections_to_json(bool backup, bool pooler); /* new reference */
/* Puts the member on a side of each section that it has published. `sections` may be NULL. */
void drift_add_sections(struct drift_sides sides[DRIFT_KINDS], const char *member,
                        const json_t *sections);
