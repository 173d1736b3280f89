/* Every move of an upgrade ends in the same state, at whichever rename it was interrupted. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/file.h"
#include "sidecar/postgres/storage/aside.h"
#include "sidecar/postgres/upgrade/files.h"
#include "tests/unit/support/suite.h"

enum { RENAMES_MAX = 16 };

static char top[LIMIT_NAME];
static struct pg_paths paths;
static int renames_left = -1;

/* Replaces the C library's. */
int rename(const char *old, const char *new)
{
    errno = EIO;
    return renames_left-- == 0 ? -1 : renameat(AT_FDCWD, old, AT_FDCWD, new);
}

static void make_cluster(const char *data, const char *wal, const char *id)
{
    char path[LIMIT_PATH], target[LIMIT_PATH];
    ck_assert(dir_make_all(path_join(path, data, "global"), 0700, NULL) == ERR_OK);
    ck_assert(dir_make(path_join(path, data, "pg_tblspc"), 0700, NULL) == ERR_OK);
    ck_assert(file_replace(path_join(path, data, "global/pg_control"), id, strlen(id), 0600,
                           NULL) == ERR_OK);
    ck_assert(dir_make_all(path_join(path, wal, id), 0700, NULL) == ERR_OK);
    ck_assert(symlink(path_join(target, top, wal), path_join(path, data, "pg_wal")) == 0);
}

static void set_up(void)
{
    text_copy(top, sizeof(top), "/tmp/pgvigil-upgrade-XXXXXX");
    ck_assert(mkdtemp(top) != NULL && chdir(top) == 0);
    path_join(paths.data, top, "data");
    path_join(paths.conf_dir, top, "data");
    path_join(paths.staging, top, "data.new");
    path_join(paths.staging_data, top, "data.new/data");
    path_join(paths.state_dir, top, "state");
    path_join(paths.rewinding, top, "rewinding");
    make_cluster("data", "wal", "old data");
}

static void tear_down(void)
{
    ck_assert(chdir("/") == 0 && dir_remove(top, NULL) == ERR_OK);
}

static void interrupted(upgrade_files_fn *move, int at)
{
    renames_left = at;
    enum err_code code = move(&paths, NULL);
    ck_assert(code == ERR_OK || at < RENAMES_MAX - 1);
    renames_left = -1;
    struct err err = { .code = ERR_OK };
    ck_assert_msg(code == ERR_OK || move(&paths, &err) == ERR_OK, "%s", err.text);
}

static void ends_with(const char *id)
{
    char path[LIMIT_PATH];
    auto_text struct text control = text_new(LIMIT_NAME);
    (void)upgrade_files_remove(&paths, STAGE_SPENT, NULL);
    ck_assert(file_is_absent("data.upgrade") && file_is_absent("wal.upgrade"));
    ck_assert(file_read("data/global/pg_control", &control, NULL) == ERR_OK);
    ck_assert_str_eq(text_str(&control), id);
    ck_assert(file_exists(path_join(path, "data/pg_wal", id)) &&
              file_exists(path_join(path, "wal", id)));
}

static void run_pg_upgrade(void)
{
    ck_assert(upgrade_files_prepare(&paths, NULL) == ERR_OK);
    make_cluster("data.upgrade/new", "wal.upgrade/new", "new data");
    ck_assert(upgrade_files_begin(&paths, NULL) == ERR_OK);
    ck_assert(rename("data/global/pg_control", "data/global/pg_control.old") == 0);
    ck_assert(upgrade_files_remove(&paths, STAGE_PREPARED, NULL) != ERR_OK);
}

START_TEST(install)
{
    run_pg_upgrade();
    interrupted(upgrade_files_install, _i);
    ends_with("new data");
}
END_TEST

START_TEST(undo)
{
    run_pg_upgrade();
    interrupted(upgrade_files_undo, _i);
    ends_with("old data");
}
END_TEST

static void restore_and_begin_undo(int at)
{
    ck_assert(upgrade_files_prepare_restore(&paths, 7, NULL, NULL) == ERR_OK);
    make_cluster("data.upgrade/new", "wal.upgrade/new", "new data");
    ck_assert(upgrade_files_begin(&paths, NULL) == ERR_OK);
    interrupted(upgrade_files_install, at);
    ck_assert(upgrade_files_prepare_restore(&paths, 8, NULL, NULL) == ERR_OK);
    ck_assert(upgrade_files_prepare_undo(&paths, 6, NULL) == ERR_REFUSED);
    ck_assert(upgrade_files_prepare_undo(&paths, 7, NULL) == ERR_OK);
    ck_assert(upgrade_files_begin(&paths, NULL) == ERR_OK);
    struct upgrade_files files = upgrade_files_read(&paths);
    ck_assert(memcmp(&files.system_id, "old data", 8) == 0);
}

