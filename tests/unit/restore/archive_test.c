/* The archive commands, with a script in place of pgBackRest. */
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>

#include "base/clean.h"
#include "base/file.h"
#include "restore/options.h"
#include "settings/backup.h"
#include "tests/unit/support/suite.h"

#define HISTORY "--file=0000000A.history"
#define HAS(content) "*archive-get*) printf '" content "' >\"$6\";;"

static const struct {
    const char *args[4];
    const char *local;   /* the content of pg_wal/F */
    const char *replies; /* arms of a case statement over pgBackRest's arguments */
    int status;
    const char *output;
} rows[] = {
    { { "archive-push", "--file=F", "--path=pg_wal/F" }, "", "*) exit 45;;", 45, "" },
    { { "archive-push", "--file=F.partial", "--path=pg_wal/F" }, "", "*) exit 45;;", 0, "" },
    { { "archive-push", "--file=F.partial", "--path=pg_wal/F" }, "", "*) exit 103;;", 1, "" },
    { { "archive-push", HISTORY, "--path=pg_wal/F" },
      "1",
      "*-get*) exit 1;;",
      0,
      "archive-push\n" },
    { { "archive-push", HISTORY, "--path=pg_wal/F" }, "1", "*-get*) exit 103;;", 1, "" },
    { { "archive-push", HISTORY, "--path=pg_wal/F" }, "1", "*-get*) exit 0;;", 1, "" },
    { { "archive-push", HISTORY, "--path=pg_wal/F" }, "1", HAS("1"), 0, "archive-push\n" },
    { { "archive-push", HISTORY, "--path=pg_wal/F" }, "1", HAS("#"), 0, "archive-push\n" },
    { { "archive-push", HISTORY, "--path=pg_wal/F" }, "1", HAS("2"), 1, "" },
    { { "archive-push", HISTORY, "--path=pg_wal/F" }, "#", HAS("2"), 0, "" },
    { { "archive-get", HISTORY, "--path=pg_wal/RECOVERYHISTORY", "--no-recovery" }, "", "", 1, "" },
    { { "archive-get", HISTORY, "--path=F", "--no-recovery" }, "", "", 0, "archive-get\n" },
    { { "archive-get", HISTORY, "--path=F", "--newest-timeline=9" }, "", "", 1, "" },
    { { "archive-get", HISTORY, "--path=F", "--newest-timeline=10" }, "", "", 0, "archive-get\n" },
    { { "archive-list" }, "", "*) echo {};;", 1, ARCHIVE_LIST_RESPONDS "\n" },
    { { "archive-list" },
      "",
      "*'/demo '*) echo '{\"17-10\":0,\"17-8\":0}';; *'/17-8 '*) echo '{\"0D\":0}';;"
      "*'/17-10 '*) echo '{\"0A\":0,\"0B\":0,\"0C.history\":0}';; */0B*) echo '{\"0B1\":0}';;",
      0,
      ARCHIVE_LIST_RESPONDS "\n0A\n0B\n0C.history\n0B1\n0D\n" },
};

static void put_file(const char *name, const char *content)
{
    ck_assert_int_eq(file_replace_unsynced(name, content, strlen(content), 0700, NULL), ERR_OK);
}

static int run_command(const char *const args[4])
{
    const char *argv[7] = { args[0], "--stanza=demo", "--bin=./fake", "--datadir=/proc/self/cwd" };
    struct options options;
    int argc = 4, status = 0;
    for (size_t i = 1; i < 4 && args[i] != NULL; i++)
        argv[argc++] = args[i];
    ck_assert_int_eq(options_parse(argc, argv, &options, NULL), ERR_OK);
    pid_t child = fork();
    if (child == 0) {
        subprocess_catch_signals();
        _exit(freopen("out", "w", stdout) != NULL && freopen("errors", "w", stderr) != NULL
                  ? command_archive(&options)
                  : 99);
    }
    ck_assert(waitpid(child, &status, 0) == child && WIFEXITED(status));
    return WEXITSTATUS(status);
}

START_TEST(pgbackrest_runs_only_after_the_checks)
{
    char directory[] = "/tmp/archive-test-XXXXXX";
    auto_text struct text output = text_new(LIMIT_FILE);
    auto_text struct text script =
        text_newf(LIMIT_FILE, "#!/bin/sh\ncase \"$*\" in %s *) echo $2;; esac\n", rows[_i].replies);
    ck_assert(mkdtemp(directory) != NULL && chdir(directory) == 0);
    ck_assert_int_eq(dir_make("pg_wal", 0700, NULL), ERR_OK);
    put_file("fake", text_str(&script));
    put_file("PG_VERSION", "17\n");
    put_file("pg_wal/F", rows[_i].local);
    ck_assert_int_eq(run_command(rows[_i].args), rows[_i].status);
    ck_assert_int_eq(file_read("out", &output, NULL), ERR_OK);
    ck_assert_str_eq(text_str(&output), rows[_i].output);
    ck_assert_int_eq(dir_remove(directory, NULL), ERR_OK);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("restore/archive");
    TCase *tests = tcase_create("commands");
    tcase_add_loop_test(tests, pgbackrest_runs_only_after_the_checks, 0,
                        (int)(sizeof(rows) / sizeof(rows[0])));
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
