#include "pgbackrest/version.h"

#include "tests/unit/support/suite.h"

static const struct {
    const char *output;
    int major;
    bool refused;
} rows[] = {
    { "pgBackRest 2.55.1\n", 18, false },
    { "pgBackRest 2.55.1\n", 19, true },
    { "pgBackRest 2.59.3 - 'restore' command help\n", 19, true },
    { "pgBackRest 2.08", 20, true },
    { "pgBackRest 1.99", 19, true },
    { "pgBackRest 2.60.0\n", 19, false },
    { "pgBackRest 2.100.0dev\n", 19, false },
    { "pgBackRest 3.0.0\n", 19, false },
    { "pgBackRest is wrapped", 19, false },
    { "", 19, false },
};

START_TEST(only_a_release_that_is_known_to_be_too_old_is_refused)
{
    struct err err;
    ck_assert_int_eq(pgbackrest_check_version(rows[_i].output, rows[_i].major, &err),
                     rows[_i].refused ? ERR_REFUSED : ERR_OK);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("pgbackrest_version");
    TCase *tcase = tcase_create("pgbackrest_version");
    tcase_add_loop_test(tcase, only_a_release_that_is_known_to_be_too_old_is_refused, 0,
                        sizeof(rows) / sizeof(rows[0]));
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
