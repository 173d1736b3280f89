#include "sidecar/core/health/name_conflict.h"

#include <string.h>

#include "base/text.h"

enum { TWIN_MS = 30000 }; /* two members overwrite each other's key */

/* Leaves out the scheme, which changes when TLS is turned on. */
static bool same_address(const char *url, const char *other)
{
    return strcmp(url + strcspn(url, ":"), other + strcspn(other, ":")) == 0;
}

/* A key from before a change of the address is seen only until this process has written its own. */
static void check_twin(struct name_conflict *memory, const struct view *view, const char *api_url,
                       struct alarms *alarms)
{
    const char *seen = view->dcs.self_api_url;
    if (same_address(seen, api_url)) {
        (void)text_copy(memory->published, sizeof(memory->published), seen);
    } else if (seen[0] != '\0' && same_address(memory->published, api_url)) {
        (void)text_copy(memory->twin, sizeof(memory->twin), seen);
        memory->twin_until = mono_add(view->now, TWIN_MS);
    }
    if (mono_before(view->now, memory->twin_until))
        alarm_raise(alarms, ALARM_NAME_CONFLICT,
                    "the member at %s is also named %s, so the cluster cannot tell the two apart. "
                    "Stop the newer one, and give it a name of its own",
                    memory->twin, view->self);
}

static void check_slots(const struct view *view, struct alarms *alarms)
{
    char own[LIMIT_NAME], other[LIMIT_NAME];
    member_slot_name(view->self, own);
    for (size_t i = 0; i < view->dcs.n_peers; i++) {
        const struct peer *peer = &view->dcs.peers[i];
        member_slot_name(peer->member.name, other);
        if (peer->has_key && strcmp(own, other) == 0)
            alarm_raise(alarms, ALARM_NAME_CONFLICT,
                        "the names %s and %s give the same replication slot, %s. Stop the one that "
                        "is a standby, and give it a name that differs in a letter or digit",
                        view->self, peer->member.name, own);
    }
}

static void check_former_name(const char *former, const struct view *view, struct alarms *alarms)
{
    const struct dcs_view *dcs = &view->dcs;
    if (former[0] != '\0' && !dcs->leader_exists &&
        (sync_lists_member(&dcs->sync, former) || strcmp(dcs->holder.name, former) == 0))
        alarm_raise(alarms, ALARM_NAME_CONFLICT,
                    "this member was renamed from %s to %s, and etcd records its commits under the "
                    "former name. If no other member takes over, set name to %s again and restart "
                    "the sidecar",
                    former, view->self, former);
}

void name_conflict_raise_alarm(struct name_conflict *memory, const struct view *view,
                               const char *api_url, const char *former, struct alarms *alarms)
{
    check_slots(view, alarms);
    check_former_name(former, view, alarms);
    check_twin(memory, view, api_url, alarms);
}
