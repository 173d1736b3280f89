#include <string.h>

#include "base/clean.h"
#include "base/limits.h"
#include "tests/unit/support/suite.h"
#include "upgrade/import_script.h"

#define AS_OWNER "SET ROLE :\"owner\";\n"
#define COLUMN "ALTER TABLE ONLY public.t ALTER COLUMN c SET "
#define VERSION COLUMN "(pg_attver=7);\n"
#define DUMP                                                                                       \
    "\n-- Name: e; Type: EXTENSION; Schema: -\nCREATE EXTENSION e;\n"                              \
    "-- Name: f; Type: ACL; Schema: -\nGRANT ALL ON FUNCTION f() TO r;\n" VERSION

static const char *const untouched[] = {
    "CREATE FUNCTION f() AS $$" DUMP "$$;\n",
    "CREATE FUNCTION f() AS $_$ $$ it's $1" DUMP "$_$;\n",
    "-- Name: it's\nCOMMENT ON TABLE \"a'$$\" IS 'it''s \\" DUMP "\\';\n",
    "CREATE FUNCTION f(int) RETURN ($1 || E'\\\\''--" DUMP "');\n",
    "CREATE TABLE \"a\"\"" DUMP "\" ();\n",
    COLUMN "DEFAULT lower(' SET (pg_attver=7)');\n",
};

START_TEST(quoted_text_is_never_changed)
{
    auto_text struct text script = text_newf(LIMIT_FILE, "%s" VERSION, untouched[_i]);
    auto_text struct text expected = text_newf(LIMIT_FILE, AS_OWNER "%s", untouched[_i]);
    auto_text struct text sql = text_new(LIMIT_FILE);
    import_script_adapt(text_str(&script), true, &sql);
    ck_assert_str_eq(text_str(&sql), text_str(&expected));
}
END_TEST

START_TEST(other_column_options_stay)
{
    auto_text struct text sql = text_new(LIMIT_FILE);
    import_script_adapt(COLUMN "(pg_attver=7, a=1);\n" COLUMN "(a=1, pg_attver=7);\n", false, &sql);
    ck_assert_str_eq(text_str(&sql), COLUMN "(a=1);\n" COLUMN "(a=1);\n");
}
END_TEST

START_TEST(a_name_cannot_end_the_block_around_its_grant)
{
    auto_text struct text sql = text_new(LIMIT_FILE);
    import_script_adapt("GRANT ALL ON FUNCTION \"$pgvigil$\"() TO r;\n", false, &sql);
    ck_assert(text_starts_with(text_str(&sql), "DO $pgvigil_$"));
}
END_TEST

START_TEST(a_revoke_is_optional_and_named)
{
    auto_text struct text sql = text_new(LIMIT_FILE);
    import_script_adapt("REVOKE ALL ON FUNCTION f() FROM PUBLIC;\n", false, &sql);
    ck_assert_ptr_nonnull(strstr(text_str(&sql), "PUBLIC; EXCEPTION WHEN undefined_function"));
    ck_assert_ptr_nonnull(strstr(text_str(&sql), "it was a REVOKE"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("import_script");
    TCase *tcase = tcase_create("import_script");
    tcase_add_loop_test(tcase, quoted_text_is_never_changed, 0,
                        sizeof(untouched) / sizeof(untouched[0]));
    tcase_add_test(tcase, other_column_options_stay);
    tcase_add_test(tcase, a_name_cannot_end_the_block_around_its_grant);
    tcase_add_test(tcase, a_revoke_is_optional_and_named);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
