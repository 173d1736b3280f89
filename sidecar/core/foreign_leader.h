#pragma once
/* Detects a leader that does not run pgvigil: a Patroni member during a migration (docs/design.md,
 * "Patroni members"). */
#include <stdbool.h>

#include "sidecar/core/view.h"

/* Returns true if such a leader runs as primary and the records of the last pgvigil leader are
 * still in etcd. */
bool foreign_leader_outdates_records(const struct view *view);
