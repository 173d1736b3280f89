#pragma once
/* The object "tls" in the key of a member or witness: {"stage": "offered", "ca": "…", "rest": true}. */
#include <jansson.h>

#include "cluster/tls.h"

/* Adds the object to `key`, unless the stage is NONE. */
void tls_report_to_json(const struct tls_report *report, json_t *key);
/* From the value of a whole key. What is missing or not understood reads as NONE, "" and false. */
struct tls_report tls_report_from_json(const char *value);
