#pragma once
/* Removes the former addresses from a stopped member's volumes (E7). Every step can be repeated.
 * Blocks. */
#include "settings/config.h"
#include "sidecar/core/membership/relocation.h"

/* The etcd cluster ID in state.json after detaching. No etcd has it, so the member starts as a
 * standby and cannot lead until it is accepted (S6). */
enum { DETACHED_CLUSTER_ID = 0 };

/* Moves etcd's data aside, and forgets the upstream and the other members' addresses. A copy is
 * also isolated from archives and remote servers. */
enum err_code detach_volumes(const struct config *config, enum relocation as, struct err *err);

/* Deletes the request file of pgvigil-backup, which runs beside the sidecar and would otherwise act
 * on the role that it was last given. */
enum err_code detach_backup_agent(const struct config *config, struct err *err);
