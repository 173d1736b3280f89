#include <string.h>

#include "cluster/alarm.h"
#include "cluster/pooler_json.h"
#include "sidecar/etcd_member/member_alarms.h"
#include "tests/unit/support/member_views.h"
#include "tests/unit/support/suite.h"

static struct alarms alarms;

static bool warns_of_voter(const struct member_view *view,
                           const struct config_managed_etcd *managed)
{
    alarm_clear(&alarms, ALARM_VOTER_NOT_CONFIGURED);
    member_alarms_add_unconfigured(view, managed, &alarms);
    return alarm_active(&alarms, ALARM_VOTER_NOT_CONFIGURED);
}

START_TEST(changed_tls_files_need_a_restart)
{
    memset(&alarms, 0, sizeof(alarms));
    member_alarms_add_loaded((struct loaded_difference){ 0 }, &alarms);
    ck_assert_ptr_null(alarm_most_urgent_message(&alarms));
    member_alarms_add_loaded((struct loaded_difference){ .paths = true }, &alarms);
    ck_assert(alarm_active(&alarms, ALARM_RESTART_PENDING) &&
              !alarm_active(&alarms, ALARM_TLS_REFUSED));
    memset(&alarms, 0, sizeof(alarms));
    member_alarms_add_loaded((struct loaded_difference){ .authorities = true, .rejects_own = true },
                             &alarms);
    ck_assert(alarm_active(&alarms, ALARM_RESTART_PENDING) &&
              alarm_active(&alarms, ALARM_TLS_REFUSED));
}
END_TEST

START_TEST(only_a_started_voter_of_a_current_list_must_be_configured)
{
    struct member_view view = formed_view(FOUNDER);
    struct config_managed_etcd managed = { .n = N };
    for (size_t at = 0; at < N; at++)
        managed.members[at].name = view.peers[at].name;
    ck_assert(!warns_of_voter(&view, &managed));
    view.n--;
    ck_assert(!warns_of_voter(&view, &managed));
    managed.n--;
    ck_assert(warns_of_voter(&view, &managed));
    view.list.current = false;
    ck_assert(!warns_of_voter(&view, &managed));
    view.list.current = view.list.members[WITNESS].learner = true;
    ck_assert(!warns_of_voter(&view, &managed));
    view.list.members[WITNESS] = (struct member_listed){ .id = 1 };
    ck_assert(!warns_of_voter(&view, &managed));
    managed.n = 1;
    ck_assert(!warns_of_voter(&view, &managed));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("sidecar/etcd_member/member_alarms");
    TCase *tests = tcase_create("member_alarms");
    tcase_add_test(tests, changed_tls_files_need_a_restart);
    tcase_add_test(tests, only_a_started_voter_of_a_current_list_must_be_configured);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
