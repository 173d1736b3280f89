#pragma once
/* The object "tls" in the key of a member or witness: {"stage": "offered", "ca": "…", "rest":
 * true, "https": true}. */
#include <jansson.h>

#include "cluster/tls.h"

/* Adds the "tls" object to a member or witness key's value, unless the stage is NONE. */
void tls_report_to_json(const struct tls_report *report, json_t *key);
/* Parses the value of a whole member or witness key. Missing or unknown fields read as NONE, "" and
 * false. */
struct tls_report tls_report_from_json(const char *value);
/* Reads only `takes_https` from a parsed key. */
bool tls_key_takes_https(const json_t *key);
