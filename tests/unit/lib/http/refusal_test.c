#include <string.h>

#include "http/http.h"
#include "loop/loop.h"
#include "tests/unit/support/rest_stub.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"

static struct loop *loop;
static struct http *http;
static struct rest_stub stub;
static struct {
    bool done;
    enum err_code code;
    int status;
} last;

static void setup(void)
{
    http_setup();
    loop = loop_new();
    http = http_new(loop, 4000);
    rest_stub_start(&stub, loop, "");
}

static void teardown(void)
{
    http_free(http);
    rest_stub_stop(&stub);
    loop_free(loop);
}

static void on_result(void *, const struct http_result *result)
{
    last = (typeof(last)){ true, result->code, result->status };
}

static void ask(struct http_request request)
{
    request.url = stub.url;
    request.timeout_ms = 3000;
    last.done = false;
    struct http_call *call = http_start(http, &request, on_result, NULL);
    WAIT_UNTIL(loop, last.done);
    http_call_free(call);
}

START_TEST(a_refused_password_is_followed_once_by_the_previous_one)
{
    stub.status = 401;
    ask((struct http_request){ .user = "admin", .password = "new", .previous_password = "old" });
    ck_assert_int_eq(last.status, 401);
    ck_assert_int_eq(stub.asked, 2);
    ck_assert_ptr_nonnull(strstr(stub.request, "Basic YWRtaW46b2xk"));
}
END_TEST

START_TEST(only_a_request_for_a_member_fails_when_it_is_misdirected)
{
    stub.status = 421;
    ask((struct http_request){ .member = NULL });
    ck_assert(last.code == ERR_OK && last.status == 421);
    ask((struct http_request){ .member = "b" });
    ck_assert(last.code != ERR_OK);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("lib/http/refusal");
    TCase *tests = tcase_create("refusal");
    tcase_add_checked_fixture(tests, setup, teardown);
    tcase_add_test(tests, a_refused_password_is_followed_once_by_the_previous_one);
    tcase_add_test(tests, only_a_request_for_a_member_fails_when_it_is_misdirected);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
