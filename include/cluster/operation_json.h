#pragma once
/* An operation's record as JSON: in REST replies, in etcd and in the state directory. */
#include <jansson.h>

#include "base/err.h"
#include "cluster/operation.h"

/* Returns a new reference. */
json_t *operation_to_json(const struct operation *operation);
/* Ignores unknown keys. Errors: ERR_PROTOCOL, also for an unknown kind or outcome; ERR_LIMIT. */
enum err_code operation_from_json(const json_t *json, struct operation *ret_operation,
                                  struct err *err);
