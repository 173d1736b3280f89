#include "sidecar/postgres/steps/script_error.h"

#include <check.h>

#include "base/clean.h"
#include "tests/unit/support/suite.h"

static const struct {
    const char *output, *expected;
} cases[] = {
    { "", "no output" },
    { "one\nsh: can't open x\n\n", "sh: can't open x" },
    { "psql:a.sql:2: ERROR:  no role \"x\"\nLINE 1: PASSWORD 'p'\n  ^\n",
      "psql:a.sql:2: ERROR:  no role \"x\"" },
    { "ERROR:  at or near \"'it''s\nsecret'\"", "ERROR:  at or near \"***" },
    { "ERROR:  at or near \"E'p'\"", "ERROR:  at or near \"E***" },
    { "ERROR:  at or near \"$a$p$a$\"", "ERROR:  at or near \"***" },
    { "ERROR:  no file \"$libdir/x\"", "ERROR:  no file \"$libdir/x\"" },
    { "FATAL:  hunter2 is wrong\nbye", "FATAL:  *** is wrong" },
    { "+ PGPASSWORD=p psql postgres://u:p@h/db http://h",
      "+ PGPASSWORD=*** psql postgres://***@h/db http://h" },
};

START_TEST(one_line_without_secrets)
{
    static const char *const secrets[] = { NULL, "", "hunter2" };
    auto_text struct text line = text_new(200);
    script_error(cases[_i].output, secrets, 3, &line);
    ck_assert_str_eq(text_str(&line), cases[_i].expected);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("script_error");
    TCase *tcase = tcase_create("script_error");
    tcase_add_loop_test(tcase, one_line_without_secrets, 0, sizeof(cases) / sizeof(cases[0]));
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
