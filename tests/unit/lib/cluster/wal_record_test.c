#include "cluster/wal_record.h"

#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/limits.h"
#include "tests/unit/support/suite.h"

/* Each file has that version's real output for the same statements. */
static const struct {
    const char *file, *hour;
    uint32_t first_xid;
    lsn_t redo, statistics_end;
} versions[] = {
    { "tests/golden/waldump/16.txt", "2027-01-02 03:", 731, 0x1497388, 0x10000C0 },
    { "tests/golden/waldump/17.txt", "2027-01-02 03:", 739, 0x151FDA8, 0x10000C0 },
    { "tests/golden/waldump/18.txt", "2027-01-02 03:", 753, 0x1786BC0, 0x10020F0 },
    { "tests/golden/waldump/19.txt", "2027-01-04 11:", 663, 0x176FD90, 0x10020F8 },
};

static struct waldump_lines state;

static struct wal_record next_record(char **lines, enum wal_record_kind kind)
{
    struct wal_record record;
    const char *line = strsep(lines, "\n");
    ck_assert_msg(wal_record_parse(&state, line, &record) && record.kind == kind, "%s", line);
    return record;
}

START_TEST(the_output_of_each_version_is_understood)
{
    auto_text struct text output = text_new(LIMIT_FILE);
    ck_assert_int_eq(file_read(versions[_i].file, &output, NULL), ERR_OK);
    char *lines = output.data;
    uint32_t xid = versions[_i].first_xid;
    struct wal_record record = next_record(&lines, WAL_COMMIT);
    ck_assert(record.xid == xid && text_starts_with(record.ended_at, versions[_i].hour));
    ck_assert_uint_eq(next_record(&lines, WAL_ABORT).xid, xid + 1);
    ck_assert_uint_gt(next_record(&lines, WAL_PREPARE).lsn, record.lsn);
    ck_assert_uint_eq(next_record(&lines, WAL_COMMIT_PREPARED).xid, xid + 2);
    ck_assert_uint_eq(next_record(&lines, WAL_ABORT_PREPARED).xid, xid + 3);
    record = next_record(&lines, WAL_CHECKPOINT);
    ck_assert(record.redo == versions[_i].redo && record.next_xid == xid + 4 &&
              record.oldest_running == xid + 2);
    ck_assert_uint_eq(next_record(&lines, WAL_RUNNING_XACTS).oldest_running, xid + 2);
    ck_assert_uint_eq(next_record(&lines, WAL_NEXT_OID).next_oid, 24576);
    next_record(&lines, WAL_COPY_DATABASE);
    next_record(&lines, WAL_OTHER);
    ck_assert_uint_eq(next_record(&lines, WAL_DROP_DATABASE).xid, xid + 6);
    for (int i = 0; i < 2; i++) {
        record = next_record(&lines, i == 0 ? WAL_DELETE_ROW : WAL_OVERWRITE_ROW);
        ck_assert(record.row.tablespace == 1664 && record.row.file == 1262 &&
                  record.row.offset == 4);
    }
    ck_assert(waldump_reached_end(lines));
    next_record(&lines, WAL_MESSAGE);
    next_record(&lines, WAL_MESSAGE);
    ck_assert_uint_eq(waldump_statistics_end(lines), versions[_i].statistics_end);
    ck_assert(waldump_found_no_record(lines) && !waldump_reached_end(lines));
    ck_assert(!waldump_has_only_messages(lines) &&
              waldump_has_only_messages(strchr(lines, '\n') + 1));
}
END_TEST

#define LINE(manager, xid, text)                                                                   \
    "rmgr: " manager " len (rec/tot): 34/ 34, " xid                                                \
    ", lsn: 0/03000060, prev 0/03000028, desc: " text
#define TIME "2027-01-02 03:28:49.726543 UTC"

static const char *const unknown[] = {
    "",
    "801 802 803",
    LINE("Transaction", "xid: 7", "COMMIT " TIME),
    LINE("Transaction", "tx: 0", "COMMIT " TIME),
    LINE("Transaction", "tx: 4294967303", "COMMIT " TIME),
    LINE("Transaction", "tx: 7", "COMMIT_COMPACT " TIME),
    LINE("Transaction", "tx: 0", "COMMIT_PREPARED xid 7: " TIME),
    LINE("Xact", "tx: 7", "COMMIT " TIME),
    LINE("Database", "tx: 7", "CREATE copy dir 1663/1 to 1663/16387"),
    LINE("XLOG", "tx: 0", "CHECKPOINT_ONLINE redo 0/28; xid 0:9; oldest running xid 7"),
    LINE("Standby", "tx: 0", "RUNNING_XACTS nextXid 9"),
};

START_TEST(unknown_text_is_rejected)
{
    struct wal_record record;
    ck_assert(wal_record_parse(&state, LINE("Transaction", "tx: 7", "COMMIT " TIME), &record));
    ck_assert(!wal_record_parse(&state, unknown[_i], &record));
}
END_TEST