START_TEST(an_undone_restore_keeps_both_directories)
{
    restore_and_begin_undo(_i);
    interrupted(upgrade_files_install, _i);
    ck_assert(file_exists("data.abandoned/8/pg_wal/new data"));
    ck_assert(upgrade_files_remove_abandoned(&paths, 8, NULL) == ERR_OK);
    ends_with("old data");
    ck_assert_int_eq(upgrade_files_read(&paths).abandoned_by, 0);
}
END_TEST

START_TEST(a_failed_undo_keeps_the_original_which_is_recognized_anywhere)
{
    restore_and_begin_undo(_i);
    interrupted(upgrade_files_undo, _i);
    ends_with("new data");
    ck_assert(rename("data", "try") == 0 && rename("data.abandoned/7", "data") == 0);
    ck_assert(file_exists("data/pg_wal/old data"));
    ck_assert_int_eq(upgrade_files_read(&paths).abandoned_by, 7);
}
END_TEST

START_TEST(a_directory_that_was_kept_without_a_mark_gets_one)
{
    make_cluster("data.abandoned/7", "wal.abandoned/7", "original");
    ck_assert(dir_make("data.abandoned/8 notes", 0700, NULL) == ERR_OK);
    ck_assert(upgrade_files_mark_abandoned(&paths, NULL) == ERR_OK);
    ck_assert_int_eq(upgrade_files_read(&paths).abandoned_by, 0);
    ck_assert(rename("data", "try") == 0 && rename("data.abandoned/7", "data") == 0);
    ck_assert_int_eq(upgrade_files_read(&paths).abandoned_by, 7);
}
END_TEST

START_TEST(keep_and_return)
{
    interrupted(upgrade_files_keep, _i);
    struct upgrade_files files = upgrade_files_read(&paths);
    ck_assert(files.stage == STAGE_KEPT && memcmp(&files.system_id, "old data", 8) == 0);
    ck_assert(file_is_absent("data") && file_is_absent("wal"));
    ck_assert(dir_make_all("wal/of a clone", 0700, NULL) == ERR_OK);
    interrupted(upgrade_files_return, _i);
    ends_with("old data");
    ck_assert(file_is_absent("wal/of a clone"));
}
END_TEST

START_TEST(a_finished_clone_is_set_aside)
{
    ck_assert(upgrade_files_keep(&paths, NULL) == ERR_OK);
    make_cluster("data", "wal", "new data");
    interrupted(upgrade_files_return, _i);
    ends_with("old data");
    ck_assert(count_old_data_dirs(&paths) == 1 && file_is_absent("rewinding"));
}
END_TEST

START_TEST(a_directory_of_the_user_is_left_alone)
{
    const char *theirs = _i == 0 ? "data.upgrade/old" : "wal.upgrade/old";
    ck_assert(dir_make_all(theirs, 0700, NULL) == ERR_OK);
    ck_assert_int_eq(upgrade_files_prepare(&paths, NULL), ERR_REFUSED);
    (void)upgrade_files_remove(&paths, STAGE_PREPARED, NULL);
    ck_assert(file_exists(theirs));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("postgres/upgrade/files");
    TCase *tests = tcase_create("upgrade");
    tcase_add_checked_fixture(tests, set_up, tear_down);
    tcase_set_timeout(tests, 60);
    tcase_add_loop_test(tests, install, 0, RENAMES_MAX);
    tcase_add_loop_test(tests, undo, 0, RENAMES_MAX);
    tcase_add_test(tests, a_directory_that_was_kept_without_a_mark_gets_one);
    tcase_add_loop_test(tests, keep_and_return, 0, RENAMES_MAX);
    tcase_add_loop_test(tests, a_directory_of_the_user_is_left_alone, 0, 2);
    tcase_add_loop_test(tests, a_finished_clone_is_set_aside, 0, RENAMES_MAX);
    tcase_add_loop_test(tests, an_undone_restore_keeps_both_directories, 0, RENAMES_MAX);
    tcase_add_loop_test(tests, a_failed_undo_keeps_the_original_which_is_recognized_anywhere, 0, 2);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
