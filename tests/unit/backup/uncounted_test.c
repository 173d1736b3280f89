/* T3: no try of a restore shortens the history. */
#include "backup/uncounted.h"

#include <string.h>

#include "base/clean.h"
#include "tests/unit/support/suite.h"
#include "json/json.h"

enum { DAY_S = 86400 };

/* One backup a day until yesterday: F is full, A abandoned, E extra, and d differential. */
static const struct {
    const char *backups;
    struct retention_limits limits;
    const char *arguments;
} rows[] = {
    { "FFAAAE", { .full = 2 }, "full=6 " },
    { "FFAAAEF", { .full = 2 }, "full=6 " },
    { "FAAAEFF", { .full = 2 }, "full=2 " },
    { "FE", { .full = 4 }, "full=5 " },
    { "FdAE", { .full = 1, .diff = 1 }, "full=3 diff=3 " },
    { "FFdE", { .full = 2, .archive = 1, .archive_type = BACKUP_FULL }, "full=3 archive=2 " },
    { "FFAEF", { .full = 2, .full_in_days = true }, "full-type=count full=4 " },
    { "FAE", { .full = 30, .full_in_days = true }, "full-type=count full=4 " },
};

static json_t *backup_of(char kind, int day)
{
    return json_pack("{s:s,s:{s:i},s:{s:i},s:{s:s},s:{s:s},s:{s:s*}}", "type",
                     kind == 'd' ? "diff" : "full", "database", "id", 1, "timestamp", "stop",
                     day * DAY_S, "lsn", "stop", "0/1", "archive", "stop",
                     kind == 'A' ? "00000002" : "00000001", "annotation", BACKUP_EXTRA_ANNOTATION,
                     kind == 'E' ? "true" : NULL);
}

START_TEST(the_limits_rise_by_the_backups_that_do_not_count)
{
    json_t *list = json_array();
    auto_json json_t *info = json_pack("[{s:[{s:i}],s:o}]", "db", "id", 1, "backup", list);
    auto_json json_t *history = json_pack("{s:i,s:i}", "00000001", 5, "00000003", 9);
    auto_command struct command_line expire = { .n = 0 };
    auto_text struct text arguments = text_new(LIMIT_FILE);
    const struct stanza stanza = stanza_from_info(info);
    int day = 0;
    for (; rows[_i].backups[day] != '\0'; day++) {
        json_array_append_new(list, backup_of(rows[_i].backups[day], day));
        ck_assert(uncounted_backups_exist(&stanza, history) ==
                  (day >= (int)strcspn(rows[_i].backups, "AE")));
    }
    command_add(&expire, "--repo0-retention-full=99");
    uncounted_raise_limits(&stanza, history, &rows[_i].limits, (int64_t)day * DAY_S, &expire);
    for (size_t i = 0; i < expire.n; i++)
        text_addf(&arguments, "%s ", expire.args[i] + strlen("--repo0-retention-"));
    ck_assert_str_eq(text_str(&arguments), rows[_i].arguments);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("backup/uncounted");
    TCase *tests = tcase_create("uncounted");
    tcase_add_loop_test(tests, the_limits_rise_by_the_backups_that_do_not_count, 0,
                        sizeof(rows) / sizeof(rows[0]));
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
