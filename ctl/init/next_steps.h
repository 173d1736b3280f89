#pragma once
/* What "pgvigilctl init" prints for the files that it has written. It has no secret. */
#include "ctl/init/successor.h"

/* `first_pooler`: the members of an existing cluster do not admit poolers yet. */
void next_steps_write(struct text *to, const struct site *site, bool renews, bool first_pooler);
void next_steps_write_for_successor(struct text *to, const struct site *site,
                                    const struct successor *successor);
