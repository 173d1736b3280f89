#include "postgres/twophase.h"

#include <stdlib.h>
#include <string.h>

#include "base/file.h"
#include "base/limits.h"
#include "tests/unit/support/suite.h"

#define CHECKPOINT(at, xid)                                                                        \
    &(struct wal_record)                                                                           \
    {                                                                                              \
        WAL_CHECKPOINT, .redo = (at), .next_xid = (xid)                                            \
    }

static char data[] = "/tmp/twophase-XXXXXX", path[LIMIT_PATH];

static void put(const char *name, const char *content)
{
    ck_assert_int_eq(
        file_replace(path_join(path, data, name), content, strlen(content), 0600, NULL), ERR_OK);
}

static bool has(const char *name)
{
    return file_exists(path_join(path, data, name));
}

START_TEST(only_files_from_the_checkpoints_next_xid_on_are_removed)
{
    struct twophase_start start;
    ck_assert(mkdtemp(data) != NULL &&
              dir_make(path_join(path, data, "pg_twophase"), 0700, NULL) == ERR_OK);
    put("backup_label",
        "START WAL LOCATION: 1/2000028 (file 0000000A0000000100000002)\nCHECKPOINT LOCATION: 1/2000080\n");
    put("pg_twophase/00000200", "PostgreSQL 16");
    ck_assert(!twophase_find_start(data, &start));
    put("pg_twophase/00000000FFFFFFF0", "the previous epoch");
    put("pg_twophase/00000001000000FF", "just before");
    put("pg_twophase/0000000100000100", "future");
    ck_assert(twophase_find_start(data, &start));
    ck_assert(start.timeline == 10 && start.checkpoint == 0x102000080);

    twophase_read_record(&start, CHECKPOINT(0x101000028, 0x100000005));
    ck_assert_int_eq(twophase_remove_future_files(data, &start, NULL), ERR_NOT_FOUND);
    ck_assert(has("pg_twophase/0000000100000100"));

    twophase_read_record(&start, CHECKPOINT(0x102000028, 0x100000100));
    ck_assert_int_eq(twophase_remove_future_files(data, &start, NULL), ERR_OK);
    ck_assert(!has("pg_twophase/0000000100000100") && has("pg_twophase/00000001000000FF") &&
              has("pg_twophase/00000000FFFFFFF0") && has("pg_twophase/00000200"));
    ck_assert_int_eq(dir_remove(data, NULL), ERR_OK);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("twophase");
    TCase *tests = tcase_create("twophase");
    tcase_add_test(tests, only_files_from_the_checkpoints_next_xid_on_are_removed);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
