#include "sidecar/core/lease/failsafe_rounds.h"

#include "sidecar/core/lease/failsafe.h"

struct mono failsafe_rounds_due(const struct failsafe_rounds *rounds, const struct lease *lease)
{
    struct mono due = failsafe_round_due_at(lease);
    if (mono_is_never(due))
        return due;
    if (lease_held_by_failsafe(lease))
        due = mono_min(due, mono_add(rounds->accepted, rounds->ttl_ms / 4));
    return mono_max(due, rounds->retry_at);
}

void failsafe_rounds_cancel(struct failsafe_rounds *rounds)
{
    rounds->in_progress = false;
    rounds->outstanding = 0;
}

static enum failsafe_progress finish_if_all_replied(struct failsafe_rounds *rounds)
{
    if (rounds->outstanding > 0)
        return FAILSAFE_WAITING;
    rounds->in_progress = false;
    rounds->accepted = rounds->sent;
    rounds->retry_at = (struct mono){ 0 };
    return FAILSAFE_CONFIRMED;
}

enum failsafe_progress failsafe_rounds_begin(struct failsafe_rounds *rounds,
                                             const struct lease *lease, int64_t ttl_ms,
                                             size_t others, struct mono now)
{
    if (rounds->in_progress || ttl_ms <= 0 ||
        mono_before(now, failsafe_rounds_due(rounds, lease)) || !lease_is_held(lease, now))
        return FAILSAFE_IDLE;
    rounds->in_progress = true;
    rounds->sent = now;
    rounds->ttl_ms = ttl_ms;
    rounds->outstanding = others;
    return finish_if_all_replied(rounds);
}

int64_t failsafe_rounds_timeout_ms(const struct failsafe_rounds *rounds)
{
    return rounds->ttl_ms / 4;
}

enum failsafe_progress failsafe_rounds_reply(struct failsafe_rounds *rounds, bool accepted,
                                             struct mono now)
{
    if (accepted) {
        rounds->outstanding--;
        return finish_if_all_replied(rounds);
    }
    failsafe_rounds_cancel(rounds);
    rounds->retry_at = mono_add(now, rounds->ttl_ms / 16);
    return FAILSAFE_FAILED;
}
