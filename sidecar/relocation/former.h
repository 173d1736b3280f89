#pragma once
/* Finds out from a member's volumes at which addresses it last ran (E7). Versions before 0.3.0 kept
 * no record; there, etcd's member list and state.json are the evidence. Blocks, and uses no
 * network. */
#include "settings/config.h"
#include "sidecar/core/membership/relocation.h"

#define FORMER_ADDRESS_UNKNOWN "another address" /* shown if the former address is unknown */

/* False: nothing is known, as on a new volume. Where the volumes disagree, the result is the one
 * that differs from `now`. */
bool former_addresses_find(const struct config *config, const struct addresses *now,
                           struct addresses *ret_former);
