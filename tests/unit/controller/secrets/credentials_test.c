#include "controller/secrets/credentials.h"

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "tests/unit/support/suite.h"

#define OTHERS "\"replication-password\":\"r\",\"rewind-password\":\"w\",\"restapi-password\":\"a\""
#define OWN(superuser) "{\"superuser-password\":" superuser "," OTHERS "}"
#define GIVEN(superuser) "{\"superuser-password\":" superuser "}"

static json_t *parse(const char *text)
{
    return text != NULL ? json_loads(text, 0, NULL) : NULL;
}

static const struct {
    const char *own, *before, *existing;
    const char *written; /* NULL: nothing; "": a generated password */
} changes[] = {
    { OWN("\"s\""), NULL, NULL, NULL },
    { OWN("\"s\\n\""), NULL, GIVEN("\"s\""), NULL },
    { OWN("\"s\""), NULL, GIVEN("\" n':\\\\ \\r\\n\""), " n':\\ " },
    { OWN("\"s\""), NULL, GIVEN("\"\\n\""), NULL },
    { OWN("\"s\""), NULL, GIVEN("\"two\\nlines\""), NULL },
    { OWN("\"s\""), NULL, GIVEN("null"), NULL },
    { OWN("\"\""), OWN("\"s\""), NULL, "s" },
    { OWN("\"\""), NULL, NULL, "" },
    { "{" OTHERS "}", OWN("\"s\""), NULL, "" },
    { "{" OTHERS "}", NULL, GIVEN("\"new\""), "new" },
};

START_TEST(only_usable_passwords_are_written)
{
    auto_json json_t *own = parse(changes[_i].own);
    auto_json json_t *before = parse(changes[_i].before);
    auto_json json_t *existing = parse(changes[_i].existing);
    auto_json json_t *news =
        credentials_updates(&(struct credentials_input){ own, before, existing });
    const char *expected = changes[_i].written;
    const char *written = json_string_value(json_object_get(news, "superuser-password"));
    ck_assert_uint_eq(json_object_size(news), expected != NULL ? 1 : 0);
    if (expected != NULL && expected[0] == '\0')
        ck_assert_uint_eq(strlen(written), 32);
    else
        ck_assert_pstr_eq(written, expected);
}
END_TEST

static const struct {
    const char *existing;
    bool only;
    const char *named; /* NULL: no problem */
} problems[] = {
    { GIVEN("\"s\""), false, NULL },
    { "{\"app-password\":\"s\"}", false, NULL },
    { OWN("\"s\""), true, NULL },
    { NULL, false, "existingSecret" },
    { GIVEN("\"\""), false, "superuser-password" },
    { "{\"password\":\"s\"}", false, "app-password" },
    { GIVEN("\"s\""), true, "rewind-password" },
};

START_TEST(a_problem_names_what_to_correct)
{
    auto_json json_t *existing = parse(problems[_i].existing);
    auto_text struct text problem = text_new(1000);
    credentials_check_user_secret(existing, problems[_i].only, &problem);
    if (problems[_i].named == NULL)
        ck_assert_str_eq(text_str(&problem), "");
    else
        ck_assert_ptr_nonnull(strstr(text_str(&problem), problems[_i].named));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("credentials");
    TCase *tcase = tcase_create("credentials");
    tcase_add_loop_test(tcase, only_usable_passwords_are_written, 0,
                        sizeof(changes) / sizeof(changes[0]));
    tcase_add_loop_test(tcase, a_problem_names_what_to_correct, 0,
                        sizeof(problems) / sizeof(problems[0]));
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