START_TEST(a_name_is_not_taken_for_a_record)
{
    char text[] = LINE("XLOG", "tx: 0", "RESTORE_POINT , desc: NEXTOID 56384\n")
        LINE("Transaction", "tx: 7", "PREPARE gid , desc: COMMIT_PREPARED 5: " TIME),
         *lines = text;
    next_record(&lines, WAL_OTHER);
    ck_assert_uint_eq(next_record(&lines, WAL_PREPARE).xid, 7);
}
END_TEST

#define PREPARE(name) LINE("Transaction", "tx: 7", "PREPARE gid " name ": " TIME)
#define FIFTY "01234567890123456789012345678901234567890123456789"

static const char *const broken_names[] = {
    PREPARE("a\nb"),
    PREPARE("\n\nrmgr: x\npg_waldump: y\n"),
    PREPARE("a: " TIME "\nb"),
    PREPARE(FIFTY FIFTY FIFTY "012345678901234567890123456789012345678901234567\n"),
    PREPARE("\n" LINE("Transaction", "tx: 0", "COMMIT_PREPARED 5")),
    LINE("XLOG", "tx: 0", "RESTORE_POINT a\nb\nc"),
};

START_TEST(a_name_can_have_line_breaks)
{
    auto_text struct text text = text_newf(LIMIT_FILE, "%s", broken_names[_i]);
    char *lines = text.data;
    struct wal_record record;
    next_record(&lines, strstr(lines, "RESTORE_POINT") != NULL ? WAL_OTHER : WAL_PREPARE);
    while (lines != NULL)
        next_record(&lines, WAL_MESSAGE);
    ck_assert(wal_record_parse(&state, LINE("Transaction", "tx: 8", "COMMIT " TIME), &record));
    ck_assert(record.kind == WAL_COMMIT && record.xid == 8);
    ck_assert(!wal_record_parse(&state, "b", &record));
}
END_TEST

START_TEST(a_name_ends_with_its_limit)
{
    struct wal_record record;
    ck_assert(wal_record_parse(&state, LINE("Transaction", "tx: 7", "PREPARE gid a"), &record));
    ck_assert(!wal_record_parse(&state, FIFTY FIFTY FIFTY FIFTY, &record));
}
END_TEST

#define HEADER                                                                                     \
    "rmgr: Transaction len (rec/tot):     34/    34, tx:        7, lsn: 0/01000028, prev 0/01000000, desc: "

START_TEST(a_malformed_position_or_time_is_not_understood)
{
    struct waldump_lines lines = { 0 };
    struct wal_record record;
    ck_assert_uint_eq(waldump_statistics_end("WAL statistics between 0/1 and 0/2:"), 2);
    ck_assert_uint_eq(waldump_statistics_end("WAL statistics between 0/1 and 0//2:"), LSN_NONE);
    ck_assert_uint_eq(
        waldump_statistics_end("WAL statistics between 0/1 and 0/00000000000000000002:"), LSN_NONE);
    ck_assert(wal_record_parse(&lines, HEADER "COMMIT 2027-01-02 03:04:05.000000 UTC", &record));
    ck_assert(!wal_record_parse(&lines, HEADER "COMMIT 2027-01-02", &record));
}
END_TEST

START_TEST(a_name_that_outgrows_its_limit_without_an_end_is_not_understood)
{
    struct waldump_lines lines = { 6, true };
    struct wal_record record;
    ck_assert(!wal_record_parse(&lines, "a: bc", &record));
    lines = (struct waldump_lines){ 2, true };
    ck_assert(wal_record_parse(&lines, "a: 2027-01-02 03:04:05.000000 UTC", &record));
}
END_TEST

START_TEST(the_last_message_needs_no_newline)
{
    ck_assert(waldump_has_only_messages("pg_waldump: error: one\npg_waldump: two"));
}
END_TEST

START_TEST(only_a_whole_time_ends_a_name)
{
    struct waldump_lines lines = { 100, true };
    struct wal_record record;
    ck_assert(wal_record_parse(&lines, "a: 2027-01-02 03:04:0 : 2027/01", &record));
    ck_assert(lines.name_open);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cluster/wal_record");
    TCase *tests = tcase_create("wal_record");
    tcase_add_loop_test(tests, the_output_of_each_version_is_understood, 0,
                        sizeof(versions) / sizeof(versions[0]));
    tcase_add_loop_test(tests, unknown_text_is_rejected, 0, sizeof(unknown) / sizeof(unknown[0]));
    tcase_add_test(tests, a_name_is_not_taken_for_a_record);
    tcase_add_loop_test(tests, a_name_can_have_line_breaks, 0,
                        sizeof(broken_names) / sizeof(broken_names[0]));
    tcase_add_test(tests, a_name_ends_with_its_limit);
    tcase_add_test(tests, a_malformed_position_or_time_is_not_understood);
    tcase_add_test(tests, a_name_that_outgrows_its_limit_without_an_end_is_not_understood);
    tcase_add_test(tests, the_last_message_needs_no_newline);
    tcase_add_test(tests, only_a_whole_time_ends_a_name);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
