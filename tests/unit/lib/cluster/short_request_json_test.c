#include "base/clean.h"
#include "base/text.h"
#include "cluster/short_request_json.h"
#include "tests/unit/support/suite.h"
#include "json/json.h"

static bool is_understood(struct short_request request)
{
    struct short_request read;
    auto_text struct text text = text_new(4096);
    short_request_write(&text, &request);
    auto_json json_t *body = json_parse_or_null(text.data, text.len);
    bool valid = short_request_from_json(body, &read);
    ck_assert(read.ask == request.ask && read.process == request.process &&
              read.revision == request.revision && read.lease_id == request.lease_id &&
              read.length_ms == request.length_ms);
    return valid;
}

START_TEST(only_a_request_to_identify_may_lack_a_lease)
{
    ck_assert(is_understood((struct short_request){ SHORT_IDENTIFY }));
    ck_assert(is_understood((struct short_request){ SHORT_GRANT, 1, 2, 3, 2000 }));
    ck_assert(!is_understood((struct short_request){ SHORT_RETURN, 1, 0, 3, 2000 }));
    ck_assert(!is_understood((struct short_request){ SHORT_GRANT, 1, 2, 3, 0 }));
    ck_assert(!is_understood((struct short_request){ SHORT_GRANT, 1, 2, 3, INT64_MAX }));
}
END_TEST

START_TEST(an_unknown_request_is_refused)
{
    struct short_request read;
    auto_json json_t *body =
        json_pack("{s:s,s:i,s:i}", "ask", "other", "revision", 2, "length_ms", 2000);
    ck_assert(!short_request_from_json(body, &read));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("lib/cluster/short_request_json");
    TCase *tests = tcase_create("short_request_json");
    tcase_add_test(tests, only_a_request_to_identify_may_lack_a_lease);
    tcase_add_test(tests, an_unknown_request_is_refused);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
