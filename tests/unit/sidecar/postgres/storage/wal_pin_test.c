/* Pinning and trimming the WAL of a stopped server. */
#include "base/file.h"
#include "sidecar/postgres/storage/wal_pin.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/text.h"
#include "sidecar/postgres/storage/archive_fetch.h"
#include "sidecar/postgres/storage/rewound_wal.h"
#include "sidecar/postgres/storage/wal_files.h"
#include "tests/unit/support/suite.h"

static const uint64_t size = 1 << 20;
static struct pg_paths place;
static char wal[LIMIT_PATH];

static const char *segment_path(uint32_t tli, uint64_t number, char ret_path[LIMIT_PATH])
{
    char name[WAL_NAME_MAX];
    return path_join(ret_path, wal, wal_file_name((struct wal_file){ tli, number }, size, name));
}

static void put_segment(uint32_t tli, uint64_t number)
{
    static char bytes[1 << 20];
    char path[LIMIT_PATH];
    const lsn_t position = number * size;
    memset(bytes, 'w', sizeof(bytes));
    memcpy(bytes + 8, &position, sizeof(position));
    ck_assert_int_eq(
        file_replace_unsynced(segment_path(tli, number, path), bytes, size, 0600, NULL), ERR_OK);
}

static bool has(uint32_t tli, uint64_t number)
{
    char path[LIMIT_PATH];
    return file_exists(segment_path(tli, number, path));
}

