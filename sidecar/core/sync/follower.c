#include "sidecar/core/sync/follower.h"

#include <string.h>
#include <strings.h>

#include "base/text.h"

void follower_init(struct follower *follower, const char *member, struct mono now)
{
    *follower =
        (struct follower){ .walsender_gone = MONO_NEVER, .progress_at = now, .advanced_at = now };
    text_copy(follower->name, sizeof(follower->name), member);
}

/* Finds the standby's WAL sender. Ignores case, as synchronous_standby_names does. */
static const struct walsender *find_walsender(const struct follower *follower,
                                              const struct pg_view *primary)
{
    for (size_t i = 0; i < primary->n_walsenders; i++)
        if (strcasecmp(primary->walsenders[i].name, follower->name) == 0)
            return &primary->walsenders[i];
    return NULL;
}

static void watch_replay(struct follower *follower, const struct walsender *sender)
{
    if (sender == NULL || !sender->streaming || !sender->only_one) {
        follower->stream_began_at = LSN_NONE;
        follower->replays_stream = false;
        return;
    }
    if (follower->stream_began_at == LSN_NONE)
        follower->stream_began_at = sender->replay;
    follower->replays_stream |= sender->replay > follower->stream_began_at;
}

void follower_update(struct follower *follower, const struct pg_view *primary, struct mono at)
{
    const struct walsender *sender = find_walsender(follower, primary);
    watch_replay(follower, sender);
    if (sender != NULL)
        follower->walsender_gone = MONO_NEVER;
    else if (mono_is_never(follower->walsender_gone))
        follower->walsender_gone = at;
    if (sender != NULL && (!follower->has_connected || sender->flush > follower->flushed))
        follower->advanced_at = at;
    follower->has_connected |= sender != NULL;
    if (primary->primary.waiters == 0)
        follower->progress_at = at;
    /* A new WAL sender shows no flush position until its standby's first reply. */
    if (sender == NULL || sender->flush == LSN_NONE)
        return;
    /* A commit that still waits although it is flushed is a remote_apply commit. */
    bool awaits_replay = sender->sync && sender->replay < primary->primary.waiting_for &&
                         primary->primary.waiting_for <= sender->flush;
    if (awaits_replay)
        follower->replay_goal = primary->primary.waiting_for;
    if (awaits_replay ? sender->replay > follower->replayed
                      : sender->flush > follower->flushed || sender->flush >= primary->position)
        follower->progress_at = at;
    if (sender->replay > follower->replayed)
        follower->replayed = sender->replay;
    if (sender->flush > follower->flushed)
        follower->flushed = sender->flush;
}

void followers_update(struct follower followers[LIMIT_MEMBERS], const struct pg_view *primary,
                      struct mono at)
{
    for (size_t i = 0; i < LIMIT_MEMBERS; i++)
        if (followers[i].name[0] != '\0')
            follower_update(&followers[i], primary, at);
}

/* Puts the member's follower at `place`. The list of peers shifts when a member comes or goes. */
static void move_follower(struct follower followers[LIMIT_MEMBERS], size_t place, const char *name)
{
    for (size_t i = 0; i < LIMIT_MEMBERS; i++) {
        if (strcmp(followers[i].name, name) != 0)
            continue;
        const struct follower other = followers[place];
        followers[place] = followers[i];
        followers[i] = other;
        return;
    }
}

/* Time during which the primary itself did not answer the probe is not counted against its
 * standbys. */
void followers_fill_view(struct follower followers[LIMIT_MEMBERS], const struct pg_view *primary,
                         struct mono at, struct view *view)
{
    size_t n = view->pg.state == PG_UP && !view->pg.in_recovery ? view->dcs.n_peers : 0;
    for (size_t i = 0; i < n; i++)
        move_follower(followers, i, view->dcs.peers[i].member.name);
    for (size_t i = n; i < LIMIT_MEMBERS; i++)
        followers[i].name[0] = '\0';
    for (size_t i = 0; i < n; i++) {
        struct follower *follower = &followers[i];
        struct peer *peer = &view->dcs.peers[i];
        int64_t unseen_ms = mono_diff(view->now, at);
        if (strcmp(follower->name, peer->member.name) != 0) {
            follower_init(follower, peer->member.name, view->now);
            follower_update(follower, primary, at);
        }
        if (peer->has_key)
            text_copy(follower->site, sizeof(follower->site), peer->member.site);
        else
            text_copy(peer->member.site, sizeof(peer->member.site), follower->site);
        peer->walsender_gone = mono_add(follower->walsender_gone, unseen_ms);
        peer->progress_at = mono_add(follower->progress_at, unseen_ms);
        peer->replays_stream = follower->replays_stream;
        peer->replay_owed = follower->replayed < follower->replay_goal;
        stranger_fill_view(&follower->stranger, view, peer);
    }
}
