#include "sidecar/core/operations/accept.h"

#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "sidecar/core/view/cluster_kind.h"

#define LEADING_NAME(name, text) [LEADING_##name] = (text),
static const char *const names[] = { LEADINGS(LEADING_NAME) };

const char *leadership_basis_name(enum leading_by by)
{
    return names[by];
}

enum leading_by leadership_basis_from_name(const char *name)
{
    for (int by = 0; by < LEADING_MAX; by++)
        if (strcmp(names[by], name) == 0)
            return (enum leading_by)by;
    return LEADING_UNKNOWN;
}

static enum leading_by leadership_basis(const struct view *view, const struct lease *lease,
                                        struct mono now)
{
    if (lease->fencing_suspended || view->guard.fencing_suspended)
        return LEADING_NO_DEADLINE;
    if (!lease_is_held(lease, now))
        return LEADING_ENDING;
    return lease_held_by_failsafe(lease) || lease->keyless ? LEADING_FAILSAFE : LEADING_LEASE;
}

struct leading own_leadership_status(const struct view *view, const struct lease *lease,
                                     struct mono now)
{
    if (view_is_primary(view) || lease->owns_key || lease_is_held(lease, now))
        return (struct leading){ leadership_basis(view, lease, now), lease->create_revision };
    /* Only the guard knows whether PostgreSQL is running on this node. */
    bool known = view->guard.connected || view->guard.dead;
    return (struct leading){ known ? LEADING_NO : LEADING_UNKNOWN, 0 };
}

bool known_members_add(struct known_members *members, const char *name, const char *api_url)
{
    for (size_t i = 0; i < members->n; i++)
        if (strcmp(members->member[i].name, name) == 0 ||
            (api_url[0] != '\0' && strcmp(members->member[i].api_url, api_url) == 0))
            return false;
    if (members->n == LIMIT_MEMBERS)
        return false;
    struct known_member *member = &members->member[members->n++];
    (void)text_copy(member->name, sizeof(member->name), name);
    (void)text_copy(member->api_url, sizeof(member->api_url), api_url);
    return true;
}

/* Does this etcd keep all other members from being promoted while that member runs as primary? It
 * does if it has the member's leader key, or has recorded its fencing suspension (L8). */
static bool is_primary_known_to_etcd(const struct dcs_view *dcs, const struct accept_answer *answer)
{
    bool leads = dcs->leader_exists && strcmp(dcs->leader, answer->name) == 0 &&
                 dcs->leader_create_revision == answer->leading.create_revision;
    bool suspended = dcs->holder.exists && dcs->holder.fencing_suspended && !dcs->holder.released &&
                     strcmp(dcs->holder.name, answer->name) == 0;
    if (answer->leading.by == LEADING_NO_DEADLINE)
        return suspended;
    /* The guard stops the primary before the lease of that key expires, unless failsafe
     * acknowledgements extend the deadline. */
    return leads && answer->leading.by != LEADING_FAILSAFE;
}

static bool member_blocks_accept(const struct dcs_view *dcs, const struct accept_answer *answer,
                                 char why[ACCEPT_REASON_MAX])
{
    switch (answer->leading.by) {
    case LEADING_NO:
        return false;
    case LEADING_UNKNOWN:
        if (answer->known_dead)
            return false;
        (void)snprintf(
            why, ACCEPT_REASON_MAX,
            "could not determine whether %s is running as primary; make it reachable "
            "again, or make sure that its PostgreSQL is permanently stopped and repeat the "
            "command with --dead %s",
            answer->name, answer->name);
        return true;
    case LEADING_LEASE:
    case LEADING_FAILSAFE:
    case LEADING_NO_DEADLINE:
    case LEADING_ENDING:
    case LEADING_MAX:
        break;
    }
    if (is_primary_known_to_etcd(dcs, answer))
        return false;
    (void)snprintf(why, ACCEPT_REASON_MAX,
                   "%s is running as primary%s but is unknown to this etcd, so accepting here "
                   "would create a second primary; run \"pgvigilctl accept %s\", or stop its "
                   "PostgreSQL first",
                   answer->name,
                   answer->leading.by == LEADING_FAILSAFE      ? " (failsafe_mode)"
                   : answer->leading.by == LEADING_NO_DEADLINE ? " (pause)"
                                                               : "",
                   answer->name);
    return true;
}

const char *other_member_with_data(const struct dcs_view *dcs)
{
    if (dcs->with_data[0] != '\0')
        return dcs->with_data;
    for (size_t i = 0; i < dcs->n_peers; i++)
        if (dcs->peers[i].has_key && dcs->peers[i].member.role != MEMBER_ROLE_UNINITIALIZED)
            return dcs->peers[i].member.name;
    return NULL;
}

bool etcd_has_former_cluster(const struct view *view)
{
    return view->dcs.sync.exists ||
           (dcs_has_config(&view->dcs) && !cluster_kind(view)->config_comes_first);
}

const char *lost_data_remedy(const struct view *view)
{
    if (!view->pg.repository || view->policy.standby_cluster)
        return "set the cluster up again, as in docs/operate/recovery.md#every-data-directory-is-lost";
    if (view_distrusts_dcs(view))
        return "run \"pgvigilctl accept\" for each member, and then \"pgvigilctl restore --latest --accept unarchived\"";
    if (view->policy.pause)
        return "run \"pgvigilctl resume\", and then \"pgvigilctl restore --latest --accept unarchived\"";
    if (view->dcs.initialize == 0)
        return "run \"pgvigilctl restore --latest --accept predecessor\"";
    return "run \"pgvigilctl restore --latest --accept unarchived\"";
}

bool accept_starts_nothing(const struct view *view, char ret_why[ACCEPT_REASON_MAX])
{
    const char *other = other_member_with_data(&view->dcs);
    bool exists = view->dcs.initialize != 0 || etcd_has_former_cluster(view);
    if (view->pg.dir != DATA_DIR_EMPTY || view->dcs.leader_exists)
        return false;
    if (other != NULL)
        (void)snprintf(
            ret_why, ACCEPT_REASON_MAX,
            "this member has no data, and waits for %s to lead; \"pgvigilctl doctor\" shows what that one needs",
            other);
    else if (exists)
        (void)snprintf(
            ret_why, ACCEPT_REASON_MAX,
            "this member has no data, and etcd still has the cluster, so no new database is created. "
            "Start a member that has the data or, if all are lost, %s",
            lost_data_remedy(view));
    return other != NULL || exists;
}

bool etcd_accept_is_safe(const struct view *view, const struct accept_answer *answers, size_t n,
                         char ret_why[ACCEPT_REASON_MAX])
{
    for (size_t i = 0; i < n; i++)
        if (strcmp(answers[i].name, view->self) != 0 &&
            member_blocks_accept(&view->dcs, &answers[i], ret_why))
            return false;
    return true;
}
