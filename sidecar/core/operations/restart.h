#pragma once
/* A requested restart of PostgreSQL, at once or at a scheduled time. It has succeeded when another
 * postmaster answers queries with the configured settings. Only a schedule outlasts the sidecar. */
#include "sidecar/core/operations/journal.h"

/* Converts "17.4" or "9.6.1" to the format of server_version_num; returns 0 if it is invalid. */
int restart_parse_version(const char *text);
/* Returns the condition that the server does not meet, or NULL. */
const char *restart_mismatch(const struct restart_options *options,
                             const struct server_report *server);

struct journal_entry *restart_request(struct journal *journal, struct view *view,
                                      const struct restart_options *options);
/* Returns NULL if no restart is scheduled. */
const struct journal_entry *restart_cancel_schedule(struct journal *journal);
/* Since when a restart has been waiting for server_report.ssl_error; 0: none is. */
struct mono restart_check_since(const struct journal *journal);

void restart_advance(const struct operation_cycle *cycle, struct journal_entry *entry);
