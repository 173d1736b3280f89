/* POST /pgvigil/upgrade through the real server, against a real etcd. */
#include <string.h>

#include "base/clean.h"
#include "cluster/keys.h"
#include "cluster/tested.h"
#include "sidecar/api/control_dcs.h"
#include "tests/unit/support/api_stub.h"
#include "tests/unit/support/dcs_node.h"
#include "tests/unit/support/rest_client.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"
#include "tests/unit/support/view_stub.h"

#define POST "POST /pgvigil/upgrade"

static struct loop *loop;
static struct etcd_cluster servers;
static struct dcs_node node;
static struct api_stub stub;
static struct api_control control;
static struct control_dcs *dcs;
static struct api_server *server;
static struct rest_client rest;
static enum upgrade_finding finding; /* the standby's */
static bool behind;                  /* the view lacks the latest record */

static const struct api_state *observe(void *)
{
    struct view *view = &stub.view;
    auto_free struct view *stored = dcs_node_view(&node);
    view_of_leader(view);
    if (!behind)
        view->dcs.upgrade = stored->dcs.upgrade;
    view->dcs.survey_major = stored->dcs.survey_major;
    view->dcs.survey_revision = view->upgrade.survey = stored->dcs.survey_revision;
    view->upgrade.major = 17;
    view->upgrade.finding = UPGRADE_FOUND_NOTHING;
    view->dcs.peers[0].member.upgrade =
        (struct upgrade_report){ view->upgrade.survey, finding,
                                 .newest_major = POSTGRES_NEWEST_TESTED };
    stub.lease.held_until = mono_add(clock_mono(), VIEW_TTL_MS);
    return &stub.state;
}

static const struct dcs_view *seen(void)
{
    return &observe(NULL)->view->dcs;
}

static void setup(void)
{
    loop = dcs_nodes_start(&servers, 1, &node, NULL);
    api_stub_leader(&stub);
    finding = UPGRADE_FOUND_NOTHING;
    behind = false;
    dcs = control_dcs_new(
        &(struct control_dcs_spec){ loop, node.etcd, node.cluster, .state = observe });
    control_dcs_install(dcs, &control);
    const struct api_server_spec spec = {
        .loop = loop, .settings.host = "127.0.0.1", .state = observe, .control = &control
    };
    ck_assert_int_eq(api_server_new(&spec, &server, NULL), ERR_OK);
    rest = (struct rest_client){ loop, node.http, api_server_port(server) };
    dcs_node_put(&node, "/service/t/" KEY_INITIALIZE, "42");
    WAIT_UNTIL(loop, cluster_value(node.cluster, KEY_INITIALIZE) != NULL);
}

static void teardown(void)
{
    control_dcs_free(dcs);
    api_server_free(server);
    dcs_nodes_stop(&servers, &node, NULL);
}

START_TEST(an_invalid_request_asks_no_member)
{
    static const char *const rests[] = {
        "0",
        "100",
        "18,\"force\":true",
        "18,\"max_pause\":0",
        "18,\"max_pause\":86401",
        "18,\"programs\":false",
        "18,\"accept\":\"slots\"",
        "18,\"accept\":[\"all\"]",
        "18,\"id\":\"a/b\"",
        "18,\"id\":\"0123456789012345678901234567890123456789012345678901234567890123\""
    };
    for (size_t i = 0; i < sizeof(rests) / sizeof(rests[0]); i++) {
        auto_text struct text body = text_newf(LIMIT_FILE, "{\"to\":%s}", rests[i]);
        rest_expect(&rest, POST, body.data, 400, NULL);
    }
    ck_assert_int_eq(seen()->survey_revision, 0);
}
END_TEST

START_TEST(a_check_or_a_refusal_records_nothing)
{
    rest_expect(&rest, POST, "{\"to\":18,\"check\":true,\"programs\":false}", 200, NULL);
    ck_assert_int_eq(seen()->survey_major, 0);
    finding = UPGRADE_FOUND_UNARCHIVED;
    rest_expect(&rest, POST, "{\"to\":18,\"programs\":true}", 503, NULL);
    finding = UPGRADE_FOUND_NO_SPACE;
    rest_expect(&rest, POST, "{\"to\":18}", 409, NULL);
    ck_assert(seen()->survey_major == 18 && seen()->upgrade.phase == UPGRADE_NONE);
}
END_TEST

START_TEST(a_request_is_recorded_once_and_only_for_this_cluster)
{
    static const char body[] =
        "{\"to\":18,\"id\":\"x\",\"accept\":[\"pause\",\"slots\",\"space\"]}";
    rest_expect(&rest, POST, body, 202, NULL);
    WAIT_UNTIL(loop, seen()->upgrade.phase == UPGRADE_PREPARING);
    const struct upgrade first = seen()->upgrade;
    ck_assert(first.accepts_slots && first.accepts_space && first.old_system_id == 42);
    rest_expect(&rest, POST, body, 202, NULL);
    rest_expect(&rest, POST, "{\"to\":18}", 503, NULL);
    behind = true;
    rest_expect(&rest, POST, "{\"to\":18}", 503, NULL);
    behind = false;
    ck_assert_int_eq(seen()->upgrade.mod_revision, first.mod_revision);
    dcs_node_put(&node, "/service/t/" KEY_INITIALIZE, "77");
    WAIT_UNTIL(loop, seen()->upgrade.phase == UPGRADE_NONE);
}
END_TEST

START_TEST(a_second_request_does_not_void_a_survey)
{
    struct rest_client first = rest;
    finding = UPGRADE_FOUND_UNKNOWN;
    struct http_call *call = rest_start(&first, POST, "{\"to\":18}");
    WAIT_UNTIL(loop, seen()->survey_revision != 0);
    rest_expect(&rest, POST, "{\"to\":19}", 503, NULL);
    finding = UPGRADE_FOUND_NOTHING;
    rest_wait(&first);
    ck_assert_int_eq(first.status, 202);
    http_call_free(call);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("control_upgrade");
    TCase *tests = suite_add_slow(suite, "control_upgrade", 90);
    tcase_add_checked_fixture(tests, setup, teardown);
    tcase_add_test(tests, an_invalid_request_asks_no_member);
    tcase_add_test(tests, a_check_or_a_refusal_records_nothing);
    tcase_add_test(tests, a_request_is_recorded_once_and_only_for_this_cluster);
    tcase_add_test(tests, a_second_request_does_not_void_a_survey);
    return suite_run(suite);
}
