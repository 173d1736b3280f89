/* What a file from the archive shows. */
#include "sidecar/postgres/storage/archive_fetch.h"

#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "tests/unit/support/suite.h"

/* An underscore stands for a zero byte, and NULL for a missing file. */
static const struct {
    const char *name, *delivered, *local;
    struct fetch expected;
} rows[] = {
    { "F", NULL, "ab", { FETCH_NOTHING } },
    { "F", "", "ab", { FETCH_NEW } },
    { "F", "ab_", "ab_", { FETCH_SAME, .data_end = 2 } },
    { "F", "ab", NULL, { FETCH_NEW, .data_end = 2 } },
    { "F", "a__", "abc", { FETCH_NEW, .data_end = 1 } },
    { "F", "abc", "a__", { FETCH_NEW, .data_end = 3, .contradicts = true } },
    { "F", "abc", "a", { FETCH_NEW, .data_end = 3, .contradicts = true } },
    { "2.history", "# Reserved\n", NULL, { FETCH_SKIPPED, .history = { 2 }, .data_end = 11 } },
    { "2.history",
      "1\t0/10\tx\n",
      NULL,
      { FETCH_NEW, .history = { 2, 1, { { 1, 16 } } }, .data_end = 9 } },
};

static const char *put_file(const char *name, const char *content)
{
    char bytes[LIMIT_NAME] = "";
    if (content == NULL)
        return name;
    for (size_t i = 0; content[i] != '\0'; i++)
        if (content[i] != '_')
            bytes[i] = content[i];
    ck_assert_int_eq(file_replace_unsynced(name, bytes, strlen(content), 0600, NULL), ERR_OK);
    return name;
}

START_TEST(only_data_that_this_member_lacks_contradicts_it)
{
    char directory[] = "/tmp/fetch-test-XXXXXX";
    const struct fetch *expected = &rows[_i].expected;
    ck_assert(mkdtemp(directory) != NULL && chdir(directory) == 0);
    const struct fetch fetch = archive_examine(put_file("delivered", rows[_i].delivered),
                                               put_file(rows[_i].name, rows[_i].local));
    ck_assert_int_eq(fetch.outcome, expected->outcome);
    ck_assert_uint_eq(fetch.data_end, expected->data_end);
    ck_assert(fetch.contradicts == expected->contradicts);
    ck_assert(timeline_equal(&fetch.history, &expected->history));
    ck_assert_int_eq(archive_examine(".", "F").outcome, FETCH_BROKEN);
    ck_assert_int_eq(dir_remove(directory, NULL), ERR_OK);
}
END_TEST

START_TEST(the_shutdown_checkpoint_is_no_later_wal)
{
    ck_assert(!fetch_passes_checkpoint(&(struct fetch){ .data_end = 160 }, 40));
    ck_assert(fetch_passes_checkpoint(&(struct fetch){ .data_end = 161 }, 40));
    ck_assert(!fetch_passes_checkpoint(&(struct fetch){ .data_end = 8184 + 144 }, 8184));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("storage/archive_fetch");
    TCase *tests = tcase_create("files");
    tcase_add_loop_test(tests, only_data_that_this_member_lacks_contradicts_it, 0,
                        (int)(sizeof(rows) / sizeof(rows[0])));
    tcase_add_test(tests, the_shutdown_checkpoint_is_no_later_wal);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
