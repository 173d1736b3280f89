#include "controller/core/election.h"

#include <string.h>

enum { SECOND_MS = 1000, DURATION_MIN_MS = 2000 };

struct election_times election_times(int64_t ttl_ms)
{
    int64_t duration_ms = ttl_ms * 2 / 5 / SECOND_MS * SECOND_MS;
    if (duration_ms < DURATION_MIN_MS)
        duration_ms = DURATION_MIN_MS;
    return (struct election_times){
        .duration_ms = duration_ms,
        .deadline_ms = duration_ms * 3 / 4,
        .retry_ms = duration_ms / 4,
        /* At least a second before the deadline. */
        .renew_ms = duration_ms >= 4 * SECOND_MS ? duration_ms / 2 : duration_ms / 4,
    };
}

/* Returns true if the Lease is released or expired. A controller on the primary's node waits one
 * more Lease duration, so that the other controller wins. */
static bool may_acquire_lease(const struct election_view *view)
{
    bool defers = view->on_primary_node && view->successor != NULL;
    int64_t wait_ms = view->holder[0] == '\0' ? 0 : view->duration_ms;
    if (defers)
        wait_ms += view->duration_ms;
    return mono_diff(view->now, view->changed) >= wait_ms;
}

enum election_action election_action(const struct election_view *view)
{
    if (view->holder == NULL)
        return ELECTION_ACQUIRE;
    if (strcmp(view->holder, view->self) != 0)
        return may_acquire_lease(view) ? ELECTION_ACQUIRE : ELECTION_WAIT;
    if (view->on_primary_node && view->successor != NULL)
        return ELECTION_HAND_OVER;
    return ELECTION_RENEW;
}

const struct pod *election_successor(const struct pods *pods, const char *self,
                                     const struct pod *primary)
{
    const struct pod *first = NULL;
    for (size_t i = 0; i < pods->n; i++) {
        const struct pod *pod = &pods->pod[i];
        if (pod->component != COMPONENT_CONTROLLER || !pod->ready || pod->deleting ||
            strcmp(pod->name, self) == 0)
            continue;
        if (primary != NULL && strcmp(pod->node, primary->node) == 0)
            continue;
        if (first == NULL || strcmp(pod->name, first->name) < 0)
            first = pod;
    }
    return first;
}
