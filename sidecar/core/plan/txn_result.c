#include "sidecar/core/plan/txn_result.h"

enum {
    ATTEMPT_MS = 1000, /* timeout of one attempt on one etcd endpoint */
    ATTEMPT_MIN_MS = 100,
    PAUSE_MS = 50,
};

int64_t txn_attempt_timeout_ms(const struct txn_attempts *attempts, struct mono now)
{
    int64_t left_ms = mono_diff(attempts->deadline, now);
    if (left_ms > ATTEMPT_MS)
        return ATTEMPT_MS;
    return left_ms > ATTEMPT_MIN_MS ? left_ms : ATTEMPT_MIN_MS;
}

struct mono txn_attempt_failed(struct txn_attempts *attempts, enum err_code code, struct mono now)
{
    if (code == ERR_TIMEOUT)
        attempts->in_doubt = true;
    else if (code != ERR_UNREACHABLE)
        return MONO_NEVER;
    struct mono next = mono_add(now, PAUSE_MS);
    return mono_before(next, attempts->deadline) ? next : MONO_NEVER;
}

enum err_code txn_final_error(const struct txn_attempts *attempts, enum err_code code)
{
    return attempts->in_doubt ? ERR_TIMEOUT : code;
}

int64_t txn_earlier_attempt_revision(const struct txn_attempts *attempts,
                                     const struct txn_found *found, size_t n)
{
    int64_t revision = 0;
    if (!attempts->in_doubt)
        return 0;
    for (size_t at = 0; at < n; at++) {
        if (found[at].exists == found[at].deletes)
            return 0;
        if (found[at].deletes)
            continue;
        if (!found[at].same || (revision != 0 && revision != found[at].mod_revision))
            return 0;
        revision = found[at].mod_revision;
    }
    return revision;
}

void write_doubt_note_sent(struct write_doubt *doubt, int64_t compared)
{
    *doubt = (struct write_doubt){ .unanswered = true, .compared = compared };
}

void write_doubt_note_applied(struct write_doubt *doubt)
{
    doubt->unanswered = false;
}

bool write_outcome_is_unknown(const struct write_doubt *doubt, int64_t revision)
{
    return doubt->unanswered && revision == doubt->compared;
}
