#include "sidecar/postgres/probe/follower.h"

#include <strings.h>

#include "base/text.h"

void follower_init(struct follower *follower, const char *member, struct mono now)
{
    *follower = (struct follower){ .walsender_gone = MONO_NEVER, .progress_at = now };
    text_copy(follower->name, sizeof(follower->name), member);
}

/* PostgreSQL compares names of synchronous standbys without regard to case. */
static const struct walsender *sender_of(const struct follower *follower,
                                         const struct pg_view *primary)
{
    for (size_t i = 0; i < primary->n_walsenders; i++)
        if (strcasecmp(primary->walsenders[i].name, follower->name) == 0)
            return &primary->walsenders[i];
    return NULL;
}

void follower_see(struct follower *follower, const struct pg_view *primary, struct mono at)
{
    const struct walsender *sender = sender_of(follower, primary);
    if (sender != NULL)
        follower->walsender_gone = MONO_NEVER;
    else if (follower->walsender_gone.ms == MONO_NEVER.ms)
        follower->walsender_gone = at;
    if (primary->waiters == 0)
        follower->progress_at = at;
    /* One that has just come back tells no position before its standby's first answer. */
    if (sender == NULL || sender->flush == LSN_NONE)
        return;
    /* A commit that still waits although it is flushed is a remote_apply commit. */
    bool awaits_replay = sender->sync && sender->replay < primary->waiting_for &&
                         primary->waiting_for <= sender->flush;
    if (awaits_replay)
        follower->replay_goal = primary->waiting_for;
    if (awaits_replay ? sender->replay > follower->replayed
                      : sender->flush > follower->furthest || sender->flush >= primary->position)
        follower->progress_at = at;
    if (sender->replay > follower->replayed)
        follower->replayed = sender->replay;
    if (sender->flush > follower->furthest)
        follower->furthest = sender->flush;
}
