#include "base/dir.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/limits.h"
#include "tests/unit/support/suite.h"

START_TEST(an_unreadable_directory_is_neither_empty_nor_absent)
{
    char top[] = "/tmp/dir-XXXXXX", path[LIMIT_PATH];
    auto_dir struct dir dir = { 0 };
    struct err err;
    ck_assert_ptr_nonnull(mkdtemp(top));
    path_join(path, top, "loop");
    ck_assert_int_eq(dir_list(path, &dir, NULL), ERR_SYSTEM);
    ck_assert_int_eq(dir_list_if_exists(path, &dir, NULL), ERR_OK);
    ck_assert_ptr_null(dir_next(&dir));

    ck_assert_int_eq(symlink("loop", path), 0); /* not even root can open it */
    ck_assert_int_eq(dir_list(top, &dir, NULL), ERR_OK);
    for (int pass = 0; pass < 2; pass++) {
        ck_assert_str_eq(dir_next(&dir), "loop");
        ck_assert_ptr_null(dir_next(&dir));
        dir_rewind(&dir);
    }
    ck_assert_int_eq(dir_list_if_exists(path, &dir, &err), ERR_SYSTEM);
    ck_assert_ptr_nonnull(strstr(err.text, path));
    ck_assert_ptr_null(dir_next(&dir));
    ck_assert_int_eq(dir_remove(top, NULL), ERR_OK);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("base/dir");
    TCase *tests = tcase_create("dir");
    tcase_add_test(tests, an_unreadable_directory_is_neither_empty_nor_absent);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