static void setup(void)
{
    text_copy(place.data, sizeof(place.data), "/tmp/wal_pin_test.XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(place.data));
    ck_assert_int_eq(dir_make(path_join(wal, place.data, "pg_wal"), 0700, NULL), ERR_OK);
    for (uint64_t number = 1; number <= 6; number++)
        put_segment(1, number);
}

static void teardown(void)
{
    ck_assert_int_eq(dir_remove(place.data, NULL), ERR_OK);
}

/* A segment past the fork would be replayed in place of one that the new timeline has yet to send. */
START_TEST(restores_only_whole_segments_from_the_start_to_the_fork)
{
    char path[LIMIT_PATH];
    wal_pin(&place);
    ck_assert_int_eq(truncate(segment_path(1, 3, path), 0), 0); /* as pg_rewind does */
    for (uint64_t number = 1; number <= 6; number++)
        ck_assert_int_eq(unlink(segment_path(1, number, path)), 0);
    ck_assert_int_eq(wal_pin_restore(&place, size, 2 * size + 40, 5 * size + 40, NULL), ERR_OK);
    ck_assert(!has(1, 1) && has(1, 2) && !has(1, 3) && has(1, 4) && !has(1, 5) && !has(1, 6));
    ck_assert(!file_exists(path_join(path, wal, "pgsql_tmp.pgvigil_pins.DS_Store")));
}
END_TEST

START_TEST(a_recycled_segment_gets_its_name_back)
{
    char from[LIMIT_PATH], to[LIMIT_PATH];
    wal_pin(&place);
    /* The pins of release 0.3.0 are found too. */
    ck_assert_int_eq(rename(path_join(from, wal, "pgsql_tmp.pgvigil_pins.DS_Store"),
                            path_join(to, wal, "pgvigil_pins.DS_Store")),
                     0);
    ck_assert_int_eq(rename(segment_path(1, 1, from), segment_path(1, 7, to)), 0);
    ck_assert_int_eq(wal_pin_restore(&place, size, LSN_NONE, UINT64_MAX, NULL), ERR_OK);
    ck_assert(has(1, 1) && has(1, 6) && !has(1, 7));
}
END_TEST

START_TEST(trims_one_timeline_from_the_position_on)
{
    char path[LIMIT_PATH];
    put_segment(2, 6);
    ck_assert_int_eq(wal_trim(&place, 1, size, 5 * size, NULL), ERR_OK);
    ck_assert(has(1, 4) && !has(1, 5) && !has(1, 6) && has(2, 6));
    ck_assert_int_eq(wal_trim(&place, 1, size, 4 * size + 1000, NULL), ERR_OK);
    FILE *file = fopen(segment_path(1, 4, path), "r");
    ck_assert_ptr_nonnull(file);
    ck_assert_int_eq(fseek(file, 999, SEEK_SET), 0);
    ck_assert_int_eq(fgetc(file), 'w');
    uint64_t zeros = 0;
    while (fgetc(file) == 0)
        zeros++;
    (void)fclose(file);
    ck_assert_uint_eq(zeros, size - 1000);
}
END_TEST

START_TEST(only_blank_segments_are_removed_for_pg_waldump)
{
    char path[LIMIT_PATH], to[LIMIT_PATH];
    ck_assert_int_eq(rename(segment_path(1, 1, path), segment_path(1, 7, to)), 0);
    ck_assert_int_eq(truncate(segment_path(1, 6, path), 0), 0);
    ck_assert_int_eq(truncate(path, (off_t)size), 0);
    wal_remove_zeroed_segments(wal, size, 2 * size);
    ck_assert(has(1, 5) && !has(1, 6) && has(1, 7));
}
END_TEST

static void put_history(uint32_t tli, const char *text)
{
    char path[LIMIT_PATH];
    wal_history_path(path, place.data, tli);
    ck_assert_int_eq(file_replace_unsynced(path, text, strlen(text), 0600, NULL), ERR_OK);
}

/* The offset after the last byte of put_segment() that is left; 0 without such a file. */
static uint64_t written(uint32_t tli, uint64_t number)
{
    char path[LIMIT_PATH];
    return archive_examine(segment_path(tli, number, path), "/nonexistent").data_end;
}

/* The fork is in segment 7. The source is on timeline 3, and has reserved 4. */
static const struct {
    const char *source;
    uint64_t offset;
    uint32_t own, copied; /* the timelines that have a file of that segment */
    uint32_t stand_in;
    uint64_t left_of_own;
} rewinds[] = {
    { "1\t0/700100\tx\n", 0x100, 1, 0, 3, 0x100 },
    { "1\t0/700100\tx\n", 0x100, 1, 3, 0, 0x100 },
    { "1\t0/700000\tx\n", 0, 1, 0, 3, 0 },
    { "1\t0/700100\tx\n2\t0/700200\tx\n", 0x100, 1, 0, 2, 0x100 },
    { "1\t0/700100\tx\n2\t0/700200\tx\n", 0x100, 1, 3, 0, 0x100 },
    { "1\t0/700100\tx\n", 0x100, 2, 0, 3, 1 << 20 }, /* both were promoted at the fork */
    { "1\t0/900000\tx\n", 0x100, 2, 1, 0, 1 << 20 }, /* only this member was */
};

START_TEST(rewound_wal_ends_at_the_fork)
{
    char path[LIMIT_PATH];
    struct stat st;
    uint32_t own = rewinds[_i].own, copied = rewinds[_i].copied, stand_in = rewinds[_i].stand_in;
    const struct timeline_entry fork = { 1, 7 * size + rewinds[_i].offset };
    const struct rewound_wal rewound = { { own, own - 1, { fork } }, fork, .segment_size = size };
    ck_assert_int_eq(dir_make(path_join(path, wal, "archive_status"), 0700, NULL), ERR_OK);
    put_history(3, rewinds[_i].source);
    put_history(4, TIMELINE_RESERVED);
    put_segment(own, 7);
    if (copied != 0)
        put_segment(copied, 7);
    ck_assert_int_eq(rewound_wal_erase(&place, &rewound, NULL), ERR_OK);
    uint64_t expected[5] = { 0 };
    expected[own] = rewinds[_i].left_of_own;
    expected[copied] = size;
    expected[stand_in] = rewinds[_i].offset != 0 ? rewinds[_i].offset : 40;
    for (uint32_t tli = 1; tli <= 4; tli++) {
        bool marked = stat(segment_path(tli, 7, path), &st) == 0 && wal_segment_is_stand_in(&st);
        ck_assert_uint_eq(written(tli, 7), expected[tli]);
        ck_assert(marked == (tli == stand_in));
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("postgres/wal_pin");
    TCase *tests = tcase_create("wal_pin");
    tcase_add_checked_fixture(tests, setup, teardown);
    tcase_add_test(tests, restores_only_whole_segments_from_the_start_to_the_fork);
    tcase_add_test(tests, a_recycled_segment_gets_its_name_back);
    tcase_add_test(tests, trims_one_timeline_from_the_position_on);
    tcase_add_test(tests, only_blank_segments_are_removed_for_pg_waldump);
    tcase_add_loop_test(tests, rewound_wal_ends_at_the_fork, 0,
                        sizeof(rewinds) / sizeof(rewinds[0]));
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
