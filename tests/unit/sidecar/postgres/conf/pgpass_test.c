/* The password file at a path that the user has named. */
#include "sidecar/postgres/conf/pgpass.h"

#include <check.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/file.h"
#include "tests/unit/support/suite.h"

#define USERS "# mine\nother:5432:*:me:secret\n"
#define OURS "*:*:*:postgres:one\n"
#define ROTATED "*:*:*:postgres:two\n"

static struct pg_paths paths;
static struct err err;

static void set_up(void)
{
    (void)text_copy(paths.state_dir, sizeof(paths.state_dir), "/tmp/pgvigil-pgpass-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(paths.state_dir));
    path_join(paths.pgpass, paths.state_dir, ".pgpass");
    path_join(paths.own_pgpass, paths.state_dir, ".pgpass.pgvigil");
}

static void tear_down(void)
{
    (void)dir_remove(paths.state_dir, NULL);
}

static struct text content_of(const char *path)
{
    struct text content = text_new(LIMIT_FILE);
    ck_assert_int_eq(file_read(path, &content, &err), ERR_OK);
    return content;
}

static void write_lines(const char *lines)
{
    ck_assert_int_eq(pgpass_write(&paths, lines, &err), ERR_OK);
    ck_assert(!pgpass_differs(&paths, lines) && pgpass_check(&paths, lines));
}

START_TEST(without_a_password_no_file_is_written_or_changed)
{
    struct stat st;
    write_lines("");
    ck_assert(file_is_absent(paths.pgpass));
    ck_assert_int_eq(file_replace(paths.pgpass, USERS, strlen(USERS), 0400, &err), ERR_OK);
    write_lines("");
    auto_text struct text content = content_of(paths.pgpass);
    ck_assert_str_eq(text_str(&content), USERS);
    ck_assert(stat(paths.pgpass, &st) == 0 && (st.st_mode & 0777) == 0400);
}
END_TEST

START_TEST(the_users_lines_and_link_outlast_each_password)
{
    char target[LIMIT_PATH];
    path_join(target, paths.state_dir, "target");
    ck_assert_int_eq(file_replace(target, USERS, strlen(USERS), 0600, &err), ERR_OK);
    ck_assert_int_eq(symlink(target, paths.pgpass), 0);
    write_lines(OURS);
    ck_assert(pgpass_differs(&paths, ROTATED));
    write_lines(ROTATED);
    auto_text struct text both = content_of(target);
    const char *ours = strstr(text_str(&both), ROTATED);
    ck_assert(ours != NULL && text_starts_with(text_str(&both), USERS) &&
              strstr(text_str(&both), OURS) == NULL);
    write_lines("");
    auto_text struct text users = content_of(target);
    ck_assert_str_eq(text_str(&users), USERS);
}
END_TEST

START_TEST(a_line_for_a_host_serves_the_user_but_not_pgvigil)
{
    const char *users = "*:*:*:me:x\nlocalhost:5432:*:postgres:stale";
    const struct config_login login = { .shares_password = true };
    ck_assert_int_eq(file_replace(paths.pgpass, users, strlen(users), 0600, &err), ERR_OK);
    write_lines(OURS);
    auto_text struct text both = content_of(paths.pgpass);
    ck_assert(text_starts_with(text_str(&both), users));
    ck_assert_ptr_nonnull(strstr(text_str(&both), "stale\n#"));
    auto_text struct text own = content_of(pgpass_file_for(&paths, &login));
    ck_assert_str_eq(text_str(&own), OURS);
    ck_assert_int_eq(unlink(paths.own_pgpass), 0);
    ck_assert(pgpass_differs(&paths, OURS) && !pgpass_check(&paths, OURS));
    write_lines(OURS);
    write_lines("");
    ck_assert(file_is_absent(paths.own_pgpass));
}
END_TEST

START_TEST(only_a_regular_file_is_replaced)
{
    ck_assert_int_eq(mkfifo(paths.pgpass, 0600), 0);
    write_lines("");
    ck_assert_int_eq(pgpass_write(&paths, OURS, &err), ERR_INVALID);
}
END_TEST

START_TEST(a_login_without_a_password_keeps_the_users_file)
{
    struct config_login login = { .shares_password = false };
    unsetenv("PGPASSFILE");
    ck_assert_ptr_null(pgpass_file_for(&paths, &login));
    setenv("PGPASSFILE", "/own", 1);
    ck_assert_str_eq(pgpass_file_for(&paths, &login), "/own");
    login.shares_password = true;
    ck_assert_str_eq(pgpass_file_for(&paths, &login), paths.own_pgpass);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("pgpass");
    TCase *tcase = tcase_create("file");
    tcase_add_checked_fixture(tcase, set_up, tear_down);
    tcase_add_test(tcase, without_a_password_no_file_is_written_or_changed);
    tcase_add_test(tcase, the_users_lines_and_link_outlast_each_password);
    tcase_add_test(tcase, a_line_for_a_host_serves_the_user_but_not_pgvigil);
    tcase_add_test(tcase, only_a_regular_file_is_replaced);
    tcase_add_test(tcase, a_login_without_a_password_keeps_the_users_file);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
