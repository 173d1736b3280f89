#include "tests/unit/support/until.h"

#include <check.h>

#include "base/clock.h"
#include "base/text.h"

enum { LOOK_MS = 3, FAILURE_MAX = 2000, WAIT_MS = 30000 };

/* The run under way. Not on the stack: a check that fails in a callback leaves by longjmp (CK_FORK=no),
 * and its teardown runs the same loop, where the former look is still armed: it looks at the new run. */
static struct {
    struct loop *loop; /* NULL: none */
    struct source *timer;
    condition_fn *condition;
    void *arg;
    struct mono end;
    bool held;
    char failure[FAILURE_MAX];
} run;

static void look(void *)
{
    if (run.loop == NULL)
        return;
    run.held = run.condition(run.arg);
    if (run.held || !mono_before(clock_mono(), run.end))
        loop_stop(run.loop);
    else
        source_arm_in(run.timer, LOOK_MS);
}

bool until(struct loop *loop, condition_fn *condition, void *arg, int64_t ms)
{
    run.loop = loop;
    run.timer = loop_timer(loop, look, NULL);
    run.condition = condition;
    run.arg = arg;
    run.end = mono_add(clock_mono(), ms);
    run.held = false;
    run.failure[0] = '\0';
    source_arm_in(run.timer, 0);
    loop_run(loop);
    run.timer = source_free(run.timer);
    run.loop = NULL;
    ck_assert_msg(run.failure[0] == '\0', "%s", run.failure);
    return run.held;
}

static bool never(void *)
{
    return false;
}

void until_step(struct loop *loop, struct mono began, const char *what)
{
    ck_assert_msg(mono_diff(clock_mono(), began) < WAIT_MS, "not within %d ms: %s", WAIT_MS, what);
    (void)until(loop, never, NULL, LOOK_MS);
}

void until_fails(const char *text)
{
    ck_assert_msg(run.loop != NULL, "%s", text);
    (void)text_copy(run.failure, sizeof(run.failure), text);
    loop_stop(run.loop);
}
