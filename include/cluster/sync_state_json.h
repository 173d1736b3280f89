#pragma once
/* The JSON format of the /sync key: {"leader":text|null,"quorum":int,"sync_standby":"a,b"|null}. */
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/text.h"
#include "cluster/sync_state.h"

/* Parses /sync, whose revision is `mod_revision`. Errors: ERR_PROTOCOL, or ERR_LIMIT for a name
 * that is too long or too many standbys. Omitting one could allow the promotion of a member that
 * lacks a commit (S1). */
enum err_code sync_state_from_json(const char *bytes, size_t len, int64_t mod_revision,
                                   struct sync_state *ret_sync, struct err *err);
/* Writes the leader, quorum and standbys in Patroni's format. */
void sync_state_write(struct text *to, const struct sync_state *sync);
