/* Which running plan gives way, and where it does not. */
#include "sidecar/core/preempt.h"
#include "base/text.h"
#include "tests/unit/support/golden.h"
#include "tests/unit/support/suite.h"

#include <check.h>
#include <stdlib.h>

/* S5: the checkpoint before a switchover or a restart may take minutes, and its standby may die meanwhile. */
START_TEST(checkpoint_gives_way_to_commits)
{
    ck_assert(plan_is_preempted(ACT_HANDOVER, STEP_CHECKPOINT, ACT_SYNC_REMOVE));
    ck_assert(plan_is_preempted(ACT_RESTART, STEP_CHECKPOINT, ACT_SYNC_REMOVE));
    ck_assert(plan_is_preempted(ACT_HANDOVER, STEP_CHECKPOINT, ACT_SYNC_WAKE));
    ck_assert(!plan_is_preempted(ACT_HANDOVER, STEP_STOP_FAST, ACT_SYNC_WAKE));
    ck_assert(!plan_is_preempted(ACT_HANDOVER, STEP_STOP_FAST, ACT_SYNC_REMOVE));
    ck_assert(!plan_is_preempted(ACT_RESTART, STEP_STOP_FAST, ACT_SYNC_REMOVE));
    ck_assert(!plan_is_preempted(ACT_HANDOVER, STEP_CHECKPOINT, ACT_SYNC_ADD));
}
END_TEST

/* What pg_rewind leaves when it is cut short can only be replaced. */
START_TEST(stop_waits_for_a_rewind)
{
    ck_assert(!plan_is_preempted(ACT_REWIND, STEP_REWIND, ACT_STOPPED));
    ck_assert(plan_is_preempted(ACT_REWIND, STEP_REACH_LEADER, ACT_STOPPED));
    ck_assert(plan_is_preempted(ACT_REWIND, STEP_REWIND, ACT_FENCE));
    ck_assert(plan_is_preempted(ACT_RECLONE, STEP_BASE_BACKUP, ACT_STOPPED));
}
END_TEST

/* Adds a line if `wanted` interrupts other plans at this step than its level alone would. */
static void add_step_exception(struct text *table, enum step_kind step, enum action wanted)
{
    int differing = 0, interrupted = 0;
    for (enum action running = ACT_WAIT + 1; running < ACT_MAX; running++) {
        bool interrupts = plan_is_preempted(running, step, wanted);
        interrupted += interrupts;
        differing += interrupts != decide_interrupts(running, wanted);
    }
    if (differing == 0)
        return;
    ck_assert(interrupted == 0 || interrupted == ACT_MAX - 1);
    text_addf(table, "step \"%s\": %s interrupted by \"%s\"\n", step_name(step),
              interrupted > 0 ? "always" : "never", action_name(wanted));
}

/* Together with interruptions.txt, this file lists every case of preemption. */
START_TEST(exceptions_to_the_levels)
{
    struct text table = text_new(LIMIT_FILE);
    for (enum step_kind step = 0; step < STEP_MAX; step++)
        for (enum action wanted = ACT_WAIT; wanted < ACT_MAX; wanted++)
            add_step_exception(&table, step, wanted);
    const struct decision stalled = { .action = ACT_WAIT, .preempts = true };
    for (enum action running = ACT_WAIT + 1; running < ACT_MAX; running++)
        if (!decision_preempts(&stalled, running))
            text_addf(&table, "plan \"%s\": not interrupted for a stalled server\n",
                      action_name(running));
    golden_compare("interruption-exceptions.txt", text_str(&table));
    text_done(&table);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/preempt");
    TCase *tests = tcase_create("preempt");
    tcase_add_test(tests, checkpoint_gives_way_to_commits);
    tcase_add_test(tests, stop_waits_for_a_rewind);
    tcase_add_test(tests, exceptions_to_the_levels);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
