#pragma once
/* Fetches and prints the members' alarms. They are not in etcd, so each member is queried. */
#include "ctl/ctl.h"

/* Asks all members at once, for at most a second. Adds "alarms" to the entry of a member that has
 * some, and "alarms_unknown" to that of a member that does not answer. */
void ctl_alarms_fetch(struct ctl *ctl, json_t *members);
/* Prints one line per alarm. */
void ctl_alarms_print(const json_t *members);
/* Returns the alarms as one line in a JSON string (new reference). */
json_t *ctl_alarms_line(const json_t *alarms);
/* The message of an alarm in a reply of GET /patroni, or NULL. Borrowed. */
const char *ctl_alarm_message(const json_t *status, const char *code);
