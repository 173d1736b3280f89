/* The commands that backup.enabled gives PostgreSQL, run by a real shell. */
#include "settings/backup.h"

#include "base/clean.h"
#include "base/mem.h"
#include "loop/process.h"
#include "sidecar/postgres/storage/spool.h"
#include "tests/unit/support/suite.h"

static char echo[] = "/bin/echo", missing[] = "/nonexistent", stanza[] = "demo";
static char data_dir[] = "/it's 100%p $(full)/";

static struct config config_with(char *bin)
{
    return (struct config){ .backup = { .enabled = true, .bin = bin, .stanza = stanza },
                            .postgresql = { .data_dir = data_dir } };
}

struct expected {
    struct loop *loop;
    int status;
    const char *output;
};

static void on_done(void *arg, const struct process_result *result)
{
    const struct expected *expected = arg;
    ck_assert_int_eq(result->exit_code, expected->status);
    ck_assert_str_eq(result->output, expected->output);
    loop_stop(expected->loop);
}

/* Frees the command. */
static void expect(char *command, const char *path, int status, const char *output)
{
    struct expected expected = { loop_new(), status, output };
    struct process *shell;
    auto_text struct text script = text_new(LIMIT_FILE);
    archive_shell_command(command, path, "F", &script);
    text_add(&script, " 2>/dev/null");
    free(command);
    const char *const argv[] = { "/bin/sh", "-c", text_str(&script), NULL };
    const struct process_spec spec = {
        .argv = argv, .deadline = MONO_NEVER, .done = on_done, .arg = &expected
    };
    ck_assert_int_eq(process_start(expected.loop, &spec, &shell, NULL), ERR_OK);
    loop_run(expected.loop);
    process_free(shell);
    loop_free(expected.loop);
}

START_TEST(paths_stay_text)
{
    const struct config config = config_with(echo);
    expect(backup_archive_command(&config), "pg_wal/F", 0,
           "--stanza=demo --pg1-path=/it's 100%p $(full) archive-push pg_wal/F\n");
}
END_TEST

START_TEST(recovery_is_served_only_on_demand)
{
    const struct config config = config_with(echo);
#define GETS "--stanza=demo --pg1-path=/it's 100%p $(full) --no-archive-async archive-get F "
    expect(backup_restore_command(&config, false, 0), "pg_wal/RECOVERYXLOG", 1, "");
    expect(backup_restore_command(&config, false, 0), "pg_wal/RECOVERYHISTORY", 1, "");
    expect(backup_restore_command(&config, false, 0), "/d/pg_wal/F", 0, GETS "/d/pg_wal/F\n");
    expect(backup_restore_command(&config, true, 0), "pg_wal/RECOVERYXLOG", 0,
           GETS "pg_wal/RECOVERYXLOG\n");
}
END_TEST

START_TEST(a_missing_program_does_not_crash_the_server)
{
    const struct config config = config_with(missing);
    expect(backup_archive_command(&config), "pg_wal/F", 1, "");
    expect(backup_restore_command(&config, true, 0), "pg_wal/RECOVERYXLOG", 1, "");
}
END_TEST

START_TEST(only_the_newest_archive_id_has_its_segments_listed)
{
    static char function[] = "repository";
    const struct config config = config_with(function);
    auto_free char *list = backup_list_archive_command(&config, true);
    struct text script = text_newf(LIMIT_FILE,
                                   "cat() { echo 17; }; repository() { case $5 in "
                                   "*/demo) echo 16-9 17-10 17-8 17-8.old archive.info;; "
                                   "*/17-10) echo 0A 0B 0C.history;; */17-8*) echo 0D;; "
                                   "*) echo \"$5\";; esac; }; %s",
                                   list);
    expect(text_take(&script), "", 0, "0A\n0B\n0C.history\n0D\n0D\narchive/demo/17-10/0B\n");
}
END_TEST

static const struct {
    const char *stanza, *state_dir, *config_path;
    const char *refused; /* the setting that the error names; NULL: accepted */
} sections[] = {
    { "main-1.a", "/state", "/etc/backup", NULL },
    { "", "/state", NULL, "backup.stanza" },
    { ".hidden", "/state", NULL, "backup.stanza" },
    { "two words", "/state", NULL, "backup.stanza" },
    { "ssssssssssssssssssssssssssssssssssssssssssssssssssssssssssssssss", "/state", NULL,
      "backup.stanza" },
    { "demo", NULL, NULL, "backup.state_dir" }, /* no data directory to derive it from */
    { "demo", "state", NULL, "backup.state_dir" },
    { "demo", "/state", "etc", "backup.config_path" },
};

static char *copy_or_null(const char *text)
{
    return text != NULL ? mem_strdup(text) : NULL;
}

START_TEST(an_invalid_section_names_the_setting)
{
    auto_free char *name = copy_or_null(sections[_i].stanza);
    auto_free char *state_dir = copy_or_null(sections[_i].state_dir);
    auto_free char *config_path = copy_or_null(sections[_i].config_path);
    struct config config = { .backup = { .enabled = true,
                                         .stanza = name,
                                         .state_dir = state_dir,
                                         .config_path = config_path } };
    struct err err = { .code = ERR_OK };
    const char *refused = sections[_i].refused;
    ck_assert_int_eq(config_complete_backup(&config, &err), refused == NULL ? ERR_OK : ERR_INVALID);
    if (refused != NULL)
        ck_assert_msg(text_starts_with(err.text, refused), "%s", err.text);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("settings/backup");
    TCase *tests = tcase_create("commands");
    tcase_add_test(tests, paths_stay_text);
    tcase_add_test(tests, recovery_is_served_only_on_demand);
    tcase_add_test(tests, a_missing_program_does_not_crash_the_server);
    tcase_add_test(tests, only_the_newest_archive_id_has_its_segments_listed);
    tcase_add_loop_test(tests, an_invalid_section_names_the_setting, 0,
                        (int)(sizeof(sections) / sizeof(sections[0])));
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
