/* Which files of pg_wal are saved for later archiving. */
#include "base/file.h"
#include "sidecar/postgres/storage/spool.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/text.h"
#include "tests/unit/support/suite.h"

static const char history[] = "00000002.history";
static struct pg_paths place;
static char wal[LIMIT_PATH];

static void setup(void)
{
    char path[LIMIT_PATH];
    (void)text_copy(place.parent, sizeof(place.parent), "/tmp/pgvigil-spool-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(place.parent));
    ck_assert_int_eq(dir_make(path_join(place.data, place.parent, "data"), 0700, NULL), ERR_OK);
    ck_assert_int_eq(dir_make(path_join(wal, place.data, "pg_wal"), 0700, NULL), ERR_OK);
    ck_assert_int_eq(dir_make(path_join(path, wal, "archive_status"), 0700, NULL), ERR_OK);
    ck_assert_int_eq(file_replace(path_join(path, wal, history), "1", 1, 0600, NULL), ERR_OK);
    ck_assert_int_eq(wal_mark_ready(wal, history, NULL), ERR_OK);
}

static void teardown(void)
{
    (void)file_remove_tree(place.parent, NULL);
}

static struct spool_scan scan(void)
{
    struct spool_scan result;
    spool_scan(&place, &(struct spool_query){ .tli = 0 }, &result);
    return result;
}

START_TEST(ready_file_is_saved)
{
    struct spool_scan before = scan();
    ck_assert_int_eq(spool_save(&place, wal, before.oldest_ready, "", true, NULL), ERR_OK);
    struct spool_scan after = scan();
    ck_assert_uint_eq(after.ready, 0);
    ck_assert_str_eq(after.next_spooled, history);
}
END_TEST

/* As at the end of pg_rewind, which has copied a file that the source will archive. */
START_TEST(file_marked_done_since_the_scan_is_not_saved)
{
    struct spool_scan before = scan();
    ck_assert_str_eq(before.oldest_ready, history);
    ck_assert_int_eq(wal_mark_done(wal, NULL, NULL), ERR_OK);
    ck_assert_int_eq(spool_save(&place, wal, before.oldest_ready, "", true, NULL), ERR_OK);
    ck_assert_uint_eq(scan().spooled, 0);
}
END_TEST

START_TEST(a_file_that_cannot_be_saved_stays_ready)
{
    char path[LIMIT_PATH];
    path_join(path, place.parent, "data.unarchived");
    ck_assert_int_eq(file_replace(path, "", 0, 0600, NULL), ERR_OK);
    ck_assert_int_ne(spool_save(&place, wal, NULL, "", true, NULL), ERR_OK);
    ck_assert(wal_is_ready(wal, history));
}
END_TEST

START_TEST(received_segments_are_marked_done_unless_ready)
{
    static const char *const names[] = { "000000010000000000000001", "000000010000000000000002",
                                         "000000010000000000000003" };
    char path[LIMIT_PATH], newest[WAL_NAME_MAX];
    for (size_t i = 0; i < 3; i++)
        ck_assert_int_eq(file_replace_unsynced(path_join(path, wal, names[i]), "x", 1, 0600, NULL),
                         ERR_OK);
    ck_assert_int_eq(wal_mark_ready(wal, names[0], NULL), ERR_OK);
    wal_mark_received_done(wal, 16 << 20, 3);
    wal_newest_complete_segment(&place, newest);
    ck_assert_str_eq(newest, names[1]);
    ck_assert(wal_is_ready(wal, names[0]));
    ck_assert_int_eq(spool_save(&place, wal, NULL, "", true, NULL), ERR_OK);
    ck_assert_uint_eq(scan().spooled, 2);
    ck_assert_int_eq(spool_remove(&place, names[0], NULL), ERR_OK);
    ck_assert_uint_eq(scan().spooled, 1);
}
END_TEST

START_TEST(the_spool_name_needs_no_shell_quoting)
{
    static const struct pg_paths odd = { .data = "/srv/my data;$1" };
    char name[LIMIT_PATH];
    ck_assert_str_eq(spool_name(&odd, name), "my+20data+3b+241.unarchived");
}
END_TEST

/* A link to itself cannot be opened, even by root. */
START_TEST(an_unreadable_status_directory_is_not_an_empty_one)
{
    char path[LIMIT_PATH];
    ck_assert_int_eq(dir_remove(path_join(path, wal, "archive_status"), NULL), ERR_OK);
    ck_assert_int_eq(spool_save(&place, wal, NULL, "", true, NULL), ERR_OK);
    ck_assert_int_eq(symlink("archive_status", path), 0);
    ck_assert_int_ne(spool_save(&place, wal, NULL, "", true, NULL), ERR_OK);
}
END_TEST

START_TEST(an_unreadable_spool_reports_no_progress)
{
    char path[LIMIT_PATH];
    ck_assert(scan().readable);
    ck_assert_int_eq(symlink("data.unarchived", path_join(path, place.parent, "data.unarchived")),
                     0);
    ck_assert(!scan().readable);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("postgres/spool");
    TCase *tests = tcase_create("spool");
    tcase_add_checked_fixture(tests, setup, teardown);
    tcase_add_test(tests, ready_file_is_saved);
    tcase_add_test(tests, file_marked_done_since_the_scan_is_not_saved);
    tcase_add_test(tests, a_file_that_cannot_be_saved_stays_ready);
    tcase_add_test(tests, received_segments_are_marked_done_unless_ready);
    tcase_add_test(tests, the_spool_name_needs_no_shell_quoting);
    tcase_add_test(tests, an_unreadable_status_directory_is_not_an_empty_one);
    tcase_add_test(tests, an_unreadable_spool_reports_no_progress);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
