#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/instant.h"
#include "base/text.h"
#include "cluster/alarm.h"
#include "cluster/keys.h"
#include "cluster/pooler_json.h"
#include "cluster/sync_state.h"
#include "cluster/upgrade_json.h"
#include "sidecar/api/control_dcs.h"
#include "sidecar/api/server.h"
#include "sidecar/observe/cluster.h"
#include "tests/unit/support/api_stub.h"
#include "tests/unit/support/dcs_node.h"
#include "tests/unit/support/rest_client.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"
#include "tests/unit/support/view_stub.h"

#define RESTORE "POST /pgvigil/restore"
#define DISMISS "POST /pgvigil/dismiss"

static struct loop *loop;
static struct etcd_cluster servers;
static struct dcs_node node;
static struct api_stub stub;
static struct api_control control;
static struct control_dcs *dcs;
static struct api_server *server;
static struct rest_client rest;
static struct view *const view = &stub.view;

/* Both members answer each survey at once. */
static const struct api_state *observe(void *)
{
    auto_free struct view *stored = dcs_node_view(&node);
    view->dcs.upgrade = stored->dcs.upgrade;
    view->dcs.branches = stored->dcs.branches;
    view->dcs.dismissed = stored->dcs.dismissed;
    view->dcs.survey_revision = view->upgrade.survey = view->dcs.peers[0].member.upgrade.survey =
        stored->dcs.survey_revision;
    stub.lease.held_until = mono_add(clock_mono(), VIEW_TTL_MS);
    return &stub.state;
}

static const struct dcs_view *seen(void)
{
    return &observe(NULL)->view->dcs;
}

static void put(const char *name, const char *value)
{
    auto_text struct text key = text_newf(LIMIT_PATH, "%s%s", cluster_prefix(node.cluster), name);
    dcs_node_put(&node, text_str(&key), value);
    WAIT_UNTIL(loop, text_equal(cluster_value(node.cluster, name), value));
}

static void put_record(const struct upgrade *record)
{
    auto_text struct text value = text_new(LIMIT_FILE);
    upgrade_write(&value, record);
    put(KEY_UPGRADE, text_str(&value));
}

static void setup(void)
{
    static char scope[] = "t";
    static const struct config config = { .scope = scope };
    loop = dcs_nodes_start(&servers, 1, &node, NULL);
    api_stub_leader(&stub);
    view_of_leader(view);
    view->pg.repository = true;
    view->upgrade.major = 17;
    view->upgrade.finding = view->dcs.peers[0].member.upgrade.finding = UPGRADE_FOUND_NOTHING;
    text_copy(view->upgrade.answer, sizeof(view->upgrade.answer),
              "{\"system_id\":\"42\",\"present_timeline\":3}");
    dcs = control_dcs_new(&(struct control_dcs_spec){ loop, node.etcd, node.cluster,
                                                      .config = &config, .state = observe });
    control_dcs_install(dcs, &control);
    const struct api_server_spec spec = {
        .loop = loop, .settings.host = "127.0.0.1", .state = observe, .control = &control
    };
    ck_assert_int_eq(api_server_new(&spec, &server, NULL), ERR_OK);
    rest = (struct rest_client){ loop, node.http, api_server_port(server) };
    put(KEY_INITIALIZE, "42");
}

static void teardown(void)
{
    control_dcs_free(dcs);
    api_server_free(server);
    dcs_nodes_stop(&servers, &node, NULL);
}

static void expect_invalid(const char *request, const char *const *bodies)
{
    for (; *bodies != NULL; bodies++)
        rest_expect(&rest, request, *bodies, 400, NULL);
}

START_TEST(an_invalid_restore_asks_no_member)
{
    expect_invalid(
        RESTORE,
        (const char *const[]){
            "{\"check\":true}", "{\"force\":true}", "{\"latest\":true,\"name\":\"x\"}",
            "{\"name\":\"\"}",
            "{\"name\":\"0123456789012345678901234567890123456789012345678901234567890123\"}",
            "{\"latest\":true,\"timeline\":0}", "{\"latest\":true,\"timeline\":4294967296}",
            "{\"latest\":true,\"accept\":[\"pause\"]}", "{\"undo\":true,\"latest\":true}",
            "{\"undo\":true,\"backup\":\"x\"}", "{\"undo\":true,\"timeline\":2}",
            "{\"undo\":true,\"exclusive\":true}", NULL });
    ck_assert_int_eq(seen()->survey_revision, 0);
}
END_TEST

