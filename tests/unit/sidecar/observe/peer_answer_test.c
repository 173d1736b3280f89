#include "sidecar/observe/peer_answer.h"
#include "tests/unit/support/suite.h"

static struct peer_answer parse(const char *text)
{
    struct peer_answer answer;
    ck_assert_int_eq(peer_answer_parse(text, strlen(text), &answer, NULL), ERR_OK);
    return answer;
}

START_TEST(an_impossible_timeline_is_unknown)
{
    ck_assert_uint_eq(parse("{\"xlog\":{\"location\":7},\"timeline\":4294967297}").timeline, 0);
}
END_TEST

START_TEST(a_vote_under_an_impossible_name_does_not_count)
{
    ck_assert_uint_eq(
        parse("{\"xlog\":{\"received_location\":7},\"patroni\":{\"name\":\"b\"}}").vote.position,
        7);
    ck_assert_uint_eq(
        parse(
            "{\"xlog\":{\"received_location\":7},\"patroni\":{\"name\":\"0123456789012345678901234567890123456789012345678901234567890123\"}}")
            .vote.position,
        LSN_NONE);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("sidecar/observe/peer_answer");
    TCase *tests = tcase_create("peer_answer");
    tcase_add_test(tests, an_impossible_timeline_is_unknown);
    tcase_add_test(tests, a_vote_under_an_impossible_name_does_not_count);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
