#pragma once
/* The alarm name-conflict. etcd's keys, slots and synchronous_standby_names know a member only by
 * its name, so a shared or changed one would otherwise show as some other fault. */
#include "cluster/alarm.h"
#include "sidecar/core/view/view.h"

/* Kept by the caller between cycles; starts zeroed. */
struct name_conflict {
    char published[LIMIT_URL]; /* this member's address, as last seen in its key */
    char twin[LIMIT_URL];
    struct mono twin_until;
};

/* `former` is the member's name before this start, or "" if that is unchanged. */
void name_conflict_raise_alarm(struct name_conflict *memory, const struct view *view,
                               const char *api_url, const char *former, struct alarms *alarms);
