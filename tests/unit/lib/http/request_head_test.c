#include "http/request_head.h"

#include <string.h>

#include "tests/unit/support/suite.h"

START_TEST(a_head_ends_at_its_empty_line)
{
    static const char text[] = "\r\nPUT http://a:1//b%20c+?x=1+%32&&y=%00%z HTTP/1.1\r\n"
                               "content-length:\t2 \nAuthorization: Basic a\r\n\r\n{}";
    struct request_head head;
    for (size_t len = 0; len < strlen(text) - 2; len++)
        ck_assert_int_eq(request_head_parse(text, len, &head), HEAD_INCOMPLETE);
    ck_assert_int_eq(request_head_parse(text, strlen(text), &head), HEAD_COMPLETE);
    ck_assert_str_eq(text + head.len, "{}");
    ck_assert_str_eq(head.path, "/b c+");
    ck_assert_str_eq(head.authorization, "Basic a");
    ck_assert(head.content_length == 2 && !head.close);
    ck_assert_pstr_eq(request_head_next_argument(&head), "x=1 2");
    ck_assert_pstr_eq(request_head_next_argument(&head), "y=%00%z");
    ck_assert_ptr_null(request_head_next_argument(&head));
    request_head_done(&head);
}
END_TEST

static const char *const malformed[] = {
    "\x16\x03\x01",
    "GET\r\n\r\n",
    "PRI * HTTP/2.0\r\n\r\n",
    "GET / HTTP/1.1\r\nHost\r\n\r\n",
    "PUT / HTTP/1.1\r\nContent-Length : 1\r\n\r\n",
    "GET / HTTP/1.1\r\n: a\r\n\r\n",
    "PUT / HTTP/1.1\r\nContent-Length:\r\n\r\n",
    "PUT / HTTP/1.1\r\nContent-Length: -1\r\n\r\n",
    "PUT / HTTP/1.1\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\n",
    "PUT / HTTP/1.1\r\nA: b\r\n Content-Length: 2\r\n\r\n",
};

START_TEST(an_ambiguous_head_is_refused)
{
    struct request_head head;
    ck_assert_int_eq(request_head_parse(malformed[_i], strlen(malformed[_i]), &head),
                     HEAD_MALFORMED);
}
END_TEST

static struct request_head parse(const char *text)
{
    struct request_head head;
    ck_assert_int_eq(request_head_parse(text, strlen(text), &head), HEAD_COMPLETE);
    ck_assert_uint_eq(head.len, strlen(text));
    return head;
}

START_TEST(bare_line_feeds_and_an_absent_path_are_accepted)
{
    struct request_head head = parse("GET http://a:1?x=%4z HTTP/1.0\n\n");
    ck_assert_str_eq(head.path, "/");
    ck_assert_pstr_eq(request_head_next_argument(&head), "x=%4z");
    ck_assert(head.close);
    request_head_done(&head);
}
END_TEST

static const struct {
    const char *text;
    bool chunked, expects_continue;
    size_t content_length;
} bodies[] = {
    { "PUT / HTTP/1.1\r\nTransfer-Encoding: gzip\r\n\r\n", .chunked = true },
    { "PUT / HTTP/1.1\r\nContent-Length: 2\r\nContent-Length: 2\r\n\r\n", .content_length = 2 },
    { "PUT / HTTP/1.1\r\nExpect: 100-Continue\r\n\r\n", .expects_continue = true },
    { "PUT / HTTP/1.0\r\nExpect: 100-continue\r\n\r\n" },
    { "PUT / HTTP/1.1\r\nExpect: more\r\n\r\n" },
};

START_TEST(the_fields_describe_the_body)
{
    struct request_head head = parse(bodies[_i].text);
    ck_assert_int_eq(head.chunked, bodies[_i].chunked);
    ck_assert_int_eq(head.expects_continue, bodies[_i].expects_continue);
    ck_assert_uint_eq(head.content_length, bodies[_i].content_length);
    request_head_done(&head);
}
END_TEST

START_TEST(a_zero_byte_cannot_hide_a_field)
{
    static const char text[] = "PUT / HTTP/1.1\r\nA: b\0\r\nContent-Length: 2\r\n\r\n";
    struct request_head head;
    ck_assert_int_eq(request_head_parse(text, sizeof(text) - 1, &head), HEAD_MALFORMED);
}
END_TEST

START_TEST(a_head_must_end_within_the_limit)
{
    static char text[LIMIT_HTTP_HEADER];
    struct request_head head;
    memset(text, 'a', sizeof(text));
    ck_assert_int_eq(request_head_parse(text, sizeof(text) - 1, &head), HEAD_INCOMPLETE);
    ck_assert_int_eq(request_head_parse(text, sizeof(text), &head), HEAD_TOO_LARGE);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("http/request_head");
    TCase *tests = tcase_create("request_head");
    tcase_add_test(tests, a_head_ends_at_its_empty_line);
    tcase_add_loop_test(tests, an_ambiguous_head_is_refused, 0,
                        sizeof(malformed) / sizeof(malformed[0]));
    tcase_add_test(tests, bare_line_feeds_and_an_absent_path_are_accepted);
    tcase_add_loop_test(tests, the_fields_describe_the_body, 0, sizeof(bodies) / sizeof(bodies[0]));
    tcase_add_test(tests, a_zero_byte_cannot_hide_a_field);
    tcase_add_test(tests, a_head_must_end_within_the_limit);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
