/* Runs the query on a real server that is on timeline 3, in segment 9. */
#include "sidecar/postgres/probe/wal_check.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "tests/unit/support/pg_node.h"
#include "tests/unit/support/suite.h"

#define SEGMENT(tli, number) "0000000" #tli "000000000000000" #number " "

static const char two_segments[] = "1\t0/2000100\treason\n\n# comment\n2\t0/4000100\treason\n";
static const char one_segment[] = "1\t0/2000100\treason\n2\t0/2000200\treason\n";
static const char at_boundary[] = "1\t0/3000000\treason\n2\t0/4000100\treason\n";
static const char restored[] = "1\t0/7000100\treason\n2\t0/2000100\tat restore point \"p\"\n";

static const struct {
    const char *history;
    lsn_t position;
    const char *files;
    bool removed;
} cases[] = {
    { two_segments, 0x1000050, SEGMENT(1, 1), false },
    { two_segments, 0x1000050, SEGMENT(2, 2), true },
    { two_segments, 0x2000050, SEGMENT(2, 2), false },
    { two_segments, 0x2000050, SEGMENT(1, 2), true },
    { two_segments, 0x5000000, SEGMENT(3, 5), false },
    { two_segments, 0x5000000, SEGMENT(2, 5), true }, /* left from a diverged timeline */
    { two_segments, 0xF000000, "", false },           /* not written yet */
    { one_segment, 0x2000050, SEGMENT(1, 2) SEGMENT(3, 2), true },
    { one_segment, 0x2000050, SEGMENT(2, 2), false },
    { one_segment, 0x2000100, SEGMENT(3, 2), false },
    { at_boundary, 0x2000050, SEGMENT(1, 2), false },
    { at_boundary, 0x3000000, SEGMENT(2, 3), false },
    { restored, 0x4000100, SEGMENT(3, 4), false },
    { restored, 0x4000100, SEGMENT(1, 4), true },
    { restored, 0x2000050, SEGMENT(1, 2), false },
};

static char folder[] = "/tmp/pgvigil-wal-check-XXXXXX";

static int run(const char *commands)
{
    auto_text struct text script = text_new(1024);
    text_addf(&script, "set -e; PATH=%s:$PATH; cd %s; %s", pg_node_bin_dir(), folder, commands);
    return system(text_str(&script)); /* NOLINT(cert-env33-c) */
}

static void put(const char *name, const char *content)
{
    char path[LIMIT_PATH];
    ck_assert_int_eq(
        file_replace_unsynced(path_join(path, folder, name), content, strlen(content), 0600, NULL),
        ERR_OK);
}

START_TEST(looks_for_the_file_that_a_wal_sender_opens)
{
    char path[LIMIT_PATH];
    auto_text struct text sql = text_new(WAL_CHECK_SQL_MAX);
    auto_text struct text output = text_new(LIMIT_FILE);
    wal_check_sql(cases[_i].position, "n2", &sql);
    ck_assert(!sql.overflow);
    put("query", text_str(&sql));
    put("files", cases[_i].files);
    put("data/pg_wal/00000003.history", cases[_i].history);
    /* The shutdown checkpoint removes the files again. */
    ck_assert_int_eq(run("for f in $(cat files); do touch data/pg_wal/$f; done; postgres --single"
                         " -F -c wal_recycle=off -D data postgres <query >output 2>&1"),
                     0);
    ck_assert_int_eq(file_read(path_join(path, folder, "output"), &output, NULL), ERR_OK);
    const char *expected = cases[_i].removed ? "removed = \"t\"" : "removed = \"f\"";
    ck_assert_msg(strstr(text_str(&output), expected) != NULL, "%s", text_str(&output));
}
END_TEST

int main(void)
{
    if (!pg_node_become_postgres() || mkdtemp(folder) == NULL ||
        run("initdb -N -A trust data >output; pg_resetwal -l " SEGMENT(3, 9) "data >output") != 0) {
        fputs("cannot create a PostgreSQL cluster\n", stderr);
        return EXIT_FAILURE;
    }
    Suite *suite = suite_create("probe/wal_check");
    TCase *tests = tcase_create("wal_check");
    tcase_set_timeout(tests, 60);
    tcase_add_loop_test(tests, looks_for_the_file_that_a_wal_sender_opens, 0,
                        (int)(sizeof(cases) / sizeof(cases[0])));
    suite_add_tcase(suite, tests);
    int status = suite_run(suite);
    (void)dir_remove(folder, NULL);
    return status;
}
