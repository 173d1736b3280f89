#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/limits.h"
#include "program/subprocess.h"
#include "tests/unit/support/suite.h"
#include "upgrade/import_copy.h"

static void write_program(const char *bin, const char *name, const char *commands)
{
    char path[LIMIT_PATH];
    auto_text struct text script = text_newf(LIMIT_FILE, "#!/bin/sh\n%s\n", commands);
    ck_assert_int_eq(
        file_replace(path_join(path, bin, name), text_str(&script), script.len, 0700, NULL),
        ERR_OK);
}

START_TEST(only_a_failed_refresh_is_quoted)
{
    char bin[] = "/tmp/pgvigil-import-XXXXXX";
    ck_assert_ptr_nonnull(mkdtemp(bin));
    const char *statement = _i == 0 ? "REFRESH MATERIALIZED VIEW public.v;" : "CREATE POLICY p;";
    auto_text struct text restore =
        text_newf(LIMIT_FILE, "echo 'ERROR:  no server\nSTATEMENT:  %s' >&2; exit 1", statement);
    write_program(bin, "pg_dump", "true");
    write_program(bin, "pg_restore", "true");
    write_program(bin, "psql", text_str(&restore));
    const struct upgrade_options options = { .new_bin = bin, .new_data = bin, .user = "postgres" };
    const struct import import = { .options = &options, .private_dir = bin, .major = 17 };
    struct err err;
    subprocess_catch_signals();
    ck_assert_int_eq(import_copy_data(&import, "shop", "app", "ISO", &err), ERR_REFUSED);
    (void)dir_remove(bin, NULL);
    ck_assert_ptr_nonnull(strstr(err.text, "no server"));
    ck_assert_int_eq(strstr(err.text, statement) != NULL, _i == 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("import_copy");
    TCase *tcase = tcase_create("import_copy");
    tcase_set_timeout(tcase, 60);
    tcase_add_loop_test(tcase, only_a_failed_refresh_is_quoted, 0, 2);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
