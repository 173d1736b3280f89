#include "sidecar/core/sync/senders.h"

#include <string.h>
#include <strings.h>

/* Names the stranger that matters most. */
static void keep_stranger(struct walsender *to, const struct walsender *from)
{
    if (to->stranger[0] == '\0' || (from->stranger_confirms && !to->stranger_confirms)) {
        memcpy(to->stranger, from->stranger, sizeof(to->stranger));
        to->stranger_confirms = from->stranger_confirms;
    }
}

void senders_add(struct pg_view *pg, struct walsender sender, bool active)
{
    if (active && !sender.holds_slot) {
        memcpy(sender.stranger, sender.address, sizeof(sender.stranger));
        sender.stranger_confirms = sender.flush != LSN_NONE;
    }
    for (size_t i = 0; i < pg->n_walsenders; i++) {
        struct walsender *kept = &pg->walsenders[i], first = *kept;
        if (strcasecmp(kept->name, sender.name) != 0)
            continue;
        if (sender.holds_slot)
            *kept = sender;
        keep_stranger(kept, sender.holds_slot ? &first : &sender);
        kept->only_one = false;
        return;
    }
    if (pg->n_walsenders < LIMIT_MEMBERS)
        pg->walsenders[pg->n_walsenders++] = sender;
}

/* A WAL sender leaves an earlier timeline at its end. Only one that ran before the promotion can
 * have sent more: a part of a record, which its standby either cannot replay or has in full. */
static void apply_timeline(struct walsender *sender, lsn_t begin)
{
    if (sender->sent <= begin && sender->flush > begin) {
        sender->diverged = sender->streaming && sender->replay > begin;
        sender->flush = sender->replay = LSN_NONE;
    }
    sender->streaming &= sender->replay > begin && sender->flush <= sender->sent;
}

void senders_apply_timeline(struct pg_view *pg)
{
    const struct timeline *own = &pg->timeline;
    for (size_t i = 0; own->n > 0 && i < pg->n_walsenders; i++)
        apply_timeline(&pg->walsenders[i], own->entries[own->n - 1].switch_at);
}

bool sender_replays_timeline(const struct view *view, const struct walsender *sender,
                             const struct peer *peer)
{
    const struct timeline *own = &view->pg.timeline;
    /* The key's timeline alone proves nothing, because Patroni publishes the one that it receives. */
    bool waits_on_it = peer->member.replay_waits && peer->member.timeline == own->tli;
    return own->n == 0 || sender->replay == sender->sent || peer->replays_stream || waits_on_it;
}
