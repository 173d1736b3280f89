#pragma once
/* Compares the leader's timeline history with that of the remote in --host and --port. */
#include "ctl/ctl.h"

/* ERR_CONFLICT: the sites have used a timeline number for different WAL, so the remote's would be
 * streamed over the leader's. Any other error: a history could not be read. */
enum err_code ctl_compare_site_timelines(const struct ctl *ctl, const json_t *leader,
                                         const json_t *remote, struct err *err);
