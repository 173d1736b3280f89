/* Which message of a server log explains the postmaster's exit. */
#include "guard/log_scan.h"
#include "tests/unit/support/suite.h"

#include <check.h>
#include <string.h>

static const struct {
    const char *log, *cause;
} logs[] = {
    { "", "" },
    { "12:00:00 UTC [7] FATAL:  no file\n[7] LOG:  shut down\n", "FATAL: no file" },
    { "LOG:  bad mask\nCONTEXT:  line 3\nFATAL:  could not load /d/pg_hba.conf\n",
      "FATAL: could not load /d/pg_hba.conf; LOG: bad mask; CONTEXT: line 3" },
    { "FATAL:  aborted\nDETAIL:  too low\nFATAL:  the database system is starting up\nDETAIL:  x\n",
      "FATAL: aborted; DETAIL: too low" },
    { "FATAL:  first\nLOG:  startup process (PID 9) exited\nFATAL:  second\n", "FATAL: first" },
    { "PANIC:  no space\nCONTEXT:  SQL statement secret\nFATAL:  later\n", "PANIC: no space" },
    { "PANIC:  old\nLOG:  starting PostgreSQL 17\nFATAL:  new", "FATAL: new" },
    { "FATAL:  old\nLOG:  database system is ready to accept connections\n", "" },
    { "STATEMENT:  select 'FATAL:  a\n\tFATAL:  b'\n", "" },
    { "FATAL:  old\nLOG:  x (PID 9) was terminated by signal 9\nDETAIL:  was running: secret\n",
      "LOG: x (PID 9) was terminated by signal 9" },
    { "t,,,7,,0,FATAL,XX000,\"no \"\"a\"\"\",,\n", "FATAL: no \"a\"" },
    { "{\"error_severity\":\"FATAL\",\"message\":\"no \\\"a\\\"\",\"b\":1}\n", "FATAL: no \"a\"" },
    { "postgres: no directory\nRun initdb.\n", "postgres: no directory" },
    { "FATAL:  \033\xff\n", "FATAL: ??" },
};

START_TEST(finds_the_cause)
{
    struct log_scan scan = { .len = 0 };
    for (const char *at = logs[_i].log; *at != 0; at++)
        log_scan_feed(&scan, at, 1);
    ck_assert_str_eq(log_scan_finish(&scan), logs[_i].cause);
}
END_TEST

START_TEST(truncates_long_lines)
{
    struct log_scan scan = { .len = 0 };
    log_scan_feed(&scan, "FATAL:  ", 8);
    for (int i = 0; i < 3 * LOG_SCAN_LINE_MAX; i++)
        log_scan_feed(&scan, "x", 1);
    ck_assert_uint_eq(strlen(log_scan_finish(&scan)), PROTO_FAILURE_MAX - 1);
}
END_TEST

START_TEST(removes_only_whole_lines)
{
    char log[] = "a noise\nkept\nnoise b\nnoise\nalso\ncut noise";
    log[log_scan_remove_lines(log, strlen(log), "noise")] = 0;
    ck_assert_str_eq(log, "kept\nalso\ncut noise");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("log_scan");
    TCase *tcase = tcase_create("cause");
    tcase_add_loop_test(tcase, finds_the_cause, 0, (int)(sizeof(logs) / sizeof(logs[0])));
    tcase_add_test(tcase, truncates_long_lines);
    tcase_add_test(tcase, removes_only_whole_lines);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
