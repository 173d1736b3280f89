/* The search for PostgreSQL's programs, with scripts in their place. */
#include "program/postgres_bin.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/file.h"
#include "program/subprocess.h"
#include "tests/unit/support/suite.h"

static char root[] = "/tmp/programs-XXXXXX", old_bin[LIMIT_PATH], new_bin[LIMIT_PATH];

static void install(char bin[LIMIT_PATH], const char *version)
{
    char path[LIMIT_PATH], script[128];
    size_t len = (size_t)snprintf(script, sizeof(script),
                                  "#!/bin/sh\necho 'postgres (PostgreSQL) %s'\n", version);
    ck_assert_int_eq(mkdir(path_join(bin, root, version), 0700), 0);
    ck_assert_int_eq(
        file_replace_unsynced(path_join(path, bin, "postgres"), script, len, 0700, NULL), ERR_OK);
    ck_assert_int_eq(
        file_replace_unsynced(path_join(path, bin, "pg_controldata"), "", 0, 0700, NULL), ERR_OK);
}

static void setup(void)
{
    char path[2 * LIMIT_PATH];
    ck_assert_ptr_nonnull(mkdtemp(root));
    subprocess_catch_signals();
    install(old_bin, "91.4");
    install(new_bin, "92beta1");
    (void)snprintf(path, sizeof(path), "%s:%s", old_bin, new_bin);
    ck_assert_int_eq(setenv("PATH", path, 1), 0);
}

static void teardown(void)
{
    (void)file_remove_tree(root, NULL);
}

START_TEST(the_programs_state_their_version)
{
    char bin[LIMIT_PATH];
    struct err err;
    int major = 0;
    ck_assert_int_eq(postgres_bin_find(92, NULL, bin, &err), ERR_OK);
    ck_assert_str_eq(bin, new_bin);
    ck_assert_int_eq(postgres_bin_find(92, old_bin, bin, &err), ERR_NOT_FOUND);
    ck_assert_int_eq(postgres_bin_find(93, NULL, bin, &err), ERR_NOT_FOUND);
    ck_assert_int_eq(postgres_bin_read_major("", &major, &err), ERR_OK);
    ck_assert_int_eq(major, 91);
}
END_TEST

START_TEST(a_broken_program_is_named)
{
    static const char script[] = "#!/bin/sh\necho 'libxml2.so.2: cannot open' >&2\nexit 127\n";
    char bin[LIMIT_PATH], path[LIMIT_PATH];
    struct err err;
    install(bin, "93.1");
    ck_assert_int_eq(
        file_replace_unsynced(path_join(path, bin, "postgres"), script, strlen(script), 0700, NULL),
        ERR_OK);
    ck_assert_int_eq(setenv("PATH", bin, 1), 0);
    ck_assert_int_eq(postgres_bin_find(93, NULL, bin, &err), ERR_REFUSED);
    ck_assert_ptr_nonnull(strstr(err.text, "93.1/postgres does not run: libxml2.so.2"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("postgres_bin");
    TCase *tcase = tcase_create("find");
    tcase_add_unchecked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, the_programs_state_their_version);
    tcase_add_test(tcase, a_broken_program_is_named);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
