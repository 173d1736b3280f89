#pragma once
/* The stored forms of cluster/upgrade.h. */
#include <jansson.h>

#include "base/text.h"
#include "cluster/upgrade.h"

/* NULL, or a value that cannot be read, gives UPGRADE_NONE. */
struct upgrade upgrade_from_json(const char *value, int64_t mod_revision);
void upgrade_write(struct text *to, const struct upgrade *upgrade);

/* The value of pgvigil_upgrade in a member key. NULL stands for an empty report. */
struct upgrade_report upgrade_report_from_json(const json_t *json);
json_t *upgrade_report_to_json(const struct upgrade_report *report); /* a new reference */
