/* The times in segments that are put together here. The cases archive-site-* have PostgreSQL's own. */
#include "sidecar/postgres/storage/wal_times.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tests/unit/support/suite.h"

enum { PAGE = 8192, PAGES = 4, ADDRESS = 1 << 24 };
enum kind { COMMIT, COMMIT_WITH_ORIGIN, COMMIT_PREPARED, ABORT, PROMOTION, CHECKPOINT };

static uint8_t segment[PAGES * PAGE];
static size_t end;

static void setup(void)
{
    memset(segment, 0, sizeof(segment));
    end = 0;
}

static void begin_page(uint32_t rest, bool continues)
{
    uint64_t address = ADDRESS + end;
    uint16_t info = continues;
    memcpy(segment + end + 2, &info, sizeof(info));
    memcpy(segment + end + 8, &address, sizeof(address));
    memcpy(segment + end + 16, &rest, sizeof(rest));
    end += end == 0 ? 40 : 24;
}

/* Returns the offset at which it begins. */
static size_t append(enum kind kind, int64_t unix_ms, uint32_t length)
{
    static const uint8_t infos[] = {
        [COMMIT] = 0x80, [COMMIT_WITH_ORIGIN] = 0x80, [COMMIT_PREPARED] = 0xB0,
        [ABORT] = 0x20,  [PROMOTION] = 0x90,          [CHECKPOINT] = 0x00
    };
    static uint8_t record[2 * PAGE];
    int64_t time = (unix_ms - 946684800000) * 1000;
    size_t at = 24, begin = end;
    memset(record, 0, sizeof(record));
    memcpy(record, &length, sizeof(length));
    record[16] = infos[kind];
    record[17] = kind < PROMOTION;
    if (kind == COMMIT_WITH_ORIGIN) {
        record[at] = 253;
        at += 3;
    }
    record[at] = length > 256 ? 254 : 255;
    memcpy(record + at + (length > 256 ? 5 : 2), &time, sizeof(time));
    for (uint32_t i = 0; i < length; i++) {
        if (end % PAGE == 0)
            begin_page(length - i, i > 0);
        segment[end++] = record[i];
    }
    end = (end + 7) / 8 * 8;
    return begin;
}

static struct wal_times read_from(size_t from)
{
    char path[] = "/tmp/wal-times-test-XXXXXX";
    int fd = mkstemp(path);
    ck_assert(fd >= 0 && write(fd, segment, sizeof(segment)) == sizeof(segment) && close(fd) == 0);
    const struct wal_times times = wal_times_read(path, from);
    ck_assert_int_eq(unlink(path), 0);
    return times;
}

START_TEST(only_commits_from_the_offset_on_count)
{
    append(COMMIT, 900, 40);
    size_t fork = append((enum kind)_i, 100, 48);
    append(ABORT, 200, 40);
    ck_assert_int_eq(read_from(0).last_commit_ms, 900);
    ck_assert_int_eq(read_from(fork).last_commit_ms, _i <= COMMIT_PREPARED ? 100 : 0);
    ck_assert_int_eq(read_from(fork).promoted_ms, _i == PROMOTION ? 100 : 0);
    ck_assert_int_eq(read_from(0).promoted_ms, 0);
}
END_TEST

START_TEST(a_record_can_begin_anywhere_in_a_page)
{
    append(ABORT, 1, (uint32_t)(PAGE - 40 - 8 * _i));
    size_t fork = append(PROMOTION, 100, 48);
    append(COMMIT, 200, PAGE + 100);
    ck_assert(read_from(fork).promoted_ms == 100 && read_from(fork).last_commit_ms == 200);
    append(COMMIT, 300, 40);
    ck_assert_int_eq(read_from(0).last_commit_ms, 300);
}
END_TEST

START_TEST(old_pages_and_other_files_have_no_times)
{
    append(ABORT, 1, PAGE - 40);
    append(COMMIT, 100, 40);
    segment[PAGE + 12] ^= 1;
    ck_assert_int_eq(read_from(0).last_commit_ms, 0);
    memset(segment, 0xFF, sizeof(segment));
    ck_assert_int_eq(read_from(0).last_commit_ms, 0);
    ck_assert_int_eq(read_from(2 * sizeof(segment)).last_commit_ms, 0);
    ck_assert_int_eq(wal_times_read("/nonexistent", 0).last_commit_ms, 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("wal_times");
    TCase *tests = tcase_create("wal_times");
    tcase_add_checked_fixture(tests, setup, NULL);
    tcase_add_loop_test(tests, only_commits_from_the_offset_on_count, COMMIT, CHECKPOINT + 1);
    tcase_add_loop_test(tests, a_record_can_begin_anywhere_in_a_page, 0, 8);
    tcase_add_test(tests, old_pages_and_other_files_have_no_times);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
