#pragma once
/* A leader that is not pgvigil: a Patroni member during a migration (design part 8). */
#include <stdbool.h>

#include "sidecar/core/view.h"

/* Such a leader runs as primary, and the records of the last pgvigil leader are still in etcd. */
bool foreign_leader_outdates_records(const struct view *view);
