/* W3: which files of a crashed primary need a rewind, and which a question to its successor. */
#include "sidecar/postgres/storage/leftovers.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/file.h"
#include "tests/unit/support/suite.h"

static char data[LIMIT_PATH], path[LIMIT_PATH];
static struct leftovers found;

static void setup(void)
{
    static const char *const directories[] = { "global", "base", "base/5", "pg_tblspc", "pg_xact" };
    text_copy(data, sizeof(data), "/tmp/leftovers_test.XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(data));
    for (size_t i = 0; i < sizeof(directories) / sizeof(directories[0]); i++)
        ck_assert_int_eq(dir_make(path_join(path, data, directories[i]), 0700, NULL), ERR_OK);
    found = (struct leftovers){ .sql = text_new(LEFTOVERS_SQL_MAX) };
}

static void teardown(void)
{
    text_done(&found.sql);
    (void)dir_remove(data, NULL);
}

static void put(const char *name, const char *content, size_t len)
{
    ck_assert_int_eq(file_replace_unsynced(path_join(path, data, name), content, len, 0600, NULL),
                     ERR_OK);
}

static enum err_code find(uint32_t next_oid)
{
    const struct controldata control = { .next_oid = next_oid, .next_xid = (1ULL << 32) + 5 };
    return leftovers_find(data, &control, next_oid, &found, NULL);
}

START_TEST(a_file_is_judged_by_its_number_and_fork)
{
    static const struct {
        const char *name;
        size_t size;
        uint32_t next_oid;
        bool unreserved, compared;
    } files[] = {
        { "base/5/40000", 1, 40000, true, false },
        { "base/5/40000", 0, 40000, false, false },
        { "base/5/40000_init", 0, 40000, true, false },
        { "base/5/t3_40000", 1, 40000, false, false },
        { "global/39999", 1, 40000, false, true },
        { "base/5/20000", 1, 40000, false, false },
        { "base/5/3000000000", 1, 40000, false, false },
        { "base/5/16384", 1, UINT32_MAX - 9, true, false },
    };
    put(files[_i].name, "x", files[_i].size);
    ck_assert_int_eq(find(files[_i].next_oid), ERR_OK);
    ck_assert_str_eq(found.unreserved, files[_i].unreserved ? files[_i].name : "");
    ck_assert((strstr(text_str(&found.sql), strrchr(files[_i].name, '/') + 1) != NULL) ==
              files[_i].compared);
}
END_TEST

START_TEST(numbers_that_the_wal_has_reserved_are_compared)
{
    ck_assert_uint_eq(leftovers_advance_oid_limit(40000, 56384), 56384);
    ck_assert_uint_eq(leftovers_advance_oid_limit(40000, 30000), 40000);
    put("base/5/39999", "x", 1);
    put("base/5/56383", "x", 1);
    ck_assert_int_eq(
        leftovers_find(data, &(struct controldata){ .next_oid = 40000 }, 56384, &found, NULL),
        ERR_OK);
    ck_assert_str_eq(found.unreserved, "");
    ck_assert(strstr(text_str(&found.sql), "39999") != NULL &&
              strstr(text_str(&found.sql), "56383") != NULL);
}
END_TEST

START_TEST(aborts_after_the_checkpoint_are_compared)
{
    put("pg_xact/0000", "\x00\x26\x80", 3); /* 4, 6 and 11 aborted, and 5 committed */
    ck_assert_int_eq(find(40000), ERR_OK);
    ck_assert_ptr_nonnull(strstr(text_str(&found.sql), "{4294967302,4294967307}"));
}
END_TEST

/* Databases that were copied from one template have the same file numbers. */
START_TEST(many_files_are_compared_in_several_queries)
{
    enum { DATABASES = 30, FILES = 500 };
    char name[LIMIT_NAME];
    for (int database = 0; database < DATABASES; database++) {
        (void)snprintf(name, sizeof(name), "base/%d", 20000 + database);
        ck_assert_int_eq(dir_make(path_join(path, data, name), 0700, NULL), ERR_OK);
        for (int file = 0; file < FILES; file++) {
            (void)snprintf(name, sizeof(name), "base/%d/%d", 20000 + database, 39000 + file);
            put(name, "x", 1);
        }
    }
    ck_assert_int_eq(find(40000), ERR_OK);
    int queries = 0, files = 0;
    for (char *rest = found.sql.data, *query; (query = strsep(&rest, "\n")) != NULL; queries++) {
        ck_assert_uint_le(strlen(query), LEFTOVERS_QUERY_MAX);
        for (const char *at = query; (at = strstr(at, " 39")) != NULL; at++)
            files++;
    }
    ck_assert_int_gt(queries, 1);
    ck_assert_int_eq(files, (intmax_t)DATABASES * FILES);
}
END_TEST

START_TEST(a_directory_that_cannot_be_read_is_not_empty)
{
    put("pg_tblspc/20000", "", 0);
    ck_assert_int_ne(find(40000), ERR_OK);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("postgres/leftovers");
    TCase *tests = tcase_create("rules");
    tcase_add_checked_fixture(tests, setup, teardown);
    tcase_add_loop_test(tests, a_file_is_judged_by_its_number_and_fork, 0, 8);
    tcase_add_test(tests, numbers_that_the_wal_has_reserved_are_compared);
    tcase_add_test(tests, aborts_after_the_checkpoint_are_compared);
    tcase_set_timeout(tests, 60);
    tcase_add_test(tests, many_files_are_compared_in_several_queries);
    tcase_add_test(tests, a_directory_that_cannot_be_read_is_not_empty);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
