#include "base/clean.h"
#include "base/text.h"
#include "cluster/pooler_json.h"
#include "etcd/etcd.h"
#include "etcd/members.h"
#include "http/http.h"
#include "loop/loop.h"
#include "tests/unit/support/rest_stub.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"

static struct loop *loop;
static struct http *http;
static struct etcd *etcd;
static struct rest_stub stub;
static struct etcd_status_result status;
static bool done;

static void setup(void)
{
    const char *const endpoints[] = { stub.url, NULL };
    http_setup();
    loop = loop_new();
    http = http_new(loop, 4000);
    rest_stub_start(&stub, loop, "");
    *strrchr(stub.url, '/') = '\0';
    etcd = etcd_new(loop, http, &(struct etcd_config){ .endpoints = endpoints });
}

static void teardown(void)
{
    etcd_free(etcd);
    http_free(http);
    rest_stub_stop(&stub);
    loop_free(loop);
}

static void on_status(void *, const struct etcd_status_result *result)
{
    status = *result;
    done = true;
}

static enum err_code status_with(const char *key, const char *value)
{
    auto_text struct text body = text_newf(
        LIMIT_FILE,
        "{\"header\":{\"cluster_id\":\"1\",\"member_id\":\"2\",\"raft_term\":\"1\"},\"%s\":%s}",
        key, value);
    stub.body = text_str(&body);
    done = false;
    struct etcd_call *call =
        etcd_status(etcd, (struct etcd_options){ .timeout_ms = 3000 }, on_status, NULL);
    WAIT_UNTIL(loop, done);
    etcd_call_free(call);
    return status.outcome.code;
}

START_TEST(a_status_with_a_malformed_field_is_refused)
{
    static const char *const keys[] = { "version",          "leader", "raftTerm",    "raftIndex",
                                        "raftAppliedIndex", "dbSize", "dbSizeInUse", "isLearner" };
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
        ck_assert_int_eq(status_with(keys[i], "[]"), ERR_PROTOCOL);
}
END_TEST

START_TEST(the_errors_of_a_status_are_joined)
{
    ck_assert_int_eq(status_with("errors", "[\"one\",7,\"two\"]"), ERR_OK);
    ck_assert_str_eq(status.errors, "one; two");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("lib/etcd/maintenance");
    TCase *tests = tcase_create("maintenance");
    tcase_add_checked_fixture(tests, setup, teardown);
    tcase_add_test(tests, a_status_with_a_malformed_field_is_refused);
    tcase_add_test(tests, the_errors_of_a_status_are_joined);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
