/* Facts derived from the API state that several handlers need. */
#include "sidecar/api/state.h"

#include <string.h>

/* Checks the lease at the time of the request; the last cycle's result could be outdated (L1). */
bool api_holds_lock(const struct api_state *state, struct mono now)
{
    const struct lease *lease = state->lease;
    if (state->witness)
        return false;
    if (lease != NULL && lease_is_held(lease, now))
        return true;
    /* As in Patroni, the role decides while the cluster is paused and etcd is unreachable. */
    return api_paused(state) && !state->view->dcs.reachable &&
           state->postgres.role == MEMBER_ROLE_PRIMARY;
}

enum member_state api_postgres_state(const struct api_state *state)
{
    const struct pg_facts *postgres = &state->postgres;
    if (state->view != NULL && state->view->requests.reinit)
        return MEMBER_CREATING_REPLICA;
    bool silent = postgres->state == MEMBER_RUNNING && !postgres->queryable;
    return silent ? MEMBER_STATE_UNKNOWN : postgres->state;
}

bool api_paused(const struct api_state *state)
{
    return state->view != NULL && state->view->policy.pause;
}

bool api_cluster_unlocked(const struct api_state *state)
{
    return state->view == NULL || !state->view->dcs.leader_exists || !state->view->dcs.reachable;
}

static bool is_listed_in_sync_key(const struct api_state *state)
{
    if (state->view == NULL || state->postgres.role == MEMBER_ROLE_PRIMARY)
        return false;
    const struct sync_state *sync = &state->view->dcs.sync;
    return sync_mode_is_active(sync) && names_has(&sync->standbys, state->name);
}

bool api_is_quorum_standby(const struct api_state *state)
{
    return is_listed_in_sync_key(state) &&
           (state->view->policy.sync_quorum || state->view->dcs.sync.quorum > 0);
}

bool api_is_sync_standby(const struct api_state *state)
{
    return is_listed_in_sync_key(state) && !api_is_quorum_standby(state);
}

bool api_lacks_sync_standby(const struct api_state *state, struct mono now)
{
    if (state->view == NULL || !state->view->policy.sync_on || !api_holds_lock(state, now))
        return false;
    return state->postgres.role == MEMBER_ROLE_PRIMARY && state->view->dcs.sync.standbys.n == 0 &&
           state->view->pg.primary.sync_names == SYNC_NAMES_EMPTY;
}

const char *api_replication_state(const struct api_state *state)
{
    if (state->view != NULL && state->view->pg.standby.streaming)
        return "streaming";
    return state->postgres.archive_recovery ? "in archive recovery" : "";
}
