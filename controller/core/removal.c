#include "controller/core/removal.h"

#include <string.h>

#include "controller/core/scale_in.h"

static bool knows_replicas(const struct rollout_view *view)
{
    return view->set_known && view->replicas > 0;
}

void removal_track(struct rollout_view *view)
{
    for (size_t i = 0; i < view->removal.leased.n; i++)
        names_remove(&view->removal.done, view->removal.leased.name[i]);
    for (size_t i = 0; i < view->pods->n; i++) {
        const char *name = view->pods->pod[i].name;
        names_remove(&view->removal.done, name);
        if (knows_replicas(view) && scale_in_is_surplus(view, name))
            names_add(&view->removal.seen, name);
    }
}

static bool is_scaled_in(const struct rollout_view *view, const char *member)
{
    return pod_ordinal(view->set, member) >= view->replicas + view->retained &&
           pods_named(view->pods, member) == NULL && !names_has(&view->removal.leased, member) &&
           strcmp(member, view->cluster->leader) != 0 && !names_has(&view->removal.done, member);
}

static const char *first_scaled_in(const struct rollout_view *view, const struct names *members)
{
    for (size_t i = 0; i < members->n; i++)
        if (is_scaled_in(view, members->name[i]))
            return members->name[i];
    return NULL;
}

const char *removal_next_member(const struct rollout_view *view)
{
    const struct cluster_view *cluster = view->cluster;
    if (!knows_replicas(view) || !cluster->known || upgrade_is_pending(&cluster->upgrade) ||
        cluster_member(cluster, cluster->leader) == NULL)
        return NULL;
    const char *member = first_scaled_in(view, &view->removal.registered);
    return member != NULL ? member : first_scaled_in(view, &view->removal.seen);
}

void removal_note_done(struct rollout_view *view, const char *member)
{
    names_add(&view->removal.done, member);
    names_remove(&view->removal.seen, member);
}
