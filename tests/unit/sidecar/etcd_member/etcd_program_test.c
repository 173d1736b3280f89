/* The choice between the package's etcd and another. */
#include "sidecar/etcd_member/etcd_program.h"

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/text.h"
#include "tests/unit/support/suite.h"

#define VERSION(number) "etcd Version: " number "\nGit SHA: 1\n"

static struct etcd_program program;

static const struct {
    const char *found, *bundled; /* their output; NULL: it cannot be run */
    const char *path, *version;  /* the choice; NULL: there is none */
} rows[] = {
    { VERSION("3.5.16"), VERSION("3.5.37"), "/bundled", "3.5.37" },
    { VERSION("3.5.9"), VERSION("3.5.37"), "/bundled", "3.5.37" },
    { VERSION("3.5.37"), VERSION("3.5.37"), "/bundled", "3.5.37" },
    { VERSION("3.5.100"), VERSION("3.5.37"), "/first", "3.5.100" },
    { VERSION("3.6.0"), VERSION("3.5.37"), "/first", "3.6.0" },
    { VERSION("3.10.0"), VERSION("3.5.37"), "/first", "3.10.0" },
    { "no version", VERSION("3.5.37"), "/first", "" },
    { VERSION("3.5.16"), NULL, "/first", "3.5.16" },
    { NULL, VERSION("3.5.37"), NULL, NULL },
};

/* The second in PATH never runs while the first does, even if it is newer. */
START_TEST(the_package_replaces_only_an_older_one)
{
    program = (struct etcd_program){ .n_paths = 2,
                                     .paths = { "/first", "/second" },
                                     .bundled = "/bundled" };
    for (const char *path; !program.chosen && (path = etcd_program_candidate(&program)) != NULL;) {
        ck_assert(rows[_i].found == NULL || !text_equal(path, "/second"));
        etcd_program_note(&program,
                          text_equal(path, "/bundled") ? rows[_i].bundled : rows[_i].found);
    }
    ck_assert(program.chosen == (rows[_i].path != NULL));
    if (program.chosen) {
        ck_assert_str_eq(program.path, rows[_i].path);
        ck_assert_str_eq(program.version, rows[_i].version);
    } else {
        ck_assert_str_eq(etcd_program_candidate(&program), "/first");
    }
}
END_TEST

START_TEST(alone_it_is_used)
{
    program = (struct etcd_program){ .bundled = "/bundled" };
    ck_assert_str_eq(etcd_program_candidate(&program), "/bundled");
    etcd_program_note(&program, VERSION("3.5.37"));
    ck_assert(program.chosen && text_equal(program.path, "/bundled"));
}
END_TEST

START_TEST(a_configured_program_or_a_separate_guard_rules_it_out)
{
    char prefix[] = "/tmp/etcd-program-XXXXXX", path[LIMIT_PATH], guard[LIMIT_PATH];
    ck_assert_ptr_nonnull(mkdtemp(prefix));
    ck_assert_int_eq(dir_make_all(path_join(path, prefix, "lib/pgvigil"), 0700, NULL), ERR_OK);
    ck_assert_int_eq(file_replace(path_join(path, prefix, "lib/pgvigil/etcd"), "", 0, 0700, NULL),
                     ERR_OK);
    path_join(guard, prefix, "bin/pgvigil-guard");
    etcd_program_find(&program, NULL, guard);
    ck_assert_str_eq(program.bundled, path);
    etcd_program_find(&program, "etcd", guard);
    ck_assert_str_eq(program.bundled, "");
    etcd_program_find(&program, NULL, NULL);
    ck_assert_str_eq(program.bundled, "");
    (void)dir_remove(prefix, NULL);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("etcd_program");
    TCase *tests = tcase_create("etcd_program");
    tcase_add_loop_test(tests, the_package_replaces_only_an_older_one, 0,
                        sizeof(rows) / sizeof(rows[0]));
    tcase_add_test(tests, alone_it_is_used);
    tcase_add_test(tests, a_configured_program_or_a_separate_guard_rules_it_out);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