START_TEST(a_check_returns_the_plan_or_the_reason_and_records_nothing)
{
    rest_expect(&rest, RESTORE, "{\"backup\":\"x\",\"check\":true}", 200, NULL);
    ck_assert_ptr_nonnull(strstr(rest.body, "\"predecessor\":false"));
    view->upgrade.finding = UPGRADE_FOUND_NO_RESTORE;
    text_copy(view->upgrade.answer, sizeof(view->upgrade.answer), "no such backup");
    rest_expect(&rest, RESTORE, "{\"backup\":\"x\"}", 409, "no such backup");
    ck_assert_int_eq(seen()->upgrade.phase, UPGRADE_NONE);
}
END_TEST

START_TEST(a_restore_is_recorded_once_and_can_be_canceled)
{
    static const char body[] =
        "{\"name\":\"noon\",\"id\":\"x\",\"accept\":[\"growth\",\"predecessor\",\"unarchived\"]}";
    rest_expect(&rest, RESTORE, "{\"cancel\":true}", 409, NULL);
    rest_expect(&rest, RESTORE, body, 202, NULL);
    WAIT_UNTIL(loop, seen()->upgrade.phase == UPGRADE_PREPARING);
    const struct restore_request first = seen()->upgrade.restore;
    ck_assert_str_eq(first.target, "noon");
    ck_assert(first.accepts_growth && first.accepts_predecessor && first.accepts_unarchived &&
              !first.leaderless);
    rest_expect(&rest, RESTORE, body, 202, NULL);
    rest_expect(&rest, RESTORE, "{\"latest\":true}", 503, NULL);
    rest_expect(&rest, RESTORE, "{\"finish\":true}", 409, NULL);
    rest_expect(&rest, RESTORE, "{\"cancel\":true}", 200, NULL);
    WAIT_UNTIL(loop, seen()->upgrade.phase == UPGRADE_FAILED);
    ck_assert(seen()->upgrade.restore.canceled);
    rest_expect(&rest, RESTORE, "{\"cancel\":true}", 409, NULL);
}
END_TEST

START_TEST(a_gap_in_the_archive_needs_consent)
{
    alarm_raise(&stub.state.alarms, ALARM_ARCHIVE_GAP, "a gap");
    rest_expect(&rest, RESTORE, "{\"latest\":true}", 409, NULL);
    rest_expect(&rest, RESTORE, "{\"latest\":true,\"check\":true,\"accept\":[\"predecessor\"]}",
                200, NULL);
    rest_expect(&rest, RESTORE, "{\"latest\":true,\"accept\":[\"unarchived\"]}", 202, NULL);
}
END_TEST

START_TEST(a_standby_restores_only_without_a_leader)
{
    text_copy(view->dcs.leader, sizeof(view->dcs.leader), "b");
    view->lease.owns_key = false;
    rest_expect(&rest, RESTORE, "{\"latest\":true}", 503, NULL);
    view->dcs.leader_exists = false;
    view->dcs.holder.released = true;
    rest_expect(&rest, RESTORE, "{\"latest\":true,\"accept\":[\"unarchived\"]}", 202, NULL);
    WAIT_UNTIL(loop, seen()->upgrade.restore.leaderless);
}
END_TEST

START_TEST(a_restore_can_be_undone_until_a_running_primary_finishes_it)
{
    rest_expect(&rest, RESTORE, "{\"undo\":true}", 409, NULL);
    rest_expect(&rest, RESTORE, "{\"finish\":true}", 200, NULL);
    put_record(&(struct upgrade){
        .phase = UPGRADE_DONE,
        .id = "x",
        .restore.kind = "latest",
        .restored = {
            .id = 5, .system_id = 42, .timeline = 3, .original = 2, .kept = 5, .keeper = "a" } });
    alarm_raise(&stub.state.alarms, ALARM_ARCHIVE_GAP, "a gap");
    rest_expect(&rest, RESTORE, "{\"undo\":true,\"check\":true}", 200, NULL);
    ck_assert_ptr_nonnull(strstr(rest.body, "\"original_timeline\":2"));
    view->dcs.peers[0].member.upgrade.moved_back = true;
    rest_expect(&rest, RESTORE, "{\"finish\":true}", 409, NULL);
    view->dcs.peers[0].member.upgrade.moved_back = false;
    view->pg.state = PG_STARTING;
    rest_expect(&rest, RESTORE, "{\"finish\":true}", 409, NULL);
    view->pg.state = PG_UP;
    rest_expect(&rest, RESTORE, "{\"finish\":true}", 200, NULL);
    WAIT_UNTIL(loop, seen()->upgrade.restored.finished == 5);
    rest_expect(&rest, RESTORE, "{\"undo\":true}", 409, NULL);
}
END_TEST

