#pragma once
/* The body of POST /pgvigil/short-lease. */
#include <jansson.h>

#include "base/text.h"
#include "cluster/short_request.h"

void short_request_write(struct text *to, const struct short_request *request);
/* Returns false if the body is not such a request. */
bool short_request_from_json(const json_t *body, struct short_request *ret_request);
