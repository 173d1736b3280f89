/* The agent's configuration, and the files that PgBouncer gets from it. */
#include <check.h>
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "pooler/files.h"
#include "tests/unit/support/suite.h"

#define BASE "mode: transaction\nscope: db\nmembers: [http://a:8008]\n"
#define NO_MODE "scope: db\nmembers: [http://a:8008]\npassword: x\n"
#define VALID BASE "password: 'se\"cret'\n"

static const struct target target = { "a b", 12, "10.0.0.1", 5433, "postgres" };
static const enum pgbouncer_build ours = PGBOUNCER_OURS;
static char dir[LIMIT_NAME], path[LIMIT_PATH];
static struct pooler_config *config;
static struct err err;

static void set_up(void)
{
    (void)text_copy(dir, sizeof(dir), "/tmp/pooler-config-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(dir));
    (void)snprintf(path, sizeof(path), "%s/pooler.yml", dir);
}

static void tear_down(void)
{
    config = pooler_config_free(config);
    ck_assert_int_eq(file_remove_tree(dir, NULL), ERR_OK);
}

static enum err_code load(const char *yaml)
{
    FILE *file = fopen(path, "w");
    ck_assert_ptr_nonnull(file);
    fprintf(file, "run_dir: %s\n%s", dir, yaml);
    fclose(file);
    config = pooler_config_free(config);
    return pooler_config_load(path, &config, &err);
}

static const struct {
    const char *yaml, *key;
} mistakes[] = {
    { "mode: session\nmembers: [http://a:8008]\npassword: x\n", "scope" },
    { NO_MODE, "mode is missing" },
    { NO_MODE "mode:\n", "mode is missing" },
    { NO_MODE "mode: statement\n", "mode" },
    { "mode: session\nscope: db\nmembers: []\npassword: x\n", "members" },
    { "mode: session\nscope: db\nmembers: ['a:8008']\npassword: x\n", "members" },
    { BASE, "password" },
    { VALID "password_file: /nonexistent\n", "password_file" },
    { BASE "password_file: /nonexistent\n", "password_file" },
    { VALID "hold_timout: 5\n", "hold_timout" },
    { VALID "hold_timeout: 0\n", "hold_timeout" },
    { VALID "listen: localhost\n", "listen" },
    { VALID "name: a b\n", "name" },
    { VALID "log: {level: loud}\n", "log.level" },
    { VALID "pgbouncer: {settings: {pool_mode: session}}\n", "pool_mode" },
    { VALID "pgbouncer: {settings: {'a = 1': 2}}\n", "a = 1" },
    { VALID "pgbouncer: {settings: {auth_query: \"a\\n[databases]\"}}\n", "auth_query" },
    { VALID "pgbouncer: {settings: {client_tls_key_file: /nonexistent}}\n", "client_tls_key_file" },
};

START_TEST(a_mistake_names_its_key)
{
    ck_assert_int_ne(load(mistakes[_i].yaml), ERR_OK);
    ck_assert_msg(strstr(err.text, mistakes[_i].key) != NULL, "%s", err.text);
    ck_assert_ptr_null(strstr(err.text, "cret"));
}
END_TEST

static bool ini_has(const char *text)
{
    auto_text struct text ini = text_new(LIMIT_FILE);
    files_render_ini(config, &target, &(struct adapted){ 0 }, ours, &ini);
    return strstr(text_str(&ini), text) != NULL;
}

START_TEST(settings_replace_defaults)
{
    ck_assert_int_eq(load(VALID "pgbouncer: {settings: {default_pool_size: 7, log_stats: true, "
                                "query_wait_timeout: 1.5}}\n"),
                     ERR_OK);
    ck_assert(ini_has("\n* = host=10.0.0.1 port=5433\n"));
    ck_assert(ini_has("\ndefault_pool_size = 7\nlog_stats = 1\nquery_wait_timeout = 1.5\n"));
    ck_assert(!ini_has("default_pool_size = 20"));
}
END_TEST

START_TEST(sessions_get_a_fresh_backend_whatever_the_user_sets)
{
    ck_assert_int_eq(
        load(
            NO_MODE
            "mode: session\npgbouncer: {settings: {server_lifetime: 60, server_fast_close: true}}"),
        ERR_OK);
    ck_assert(ini_has("\npool_mode = session\n"));
    ck_assert(ini_has(
        "server_lifetime = 0\nclient_idle_timeout = 0\nserver_fast_close = 0\nmax_sessions"));
    ck_assert_uint_lt(files_count_adapted(config, PGBOUNCER_OTHER),
                      files_count_adapted(config, ours));
}
END_TEST

START_TEST(the_environment_sets_the_mode_and_a_change_is_noticed)
{
    ck_assert_int_eq(load(VALID), ERR_OK);
    ck_assert(!files_have_other_mode(config));
    ck_assert_int_eq(files_write(config, &target, &(struct adapted){ 0 }, ours, &err), ERR_OK);
    ck_assert(!files_have_other_mode(config));
    struct pooler_config *former = take(config);
    ck_assert_int_eq(setenv("PGVIGIL_POOLER_MODE", "session", 1), 0);
    ck_assert_int_eq(load(VALID), ERR_OK);
    ck_assert_int_eq(unsetenv("PGVIGIL_POOLER_MODE"), 0);
    ck_assert_str_eq(pooler_config_needs_restart(former, config), "mode");
    ck_assert(files_have_other_mode(config));
    pooler_config_free(former);
}
END_TEST

START_TEST(the_next_agent_reads_the_target)
{
    auto_text struct text users = text_new(LIMIT_FILE);
    ck_assert_int_eq(load(VALID), ERR_OK);
    ck_assert_str_eq(files_read_target(config).member, "");
    ck_assert_int_eq(files_write(config, &target, &(struct adapted){ 0 }, ours, &err), ERR_OK);
    const struct target read = files_read_target(config);
    ck_assert_str_eq(read.member, target.member);
    ck_assert_str_eq(read.host, target.host);
    ck_assert_int_eq(read.port, target.port);
    ck_assert_int_eq(read.revision, target.revision);
    (void)snprintf(path, sizeof(path), "%s/users.txt", dir);
    ck_assert_int_eq(file_read(path, &users, &err), ERR_OK);
    ck_assert_str_eq(text_str(&users), "\"pgvigil_pooler\" \"se\"\"cret\"\n");
}
END_TEST

START_TEST(one_agent_per_run_dir)
{
    auto_close int first = -1;
    int second = -1;
    ck_assert_int_eq(load(VALID), ERR_OK);
    ck_assert_int_eq(files_lock_run_dir(config, &first, &err), ERR_OK);
    ck_assert_int_eq(files_lock_run_dir(config, &second, &err), ERR_CONFLICT);
}
END_TEST

static const char *const own_files[] = { "pgbouncer.ini", "users.txt", "pg_hba.conf" };

START_TEST(a_run_dir_with_the_users_files_is_refused)
{
    auto_close int fd = -1;
    auto_text struct text users = text_newf(LIMIT_NAME, "; the user's own\n");
    ck_assert_int_eq(load(VALID "pgbouncer: {hba: [host all all all md5]}"), ERR_OK);
    ck_assert_int_eq(files_write(config, &target, &(struct adapted){ 0 }, ours, &err), ERR_OK);
    ck_assert_int_eq(files_lock_run_dir(config, &fd, &err), ERR_OK);
    close(take_fd(&fd));
    ck_assert_int_eq(file_replace_in_directory(config->run_dir, own_files[_i], &users, &err),
                     ERR_OK);
    ck_assert_int_eq(files_lock_run_dir(config, &fd, &err), ERR_REFUSED);
}
END_TEST

#define TRACKED "track_extra_parameters = IntervalStyle"
static const struct {
    bool enabled;
    int major;
    const char *settings, *line; /* NULL: no such line */
} tracking[] = {
    { false, 18, "", NULL },
    { true, 17, "", TRACKED ", default_transaction_read_only, scram_iterations\n" },
    { true, 18, "ignore_startup_parameters: search_path2",
      TRACKED ", default_transaction_read_only, scram_iterations, search_path\n" },
    { true, 18, "ignore_startup_parameters: 'a, Search_Path,default_transaction_read_only'",
      TRACKED ", scram_iterations\n" },
    { true, 18, "track_extra_parameters: IntervalStyle", TRACKED "\n" },
    { false, 18, "track_extra_parameters: 'IntervalStyle,a'", TRACKED ",a\n" },
};

START_TEST(tracking_follows_the_cluster_unless_the_user_decides)
{
    const struct target primary = { .major = tracking[_i].major,
                                    .track_parameters = tracking[_i].enabled };
    auto_text struct text yaml =
        text_newf(LIMIT_FILE, VALID "pgbouncer: {settings: {%s}}", tracking[_i].settings);
    auto_text struct text ini = text_new(LIMIT_FILE);
    ck_assert_int_eq(load(text_str(&yaml)), ERR_OK);
    files_render_ini(config, &primary, &(struct adapted){ 0 }, ours, &ini);
    const char *line = strstr(text_str(&ini), "track_extra_parameters");
    if (tracking[_i].line == NULL)
        ck_assert_ptr_null(line);
    else
        ck_assert(line != NULL && text_starts_with(line, tracking[_i].line));
}
END_TEST

static const struct {
    bool required;
    const char *pgbouncer, *mode;
} client_tls[] = {
    { true, "settings: {client_tls_sslmode: prefer}", "require" },
    { false, "settings: {client_tls_sslmode: prefer}", "prefer" },
    { true, "settings: {client_tls_sslmode: allow}", "allow" },
    { true, "settings: {client_tls_sslmode: prefer}, hba: [host all all all scram-sha-256]",
      "prefer" },
};

START_TEST(clients_need_tls_with_the_cluster_unless_the_user_decides)
{
    struct target primary = target;
    primary.require_client_tls = client_tls[_i].required;
    auto_text struct text yaml =
        text_newf(LIMIT_FILE, VALID "pgbouncer: {%s}", client_tls[_i].pgbouncer);
    auto_text struct text line =
        text_newf(LIMIT_NAME, "\nclient_tls_sslmode = %s\n", client_tls[_i].mode);
    auto_text struct text ini = text_new(LIMIT_FILE);
    ck_assert_int_eq(load(text_str(&yaml)), ERR_OK);
    files_render_ini(config, &primary, &(struct adapted){ 0 }, ours, &ini);
    ck_assert_ptr_nonnull(strstr(text_str(&ini), text_str(&line)));
    ck_assert_int_eq(files_write(config, &primary, &(struct adapted){ 0 }, ours, &err), ERR_OK);
    ck_assert_int_eq(files_read_target(config).require_client_tls, client_tls[_i].required);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("pooler/config");
    TCase *tests = tcase_create("config");
    tcase_add_checked_fixture(tests, set_up, tear_down);
    tcase_add_loop_test(tests, a_mistake_names_its_key, 0, sizeof(mistakes) / sizeof(mistakes[0]));
    tcase_add_test(tests, settings_replace_defaults);
    tcase_add_loop_test(tests, tracking_follows_the_cluster_unless_the_user_decides, 0,
                        sizeof(tracking) / sizeof(tracking[0]));
    tcase_add_test(tests, the_next_agent_reads_the_target);
    tcase_add_test(tests, sessions_get_a_fresh_backend_whatever_the_user_sets);
    tcase_add_test(tests, the_environment_sets_the_mode_and_a_change_is_noticed);
    tcase_add_loop_test(tests, clients_need_tls_with_the_cluster_unless_the_user_decides, 0,
                        sizeof(client_tls) / sizeof(client_tls[0]));
    tcase_add_test(tests, one_agent_per_run_dir);
    tcase_add_loop_test(tests, a_run_dir_with_the_users_files_is_refused, 0, 3);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
