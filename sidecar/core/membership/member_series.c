/* Recognizes an etcd that is older than its cluster. It is still restarted, because a cluster that
 * has not completed its move accepts it. */
#include <stdio.h>
#include <stdlib.h>

#include "sidecar/core/membership/member_core.h"

enum { MINORS = 100 };

int member_series_parse(const char *version)
{
    char *end;
    long major = strtol(version, &end, 10);
    long minor = *end == '.' ? strtol(end + 1, NULL, 10) : -1;
    bool valid = major > 0 && major < MINORS && minor >= 0 && minor < MINORS;
    return valid ? (int)(major * MINORS + minor) : 0;
}

const struct member_peer *member_with_later_series(const struct member_view *view)
{
    if (view->me.answers || view->guard.failures < 2 || view->guard.series == 0)
        return NULL;
    for (size_t at = 0; at < view->n; at++)
        if (at != view->self && view->peers[at].series > view->guard.series)
            return &view->peers[at];
    return NULL;
}

bool member_series_explain(const struct member_view *view, char ret_message[LIMIT_REASON])
{
    const struct member_peer *later = member_with_later_series(view);
    int own = view->guard.series;
    if (later != NULL) {
        (void)snprintf(
            ret_message, LIMIT_REASON,
            "etcd %d.%d keeps exiting, and %s runs etcd %d.%d. A cluster cannot return to an earlier series. Install the later one here (Helm: etcd.image), and restart no other member until then",
            own / MINORS, own % MINORS, later->name, later->series / MINORS,
            later->series % MINORS);
        return true;
    }
    for (size_t at = 0; view->me.answers && view->me.leader == 0 && at < view->n; at++) {
        const struct member_peer *peer = &view->peers[at];
        if (!peer->answered || !peer->status.too_old)
            continue;
        (void)snprintf(
            ret_message, LIMIT_REASON,
            "etcd has no quorum, and that of %s is older than the cluster. Install etcd %d.%d on every member (Helm: etcd.image)",
            peer->name, own / MINORS, own % MINORS);
        return true;
    }
    return false;
}
