#pragma once
/* Lists the members that POST /pgvigil/accept contacts (api/control_accept.h): every other known
 * data member. */
#include "settings/config.h"
#include "sidecar/core/machine.h"
#include "sidecar/observe/cluster.h"

/* Fills an empty list from etcd, the state file and the configuration. `own_url` is this member's
 * api_url. */
void accept_members(const struct machine *machine, const struct cluster *cluster,
                    const struct config *config, const char *own_url, struct known_members *list);
