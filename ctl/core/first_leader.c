#include "ctl/core/first_leader.h"

#include <string.h>

static bool is_better(const struct copied_member *a, const struct copied_member *b)
{
    if (a->timeline != b->timeline)
        return a->timeline > b->timeline;
    if (a->wal_end != b->wal_end)
        return a->wal_end > b->wal_end;
    if (a->nofailover != b->nofailover)
        return b->nofailover;
    if (a->former_primary != b->former_primary)
        return a->former_primary;
    return strcmp(a->name, b->name) < 0;
}

static struct first_leader elect(const struct copied_member *members, size_t n)
{
    const struct copied_member *best = NULL;
    for (size_t i = 0; i < n; i++)
        if (!members[i].registered && !members[i].dead)
            return (struct first_leader){ FIRST_LEADER_UNREGISTERED, members[i].name };
    for (size_t i = 0; i < n; i++) {
        if (members[i].empty || members[i].dead)
            continue;
        if (!members[i].replayed)
            return (struct first_leader){ FIRST_LEADER_REPLAYING, members[i].name };
        if (best == NULL || is_better(&members[i], best))
            best = &members[i];
    }
    if (best == NULL)
        return (struct first_leader){ FIRST_LEADER_NO_DATA, "" };
    return (struct first_leader){ best->nofailover ? FIRST_LEADER_NOFAILOVER : FIRST_LEADER_ACCEPT,
                                  best->name };
}

struct first_leader first_leader_decide(const struct copied_member *members, size_t n)
{
    const char *leader = NULL, *accepted = NULL, *detached = NULL;
    for (size_t i = n; i-- > 0;) {
        if (members[i].leads && !members[i].empty)
            leader = members[i].name;
        if (members[i].accepted && !members[i].empty)
            accepted = members[i].name;
        if (members[i].detached)
            detached = members[i].name;
    }
    if (leader != NULL)
        return detached != NULL ? (struct first_leader){ FIRST_LEADER_JOIN, detached }
                                : (struct first_leader){ FIRST_LEADER_DONE, leader };
    return accepted != NULL ? (struct first_leader){ FIRST_LEADER_PROMOTING, accepted }
                            : elect(members, n);
}
