#include "settings/data_dir.h"

#include <check.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/text.h"
#include "tests/unit/support/suite.h"

static char root[LIMIT_PATH];

static void setup(void)
{
    (void)text_copy(root, sizeof(root), "/tmp/pgvigil-data-dir-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(root));
    ck_assert_int_eq(chdir(root), 0);
    ck_assert_int_eq(mkdir("data", 0700), 0);
    ck_assert_int_eq(mknod("file", S_IFREG | 0600, 0), 0);
    ck_assert_int_eq(symlink("data", "link"), 0);
    ck_assert_int_eq(symlink("unmounted", "dangling"), 0);
}

static void teardown(void)
{
    ck_assert_int_eq(chdir("/"), 0);
    (void)file_remove_tree(root, NULL);
}

static const struct {
    const char *name;
    const char *problem; /* NULL: usable */
    bool unrenamable, writable_parent;
} paths[] = {
    { "data", NULL, false, true },
    { "new/deep/data", NULL, false, true },
    { "link", NULL, true, true },
    { "dangling", "is a symbolic link to a directory that does not exist", true, true },
    { "file", "is not a directory", false, true },
    { "file/deep/data", "is not accessible: Not a directory", false, false },
};

START_TEST(an_unusable_directory_is_explained)
{
    auto_text struct text text = text_newf(LIMIT_PATH, "%s/%s", root, paths[_i].name);
    const char *path = text_str(&text);
    struct err err;
    const char *problem = data_dir_check(path, &err) != ERR_OK ? err.text : NULL;
    if (paths[_i].problem == NULL)
        ck_assert_pstr_eq(problem, NULL);
    else
        ck_assert(problem != NULL && text_starts_with(problem, paths[_i].problem));
    ck_assert_int_eq(data_dir_is_unrenamable(path), paths[_i].unrenamable);
    ck_assert_int_eq(path_has_writable_parent(path), paths[_i].writable_parent);
    ck_assert(!path_is_mount_point(path));
}
END_TEST

START_TEST(only_a_denial_is_blamed_on_permissions)
{
    struct err err;
    data_dir_access_error(EIO, "is not accessible", &err);
    ck_assert_ptr_nonnull(strstr(err.text, "Input/output error"));
    ck_assert_ptr_null(strstr(err.text, "permissions"));
    data_dir_access_error(EACCES, "is not accessible", &err);
    ck_assert_ptr_nonnull(strstr(err.text, "permissions"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("data_dir");
    TCase *tests = tcase_create("data_dir");
    tcase_add_checked_fixture(tests, setup, teardown);
    tcase_add_loop_test(tests, an_unusable_directory_is_explained, 0,
                        (int)(sizeof(paths) / sizeof(paths[0])));
    tcase_add_test(tests, only_a_denial_is_blamed_on_permissions);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
