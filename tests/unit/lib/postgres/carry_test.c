#include "postgres/carry.h"

#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/limits.h"
#include "tests/unit/support/suite.h"

/* NULL: there is no such file. */
static const struct {
    const char *path, *today, *recovered;
    bool carried;
} files[] = {
    { "postgresql.conf", "shared_preload_libraries = 'pg_tde'\n Include 'site' # for pg_tde\n", "",
      true },
    { "site", "include_dir 'conf.d/'", "then", true },
    { "conf.d/tls.conf", "ssl_key_file = 'tls/my key'", NULL, true },
    { "conf.d/dropped.conf", NULL, "then", true },
    { "tls/my key", "now", NULL, true },
    { "issued/2", "the target of server.crt", "then", true },
    { "pg_hba.conf", "host all @admins all trust", "then", true },
    { "admins", "now", "then", true },
    { "notes", "now", NULL, true },
    { "autoprewarm.blocks", "now", "then", false },
    { "pg_tde/1664_keys", "now", "then", false },
    { "pg_tde/provider.conf", "now", "then", false },
    { "standby.conf", "primary_conninfo = 'connect_timeout=''5'''", NULL, true },
    { "more.conf", "include 'custom/main.conf'", NULL, true },
    { "custom/main.conf", "include 'tuning'", "then", true },
    { "custom/tuning", "now", "then", true },
    { "store/5/16384", "now", "then", false },
    { "orioledb_data/2.xid", "now", NULL, false },
};

static void put(const char *directory, const char *name, const char *content)
{
    char path[LIMIT_PATH];
    if (content == NULL)
        return;
    (void)path_join(path, directory, name);
    ck_assert_int_eq(dir_make_all(dirname(path), 0700, NULL), ERR_OK);
    ck_assert_int_eq(file_replace_unsynced(path_join(path, directory, name), content,
                                           strlen(content), 0600, NULL),
                     ERR_OK);
}

START_TEST(a_restore_keeps_the_recovered_files_of_extensions)
{
    char old[] = "/tmp/carry.XXXXXX", new[] = "/tmp/carry.XXXXXX", path[LIMIT_PATH];
    ck_assert(mkdtemp(old) != NULL && mkdtemp(new) != NULL);
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
        put(old, files[i].path, files[i].today);
        put(new, files[i].path, files[i].recovered);
    }
    ck_assert_int_eq(symlink("issued/2", path_join(path, old, "server.crt")), 0);
    ck_assert_int_eq(carry_configuration(old, new, NULL), ERR_OK);
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
        auto_text struct text content = text_new(LIMIT_FILE);
        bool exists = file_read(path_join(path, new, files[i].path), &content, NULL) == ERR_OK;
        ck_assert_msg(text_equal(exists ? text_str(&content) : NULL,
                                 files[i].carried ? files[i].today : files[i].recovered),
                      "%s", files[i].path);
    }
    ck_assert(file_is_absent(path_join(path, new, "orioledb_data")));
    ck_assert(dir_remove(old, NULL) == ERR_OK && dir_remove(new, NULL) == ERR_OK);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("carry");
    TCase *tests = tcase_create("carry");
    tcase_add_test(tests, a_restore_keeps_the_recovered_files_of_extensions);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
