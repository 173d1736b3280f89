/* The routes and the data of doctor and the status page. */
#include "sidecar/api/details.h"

#include <check.h>
#include <string.h>

#include "base/clean.h"
#include "cluster/roster_json.h"
#include "tests/unit/support/api_stub.h"
#include "tests/unit/support/suite.h"
#include "json/json.h"

static struct api_stub stub;
static struct config config;

static json_t *details_now(void)
{
    auto_json json_t *status = details_status(
        &(struct details_input){ .state = &stub.state, .config = &config, .now = { STUB_NOW_MS } });
    return json_incref(json_object_get(status, "details"));
}

START_TEST(lag_and_members_without_a_key)
{
    api_stub_leader(&stub);
    stub.view.pg.position = 1000;
    stub.view.pg.n_walsenders = 2;
    stub.view.pg.walsenders[0] = (struct walsender){
        .name = "b", .streaming = true, .sync = true, .flush = 1001, .replay = 900
    };
    stub.view.pg.walsenders[1] = (struct walsender){ .name = "c", .sync = true }; /* not in /sync */
    stub.view.dcs.n_peers = 1;
    text_copy(stub.view.dcs.peers[0].member.name, LIMIT_NAME, "gone");
    auto_json json_t *details = details_now();
    auto_text struct text text = text_new(LIMIT_FILE);
    json_write(&text, json_object_get(details, "replication"));
    ck_assert_str_eq(text_str(&text), "[{\"name\":\"b\",\"streaming\":true,\"sync\":true,"
                                      "\"flush_lag\":0,\"replay_lag\":100},"
                                      "{\"name\":\"c\",\"streaming\":false,\"sync\":false}]");
    const json_t *members = json_object_get(details, "members");
    ck_assert_uint_eq(json_array_size(members), 5);
    ck_assert_ptr_nonnull(roster_find(members, "gone"));
    ck_assert(json_is_true(json_object_get(roster_find(members, "w"), "witness")));
}
END_TEST

START_TEST(before_the_first_cycle_nothing_is_claimed)
{
    api_stub_leader(&stub);
    stub.state.view = NULL;
    stub.state.decision = NULL;
    auto_json json_t *details = details_now();
    ck_assert(json_is_false(json_object_get(json_object_get(details, "etcd"), "reachable")));
    ck_assert_ptr_null(json_object_get(details, "settings"));
    ck_assert_ptr_null(json_object_get(details, "replication"));
}
END_TEST

static const struct {
    const char *line;
    enum api_control_kind order;
    bool page;
} requests[] = {
    { "GET /ui", API_NONE, true },
    { "GET /ui/", API_NONE, true },
    { "GET /ui/primary", API_NONE, false },
    { "GET /patroni?details=0", API_NONE, false },
    { "GET /patroni?details=1", API_DETAILS, false },
    { "GET /pgvigil/overview", API_OVERVIEW, false },
};

START_TEST(routes)
{
    api_stub_witness(&stub);
    struct reply reply = api_stub_ask(&stub, requests[_i].line, NULL);
    ck_assert_int_eq(reply.control.kind, requests[_i].order);
    ck_assert_int_eq(reply.kind == REPLY_PAGE, requests[_i].page);
    reply_done(&reply);
}
END_TEST

START_TEST(the_policy_allows_only_the_pages_own_script)
{
    auto_text struct text headers = text_new(LIMIT_HTTP_HEADER);
    page_add_headers(&headers);
    ck_assert_ptr_nonnull(strstr(text_str(&headers), "default-src 'none'; script-src 'sha256-"));
    ck_assert_ptr_null(strstr(text_str(&headers), "unsafe"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("details");
    TCase *tcase = tcase_create("api");
    tcase_add_test(tcase, lag_and_members_without_a_key);
    tcase_add_test(tcase, before_the_first_cycle_nothing_is_claimed);
    tcase_add_loop_test(tcase, routes, 0, (int)(sizeof(requests) / sizeof(requests[0])));
    tcase_add_test(tcase, the_policy_allows_only_the_pages_own_script);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
