#pragma once
/* The requests of "upgrade" and "restore". */
#include "ctl/operation.h"

/* Posts `body`, and repeats that for a while if the member is not ready. */
struct ctl_answer ctl_upgrade_ask(struct ctl *ctl, const char *api_url, const char *path,
                                  const json_t *body);
/* Waits for the end, and prints what was left behind and the lines of `afterwards`, which may be
 * NULL. Returns the exit status. */
int ctl_upgrade_wait(struct ctl *ctl, const struct ctl_cluster *cluster, const char *api_url,
                     struct operation *operation, const json_t *afterwards);
