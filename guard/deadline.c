#include "guard/deadline.h"

#include <stddef.h>

const char *deadline_verdict_text(enum deadline_verdict verdict)
{
#define DEADLINE_TEXT(name, text) [DEADLINE_##name] = (text),
    static const char *const texts[] = { DEADLINE_VERDICTS(DEADLINE_TEXT) };
#undef DEADLINE_TEXT
    static_assert(sizeof(texts) / sizeof(texts[0]) == DEADLINE_MAX, "one text per verdict");
    return verdict < DEADLINE_MAX ? texts[verdict] : "?";
}

bool deadline_check_expiry(struct deadline *deadline, struct mono now)
{
    if (!deadline->is_set || mono_before(now, deadline->at))
        return deadline->passed;
    deadline->is_set = false;
    if (deadline->child)
        deadline->passed = true;
    else
        deadline->cookie = (struct guard_cookie){ 0 };
    return deadline->passed;
}

static bool child_has_cookie(const struct deadline *deadline)
{
    return deadline->child && !guard_cookie_is_empty(deadline->cookie);
}

/* True if the child runs under another cookie, which the connected sidecar has not presented. Such
 * a sidecar may not take over the child, unless fencing is suspended (L7). */
static bool is_foreign_cookie(const struct deadline *deadline, struct guard_cookie cookie)
{
    return child_has_cookie(deadline) && !guard_cookie_equal(cookie, deadline->cookie) &&
           !deadline->cookie_presented && !deadline->fencing_suspended;
}

enum deadline_verdict deadline_extend(struct deadline *deadline, struct mono now, struct mono at,
                                      struct guard_cookie cookie)
{
    if (deadline_check_expiry(deadline, now) || !mono_before(now, at))
        return DEADLINE_PASSED;
    if (guard_cookie_is_empty(cookie))
        return DEADLINE_NO_COOKIE;
    if (is_foreign_cookie(deadline, cookie))
        return DEADLINE_FOREIGN;
    bool same = guard_cookie_equal(cookie, deadline->cookie);
    bool bound = child_has_cookie(deadline);
    /* A running child's deadline never moves back, even with a new cookie. */
    deadline->at = deadline->is_set && (same || bound) ? mono_max(deadline->at, at) : at;
    deadline->is_set = true;
    deadline->fencing_suspended = false;
    deadline->cookie_presented = true;
    deadline->cookie = cookie;
    return DEADLINE_OK;
}

void deadline_set_halt(struct deadline *deadline, struct guard_halt halt)
{
    deadline->halt = halt;
}

struct mono deadline_halt_at(const struct deadline *deadline)
{
    return deadline->child && deadline->halt.revision != 0 ? deadline->halt.at : MONO_NEVER;
}

bool deadline_halts(const struct deadline *deadline, struct mono now)
{
    return !mono_before(now, deadline_halt_at(deadline));
}

enum deadline_verdict deadline_suspend(struct deadline *deadline, struct mono now,
                                       struct guard_cookie cookie)
{
    if (deadline_check_expiry(deadline, now))
        return DEADLINE_PASSED;
    bool named = !guard_cookie_is_empty(cookie);
    if (named && is_foreign_cookie(deadline, cookie))
        return DEADLINE_FOREIGN;
    deadline->is_set = false;
    /* The record of the suspension has ended any short lease (N3). */
    deadline->halt = (struct guard_halt){ 0 };
    if (!deadline->child) {
        deadline->cookie = (struct guard_cookie){ 0 };
        return DEADLINE_OK;
    }
    deadline->fencing_suspended = true;
    if (named) {
        deadline->cookie = cookie;
        deadline->cookie_presented = true;
    }
    return DEADLINE_OK;
}

enum deadline_verdict deadline_admit_start(struct deadline *deadline, struct mono now, bool primary,
                                           struct guard_cookie cookie)
{
    (void)deadline_check_expiry(deadline, now);
    if (deadline->child)
        return DEADLINE_CHILD_RUNS;
    if (!primary && guard_cookie_is_empty(cookie)) {
        *deadline = (struct deadline){ .child = true };
        return DEADLINE_OK;
    }
    if (guard_cookie_is_empty(cookie))
        return DEADLINE_NO_COOKIE;
    if (!deadline->is_set || !guard_cookie_equal(cookie, deadline->cookie))
        return DEADLINE_NOT_LIVE;
    deadline->child = true;
    deadline->cookie_presented = true;
    return DEADLINE_OK;
}

void deadline_on_child_gone(struct deadline *deadline)
{
    *deadline = (struct deadline){ 0 };
}

void deadline_on_sidecar_change(struct deadline *deadline)
{
    deadline->cookie_presented = false;
}

struct mono deadline_next_wakeup(const struct deadline *deadline)
{
    return deadline->is_set ? deadline->at : MONO_NEVER;
}