START_TEST(only_a_disputed_timeline_of_a_standby_cluster_is_dismissed)
{
    expect_invalid(DISMISS, (const char *const[]){ "{\"force\":true}", "{\"undo\":true}",
                                                   "{\"timeline\":0}", "{\"timeline\":4294967296}",
                                                   "{\"timeline\":2,\"member\":\"b\"}",
                                                   "{\"timeline\":2,\"undo\":1}", NULL });
    rest_expect(&rest, DISMISS, "{\"timeline\":2}", 409, NULL);
    view_of_site_leader(view);
    view->policy.remote_archive = true;
    rest_expect(&rest, DISMISS, "{\"timeline\":2}", 409, NULL);
    rest_expect(&rest, DISMISS, "{\"timeline\":2,\"undo\":true}", 409, NULL);
    view->archive.timeline = (struct timeline){ 2, 1, { { 1, VIEW_LSN - 100 } } };
    rest_expect(&rest, DISMISS, "{\"timeline\":2,\"undo\":false}", 200, NULL);
    WAIT_UNTIL(loop, seen()->branches.n == 1);
    ck_assert(seen()->branches.marks[0].dismissed);
    view->archive.timeline = (struct timeline){ .tli = 0 };
    rest_expect(&rest, DISMISS, "{\"timeline\":2}", 200, NULL);
    rest_expect(&rest, DISMISS, "{\"timeline\":2,\"undo\":true}", 200, NULL);
    WAIT_UNTIL(loop, seen()->branches.n == 0);
}
END_TEST

START_TEST(a_member_is_dismissed_only_from_a_waiting_promotion)
{
    view_of_site_leader(view);
    rest_expect(&rest, DISMISS, "{\"member\":\"b\"}", 409, NULL);
    view->policy.promoting = true;
    rest_expect(&rest, DISMISS, "{\"member\":\"b\"}", 409, NULL);
    put(KEY_REMOTE, "{}");
    rest_expect(&rest, DISMISS, "{\"member\":\"c\"}", 404, NULL);
    names_add(&view->memory.promotion.later_members, "c");
    rest_expect(&rest, DISMISS, "{\"member\":\"c\"}", 200, NULL);
    rest_expect(&rest, DISMISS, "{\"member\":\"b\"}", 200, NULL);
    WAIT_UNTIL(loop, seen()->dismissed.n == 2);
    rest_expect(&rest, DISMISS, "{\"member\":\"b\",\"undo\":true}", 200, NULL);
    WAIT_UNTIL(loop, seen()->dismissed.n == 1);
    ck_assert(names_has(&seen()->dismissed, "c"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("sidecar/api/control_restore");
    TCase *tests = suite_add_slow(suite, "control_restore", 90);
    tcase_add_checked_fixture(tests, setup, teardown);
    tcase_add_test(tests, an_invalid_restore_asks_no_member);
    tcase_add_test(tests, a_check_returns_the_plan_or_the_reason_and_records_nothing);
    tcase_add_test(tests, a_restore_is_recorded_once_and_can_be_canceled);
    tcase_add_test(tests, a_gap_in_the_archive_needs_consent);
    tcase_add_test(tests, a_standby_restores_only_without_a_leader);
    tcase_add_test(tests, a_restore_can_be_undone_until_a_running_primary_finishes_it);
    tcase_add_test(tests, only_a_disputed_timeline_of_a_standby_cluster_is_dismissed);
    tcase_add_test(tests, a_member_is_dismissed_only_from_a_waiting_promotion);
    return suite_run(suite);
}
