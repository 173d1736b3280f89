/* The commands that backup.enabled gives PostgreSQL, run by a real shell. */
#include "settings/backup.h"

#include "base/clean.h"
#include "base/mem.h"
#include "loop/process.h"
#include "sidecar/postgres/storage/spool.h"
#include "tests/unit/support/suite.h"

static char echo[] = "/bin/echo", missing[] = "/nonexistent", stanza[] = "demo";
static char data_dir[] = "/it's 100%p $(full)/";

static struct config config_with(const char *wrapper)
{
    struct config config = { .backup = { .enabled = true, .bin = echo, .stanza = stanza },
                             .postgresql = { .data_dir = data_dir } };
    (void)text_copy(config.backup.wrapper, LIMIT_PATH, wrapper);
    return config;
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
#define COMMON " --bin=/bin/echo --stanza=demo --datadir=/it's 100%p $(full)"
#define FILES " --file=F --path=pg_wal/F\n"
    expect(backup_archive_command(&config), "pg_wal/F", 0, "archive-push" COMMON FILES);
    expect(backup_list_archive_command(&config), "", 0, "archive-list" COMMON "\n");
    expect(backup_restore_command(&config, false, 0), "pg_wal/F", 0,
           "archive-get" COMMON " --no-recovery" FILES);
    expect(backup_restore_command(&config, true, 3), "pg_wal/F", 0,
           "archive-get" COMMON " --newest-timeline=3" FILES);
}
END_TEST

START_TEST(a_missing_program_does_not_crash_the_server)
{
    const struct config config = config_with(missing);
    expect(backup_archive_command(&config), "pg_wal/F", 1, "");
    expect(backup_restore_command(&config, true, 0), "pg_wal/RECOVERYXLOG", 1, "");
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
    tcase_add_test(tests, a_missing_program_does_not_crash_the_server);
    tcase_add_loop_test(tests, an_invalid_section_names_the_setting, 0,
                        (int)(sizeof(sections) / sizeof(sections[0])));
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
