#include "sidecar/core/sync/stranger.h"

#include <string.h>

/* When use_slots is turned on, the member itself streams without its slot until it has reloaded. */
enum { ALARM_AFTER_MS = 3000 };

static bool denies_streaming(const struct peer *peer)
{
    enum member_state state = peer->member.state;
    return peer->has_key && !peer->member.streaming &&
           (state == MEMBER_RUNNING || state == MEMBER_STOPPED || state == MEMBER_CRASHED);
}

/* A copy of the member's volume has its slot's name too. A key that outlasts its lease comes from a
 * live sidecar, so the sender is not the member's if it goes on confirming WAL that the key lacks. */
static bool outruns_key(struct stranger_watch *watch, const struct view *view,
                        const struct peer *peer, const struct walsender *sender)
{
    if (watch->denied_pid != sender->pid || peer->member.xlog_location >= watch->denied_flush) {
        watch->denied_pid = sender->pid;
        watch->denied_since = view->now;
        watch->denied_flush = sender->flush;
    }
    bool advances = sender->flush > watch->last_flush;
    watch->last_flush = sender->flush;
    return advances && mono_true_for(watch->denied_since, view->now, view->policy.ttl_ms * 3 / 2);
}

static void watch_slot_holder(struct stranger_watch *watch, const struct view *view,
                              const struct peer *peer, const struct walsender *sender)
{
    bool confirms = sender != NULL && sender->holds_slot && sender->flush != LSN_NONE;
    bool denied = confirms && denies_streaming(peer);
    /* As pg_receivewal does. A standby reports no replay only while it starts, and has a key then. */
    bool only_stores = confirms && sender->replay == LSN_NONE && !peer->has_key;
    if (!denied)
        watch->denied_pid = 0;
    if (peer->has_key && peer->member.streaming)
        watch->exposed[0] = '\0';
    else if (only_stores || (denied && outruns_key(watch, view, peer, sender)))
        memcpy(watch->exposed, sender->address, sizeof(watch->exposed));
}

void stranger_fill_view(struct stranger_watch *watch, struct view *view, struct peer *peer)
{
    const struct walsender *found = view_walsender(view, peer->member.name);
    watch_slot_holder(watch, view, peer, found);
    if (found != NULL && watch->exposed[0] != '\0' && strcmp(watch->exposed, found->address) == 0) {
        struct walsender *sender = &view->pg.walsenders[found - view->pg.walsenders];
        memcpy(sender->stranger, sender->address, sizeof(sender->stranger));
        sender->stranger_confirms = true;
    }
    /* One that confirms nothing only keeps the member from joining. A replica method can copy the
     * data under the member's name. */
    bool matters = view->policy.sync_on && found != NULL && found->stranger[0] != '\0' &&
                   (found->stranger_confirms || !names_has(&view->dcs.sync.standbys, found->name));
    mono_track_since(&watch->since, matters && peer->member.state != MEMBER_CREATING_REPLICA,
                     view->now);
    peer->stranger_since = watch->since;
}

bool stranger_confirms_for(const struct view *view, const char *name)
{
    const struct walsender *sender = view_walsender(view, name);
    return sender != NULL && sender->stranger_confirms;
}

bool stranger_is_synchronous(const struct view *view)
{
    for (size_t i = 0; i < view->dcs.sync.standbys.n; i++)
        if (stranger_confirms_for(view, view->dcs.sync.standbys.name[i]))
            return true;
    return false;
}

void stranger_raise_alarm(struct alarms *alarms, const struct view *view)
{
    for (size_t i = 0; view_is_primary(view) && i < view->dcs.n_peers; i++) {
        const struct peer *peer = &view->dcs.peers[i];
        const struct walsender *sender = view_walsender(view, peer->member.name);
        if (sender == NULL || !mono_true_for(peer->stranger_since, view->now, ALARM_AFTER_MS))
            continue;
        alarm_raise(
            alarms, ALARM_STANDBY_NAME_TAKEN,
            "a replication client at %s has the name of member %s, and could confirm commits that "
            "the member lacks, so %s cannot become a synchronous standby. Stop that client, or give "
            "it another application_name; a standby cluster gets one from pgvigil 1.2.0 on",
            sender->stranger, sender->name, sender->name);
        return;
    }
}
