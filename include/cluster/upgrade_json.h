#pragma once
/* The stored forms of cluster/upgrade.h. */
#include <jansson.h>

#include "base/text.h"
#include "cluster/upgrade.h"

/* NULL, or a value that cannot be read, gives UPGRADE_NONE. */
struct upgrade upgrade_from_json(const char *value, int64_t mod_revision);
void upgrade_write(struct text *to, const struct upgrade *upgrade);

/* These read and set pgvigil_upgrade in the value of a member key. An empty report is left out. */
struct upgrade_report upgrade_report_from_json(const json_t *member);
void upgrade_report_to_json(const struct upgrade_report *report, json_t *member);
