#pragma once
/* The JSON format of the key members/<name>, which is compatible with Patroni's. */
#include <jansson.h>
#include <stddef.h>

#include "base/err.h"
#include "cluster/member.h"

/* Parses the key's value. Unknown JSON keys are ignored. Errors: ERR_PROTOCOL, ERR_LIMIT; the
 * message names the member. */
enum err_code member_from_json(const char *name, const char *bytes, size_t len,
                               struct member *ret_member, struct err *err);
/* Builds the member key's value as a new reference. `extras` is a borrowed object or NULL. It is
 * appended last, and holds the keys that struct member lacks: proxy_url, pending_restart_reason,
 * scheduled_restart, and a replication_state other than streaming. */
json_t *member_to_json(const struct member *member, const json_t *extras);
