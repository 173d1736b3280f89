/* Which running plan gives way, and where it does not. */
#include "sidecar/core/preempt.h"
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

int main(void)
{
    Suite *suite = suite_create("core/give_way");
    TCase *tests = tcase_create("give_way");
    tcase_add_test(tests, checkpoint_gives_way_to_commits);
    tcase_add_test(tests, stop_waits_for_a_rewind);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
