/* No state that filling or emptying the data directory can leave is taken for a database. Each test runs on
 * a plain directory and on a fixed one. */
#include "base/file.h"
#include "sidecar/postgres/datadir/populate.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/clean.h"
#include "sidecar/postgres/datadir/bootstrap_trust.h"
#include "sidecar/postgres/datadir/datadir.h"
#include "sidecar/postgres/datadir/marker.h"
#include "sidecar/postgres/storage/spool.h"
#include "sidecar/postgres/storage/tree.h"
#include "tests/unit/support/suite.h"

enum { PLAIN, FIXED, KINDS };

static char root[64];
static struct pg_paths place;

static void put(const char *path, const char *content)
{
    ck_assert_int_eq(file_replace_unsynced(path, content, strlen(content), 0600, NULL), ERR_OK);
}

static void make(const char *path)
{
    ck_assert_int_eq(dir_make_all(path, 0700, NULL), ERR_OK);
}

static void open_place(int kind)
{
    char data[LIMIT_PATH], state[LIMIT_PATH], listen[] = "127.0.0.1:5432";
    struct config config = {
        .state_dir = state, .postgresql = { .data_dir = data, .pgpass = state, .listen = listen }
    };
    (void)text_copy(root, sizeof(root), "/tmp/pgvigil-fill-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(root));
    ck_assert_int_eq(chdir(root), 0);
    path_join(data, root, "data");
    make(path_join(state, root, "it's state"));
    if (kind == FIXED) {
        make("volume/lost+found");
        ck_assert_int_eq(symlink("volume", "data"), 0);
    }
    ck_assert_int_eq(pg_paths_init(&config, &place, NULL), ERR_OK);
    ck_assert(place.fixed == (kind == FIXED));
}

static void teardown(void)
{
    ck_assert_int_eq(chdir("/"), 0);
    (void)file_remove_tree(root, NULL);
}

static void make_cluster(const char *directory)
{
    char path[LIMIT_PATH];
    make(path_join(path, directory, "global"));
    make(path_join(path, directory, "pg_tblspc"));
    put(path_join(path, directory, "global/pg_control"), "x");
    put(path_join(path, directory, "PG_VERSION"), "17\n");
}

static void link_tablespace(const char *directory, const char *link)
{
    char path[LIMIT_PATH], target[LIMIT_PATH];
    ck_assert_int_eq(
        symlink(path_join(target, root, directory), path_join(path, "data/pg_tblspc", link)), 0);
}

static enum data_dir look(void)
{
    struct datadir dir;
    datadir_inspect(&place, &dir);
    return dir.dir;
}

static void expect_clean(enum data_dir dir)
{
    ck_assert_int_eq(look(), dir);
    ck_assert(!file_exists(place.staging) && marker_read(&place) == MARKER_NONE);
    ck_assert(!place.fixed || (path_is_link("data") && file_exists("volume/lost+found")));
}

/* File times advance in ticks of a few milliseconds. */
static void await_tick(void)
{
    struct stat first, later;
    put("tick", "");
    ck_assert_int_eq(stat("tick", &first), 0);
    do {
        ck_assert_int_eq(utimensat(AT_FDCWD, "tick", NULL, 0), 0);
        ck_assert_int_eq(stat("tick", &later), 0);
    } while (later.st_mtim.tv_nsec == first.st_mtim.tv_nsec);
}

START_TEST(a_tool_fills_the_staging_directory)
{
    char path[LIMIT_PATH];
    open_place(_i);
    ck_assert_int_eq(populate_begin(&place, POPULATE_BY_TOOL, NULL), ERR_OK);
    make_cluster(place.staging_data);
    make(path_join(path, place.staging_data, "lost+found"));
    ck_assert_int_eq(look(), DATA_DIR_EMPTY);
    ck_assert_int_eq(populate_finish_clone(&place, NULL), ERR_OK);
    expect_clean(DATA_DIR_VALID);
    ck_assert_int_eq(populate_begin(&place, POPULATE_BY_DELTA, NULL), ERR_REFUSED);
    expect_clean(DATA_DIR_VALID);
}
END_TEST

START_TEST(a_command_that_was_interrupted_left_no_data)
{
    open_place(_i);
    ck_assert_int_eq(populate_begin(&place, POPULATE_BY_COMMAND, NULL), ERR_OK);
    ck_assert(!file_exists("data/lost+found") && populate_result_path(&place) == NULL);
    make_cluster(place.data);
    ck_assert_int_eq(look(), DATA_DIR_EMPTY);
    ck_assert_int_eq(populate_install_bootstrap(&place, NULL), ERR_NOT_FOUND);
    ck_assert_int_eq(populate_begin(&place, POPULATE_BY_DELTA, NULL), ERR_OK);
    ck_assert(file_exists("data/PG_VERSION"));
    ck_assert_int_eq(populate_begin(&place, POPULATE_BY_COMMAND, NULL), ERR_OK);
    ck_assert(!file_exists("data/PG_VERSION"));
    make_cluster(place.data);
    ck_assert_int_eq(populate_finish_clone(&place, NULL), ERR_OK);
    expect_clean(DATA_DIR_VALID);
}
END_TEST

START_TEST(a_bootstrap_waits_to_be_chosen)
{
    bool by_tool = _i >= KINDS;
    open_place(_i % KINDS);
    ck_assert_int_eq(populate_begin(&place, by_tool ? POPULATE_BY_TOOL : POPULATE_BY_COMMAND, NULL),
                     ERR_OK);
    make_cluster(by_tool ? place.staging_data : place.data);
    ck_assert_int_eq(populate_finish_bootstrap(&place, NULL), ERR_OK);
    ck_assert_int_eq(look(), DATA_DIR_STAGED);
    ck_assert_int_eq(populate_install_bootstrap(&place, NULL), ERR_OK);
    ck_assert_int_eq(populate_install_bootstrap(&place, NULL), ERR_OK);
    expect_clean(DATA_DIR_VALID);
}
END_TEST

START_TEST(kept_files_go_when_a_method_needs_an_empty_directory)
{
    bool kept = false;
    open_place(_i);
    make_cluster(place.data);
    make("space/PG_17_1");
    make("space/PG_16_1");
    link_tablespace("space", "1");
    put("data/postmaster.pid", "1\n");
    put("data/postmaster.opts", "");
    ck_assert_int_eq(populate_discard_data(&place, true, &kept, NULL), ERR_OK);
    ck_assert(kept && look() == DATA_DIR_EMPTY);
    ck_assert_int_eq(populate_begin(&place, POPULATE_BY_DELTA, NULL), ERR_OK);
    ck_assert(file_exists("data/global/pg_control") && !file_exists("data/postmaster.pid"));
    ck_assert_int_eq(unlink("data/pg_tblspc/1"), 0);
    ck_assert_int_eq(populate_remove_leftovers(&place, NULL), ERR_OK);
    ck_assert(!file_exists("space/PG_17_1") && file_exists("space/PG_16_1"));
    expect_clean(DATA_DIR_EMPTY);
}
END_TEST

START_TEST(a_failed_command_takes_no_backup_with_it)
{
    struct statx info;
    open_place(_i);
    make("backup/PG_17_1");
    ck_assert_int_eq(populate_begin(&place, POPULATE_BY_COMMAND, NULL), ERR_OK);
    await_tick();
    make_cluster(place.data);
    make("restored/PG_17_1");
    link_tablespace("backup", "1");
    link_tablespace("restored", "2");
    ck_assert_int_eq(statx(AT_FDCWD, "restored", 0, STATX_BTIME, &info), 0);
    ck_assert_int_eq(populate_remove_leftovers(&place, NULL), ERR_OK);
    ck_assert(file_exists("backup/PG_17_1"));
    ck_assert(file_exists("restored/PG_17_1") == ((info.stx_mask & STATX_BTIME) == 0));
}
END_TEST

START_TEST(data_that_somebody_has_started_outweigh_the_marker)
{
    char path[LIMIT_PATH];
    open_place(_i);
    ck_assert_int_eq(populate_begin(&place, POPULATE_BY_COMMAND, NULL), ERR_OK);
    await_tick();
    make_cluster(place.data);
    put("data/postmaster.opts", "");
    ck_assert_int_eq(look(), DATA_DIR_BROKEN);
    ck_assert_int_eq(unlink(marker_path(path, &place)), 0);
    ck_assert_int_eq(look(), DATA_DIR_VALID);
}
END_TEST

START_TEST(only_a_discard_deletes_a_kept_directory_in_the_place_of_a_clone)
{
    bool kept = true;
    open_place(PLAIN);
    ck_assert_int_eq(populate_begin(&place, POPULATE_BY_COMMAND, NULL), ERR_OK);
    make_cluster(place.data);
    put("data/abandoned.signal", "7");
    ck_assert_int_eq(populate_remove_leftovers(&place, NULL), ERR_OK);
    ck_assert_int_eq(populate_begin(&place, POPULATE_BY_DELTA, NULL), ERR_REFUSED);
    ck_assert_int_ne(populate_finish_clone(&place, NULL), ERR_OK);
    ck_assert(look() == DATA_DIR_BROKEN && file_exists("data/global/pg_control"));
    ck_assert_int_eq(populate_discard_data(&place, false, &kept, NULL), ERR_OK);
    ck_assert(file_is_absent("data"));
}
END_TEST

START_TEST(data_that_were_moved_back_outweigh_the_marker)
{
    struct statx info;
    open_place(PLAIN);
    make_cluster("data.old");
    put("data.old/postmaster.opts", "");
    await_tick();
    ck_assert_int_eq(populate_begin(&place, POPULATE_BY_COMMAND, NULL), ERR_OK);
    ck_assert_int_eq(rename("data.old", "data"), 0);
    ck_assert_int_eq(statx(AT_FDCWD, "data", 0, STATX_BTIME, &info), 0);
    ck_assert_int_eq(look(), (info.stx_mask & STATX_BTIME) != 0 ? DATA_DIR_BROKEN : DATA_DIR_EMPTY);
}
END_TEST

START_TEST(discarding_keeps_the_directory_and_recovered_files)
{
    bool kept = true;
    open_place(FIXED);
    make_cluster(place.data);
    put("data/lost+found/#12", "recovered");
    ck_assert_int_eq(populate_discard_data(&place, false, &kept, NULL), ERR_OK);
    ck_assert_int_eq(populate_begin(&place, POPULATE_BY_COMMAND, NULL), ERR_OK);
    ck_assert_int_eq(populate_remove_leftovers(&place, NULL), ERR_OK);
    ck_assert(!kept && file_exists("data/lost+found/#12") && !file_exists("data/global"));
    expect_clean(DATA_DIR_EMPTY);
}
END_TEST

START_TEST(a_half_moved_clone_is_not_started_without_its_marker)
{
    open_place(FIXED);
    ck_assert_int_eq(populate_begin(&place, POPULATE_BY_TOOL, NULL), ERR_OK);
    make_cluster(place.data);
    ck_assert_int_eq(look(), DATA_DIR_BROKEN);
}
END_TEST

START_TEST(a_command_may_still_fill_the_staging_directory)
{
    bool kept = false;
    open_place(PLAIN);
    make_cluster(place.data);
    put("data/old", "");
    ck_assert_int_eq(populate_discard_data(&place, true, &kept, NULL), ERR_OK);
    ck_assert_int_eq(populate_begin(&place, POPULATE_BY_DELTA, NULL), ERR_OK);
    make_cluster("data.new/data");
    ck_assert_int_eq(populate_finish_clone(&place, NULL), ERR_OK);
    ck_assert(!file_exists("data/old"));
    expect_clean(DATA_DIR_VALID);
}
END_TEST

START_TEST(the_spool_of_a_fixed_directory_needs_no_quotes)
{
    auto_text struct text script = text_new(LIMIT_FILE);
    auto_text struct text path = text_new(LIMIT_PATH);
    open_place(FIXED);
    make("it's state/data.unarchived");
    put("it's state/data.unarchived/1", "");
    spool_shell_path(&place, "1", &script, &path);
    text_addf(&script, "cp %s archived", text_str(&path));
    ck_assert_int_eq(system(text_str(&script)), 0); /* NOLINT(cert-env33-c) */
    ck_assert(file_exists("archived"));
}
END_TEST

static void expect_hba(const char *beginning)
{
    auto_text struct text hba = text_new(LIMIT_FILE);
    ck_assert_int_eq(file_read("data/pg_hba.conf", &hba, NULL), ERR_OK);
    ck_assert_msg(text_starts_with(text_str(&hba), beginning), "%s", text_str(&hba));
}

START_TEST(trust_is_added_once_and_leaves_no_trace)
{
    char name[] = "postgres", password[] = "new";
    const struct config_login login = { .username = name, .password = password };
    open_place(FIXED);
    auto_free char *line = bootstrap_trust_line(&place, &login);
    put("data/pg_hba.conf", "# mine\n");
    ck_assert_int_eq(bootstrap_trust_begin(&place, line, NULL), ERR_OK);
    ck_assert_int_eq(bootstrap_trust_apply(&place, NULL), ERR_OK);
    ck_assert_int_eq(bootstrap_trust_apply(&place, NULL), ERR_OK);
    expect_hba("host all \"postgres\" samehost trust");
    ck_assert_int_eq(bootstrap_trust_end(&place, NULL), ERR_OK);
    ck_assert_int_eq(bootstrap_trust_apply(&place, NULL), ERR_OK);
    expect_hba("# mine\n");
}
END_TEST

/* A link to itself fails for root too. A clone that has not been started has no postmaster.opts. */
START_TEST(an_unreadable_state_directory_does_not_empty_the_data)
{
    open_place(_i);
    make_cluster(place.data);
    ck_assert_int_eq(rmdir("it's state"), 0);
    ck_assert_int_eq(symlink("it's state", "it's state"), 0);
    ck_assert_int_eq(look(), DATA_DIR_BROKEN);
    ck_assert_int_eq(populate_begin(&place, POPULATE_BY_TOOL, NULL), ERR_REFUSED);
    (void)populate_remove_leftovers(&place, NULL);
    ck_assert(file_exists("data/global/pg_control"));
}
END_TEST

START_TEST(an_unreadable_pid_file_does_not_show_an_unused_directory)
{
    open_place(PLAIN);
    make_cluster(place.data);
    ck_assert_int_eq(datadir_check_unused(&place, NULL), ERR_OK);
    ck_assert_int_eq(symlink("postmaster.pid", "data/postmaster.pid"), 0);
    ck_assert_int_ne(datadir_check_unused(&place, NULL), ERR_OK);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("fill");
    TCase *tests = tcase_create("a directory of its own");
    tcase_set_timeout(tests, 60); /* syncfs waits for other programs' writes too */
    tcase_add_checked_fixture(tests, NULL, teardown);
    tcase_add_loop_test(tests, a_tool_fills_the_staging_directory, 0, KINDS);
    tcase_add_loop_test(tests, a_command_that_was_interrupted_left_no_data, 0, KINDS);
    tcase_add_loop_test(tests, a_bootstrap_waits_to_be_chosen, 0, 2 * KINDS);
    tcase_add_loop_test(tests, kept_files_go_when_a_method_needs_an_empty_directory, 0, KINDS);
    tcase_add_loop_test(tests, a_failed_command_takes_no_backup_with_it, 0, KINDS);
    tcase_add_loop_test(tests, data_that_somebody_has_started_outweigh_the_marker, 0, KINDS);
    tcase_add_test(tests, only_a_discard_deletes_a_kept_directory_in_the_place_of_a_clone);
    tcase_add_test(tests, data_that_were_moved_back_outweigh_the_marker);
    tcase_add_test(tests, discarding_keeps_the_directory_and_recovered_files);
    tcase_add_test(tests, a_half_moved_clone_is_not_started_without_its_marker);
    tcase_add_test(tests, a_command_may_still_fill_the_staging_directory);
    tcase_add_test(tests, the_spool_of_a_fixed_directory_needs_no_quotes);
    tcase_add_test(tests, trust_is_added_once_and_leaves_no_trace);
    tcase_add_loop_test(tests, an_unreadable_state_directory_does_not_empty_the_data, 0, KINDS);
    tcase_add_test(tests, an_unreadable_pid_file_does_not_show_an_unused_directory);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
