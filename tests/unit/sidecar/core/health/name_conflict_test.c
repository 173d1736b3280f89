#include "base/instant.h"
#include "base/text.h"
#include "cluster/alarm.h"
#include "cluster/pooler_json.h"
#include "sidecar/core/health/name_conflict.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static struct view view;
static struct name_conflict memory;

static bool conflicts(const char *former)
{
    static struct alarms alarms;
    alarm_clear(&alarms, ALARM_NAME_CONFLICT);
    name_conflict_raise_alarm(&memory, &view, "https://a:8008", former, &alarms);
    return alarm_active(&alarms, ALARM_NAME_CONFLICT);
}

START_TEST(a_twin_is_whoever_overwrites_our_key)
{
    view_of_standby(&view);
    memory = (struct name_conflict){ 0 };
    text_copy(view.dcs.self_api_url, sizeof(view.dcs.self_api_url), "http://former:8008");
    ck_assert(!conflicts(""));
    text_copy(view.dcs.self_api_url, sizeof(view.dcs.self_api_url), "http://a:8008");
    ck_assert(!conflicts(""));
    text_copy(view.dcs.self_api_url, sizeof(view.dcs.self_api_url), "");
    ck_assert(!conflicts(""));
    text_copy(view.dcs.self_api_url, sizeof(view.dcs.self_api_url), "http://twin:8008");
    ck_assert(conflicts(""));
    text_copy(view.dcs.self_api_url, sizeof(view.dcs.self_api_url), "http://a:8008");
    ck_assert(conflicts(""));
    view.now = mono_add(view.now, 30000);
    ck_assert(!conflicts(""));
}
END_TEST

START_TEST(two_live_names_must_not_share_a_slot)
{
    view_of_standby(&view);
    memory = (struct name_conflict){ 0 };
    text_copy(view.self, sizeof(view.self), "db-1");
    view_add_peer(&view, "db_1");
    ck_assert(conflicts(""));
    view.dcs.peers[1].has_key = false;
    ck_assert(!conflicts(""));
}
END_TEST

START_TEST(a_former_name_matters_while_it_blocks_the_failover)
{
    view_of_standby(&view);
    memory = (struct name_conflict){ 0 };
    view.dcs.sync.standbys = view_names("old", NULL);
    ck_assert(!conflicts("old"));
    view.dcs.leader_exists = false;
    ck_assert(conflicts("old"));
    view.dcs.sync.standbys.n = 0;
    ck_assert(!conflicts("old"));
    text_copy(view.dcs.holder.name, sizeof(view.dcs.holder.name), "old");
    ck_assert(conflicts("old"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/name_conflict");
    TCase *tests = tcase_create("name_conflict");
    tcase_add_test(tests, a_twin_is_whoever_overwrites_our_key);
    tcase_add_test(tests, two_live_names_must_not_share_a_slot);
    tcase_add_test(tests, a_former_name_matters_while_it_blocks_the_failover);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
