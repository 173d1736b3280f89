/* The files that we write for Postgres, and what is read back from them. */
#include "sidecar/postgres/conf/conf_render.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/text.h"
#include "sidecar/core/remote/remote.h"
#include "sidecar/postgres/conf/client_tls.h"
#include "sidecar/postgres/conf/conf_state.h"
#include "tests/unit/support/suite.h"

static struct config *config;
static struct settings *settings;
static struct pg_paths place;
static bool several_standbys;

static void setup(void)
{
    char path[] = "/tmp/pgvigil-conf-XXXXXX";
    struct err err = { .code = ERR_OK };
    struct text warnings = text_new(1 << 16);
    static const char yaml[] =
        "scope: demo\nname: node-1\nrestapi: {listen: '127.0.0.1:8008', connect_address: '127.0.0.1:8008'}\n"
        "etcd3: {hosts: '127.0.0.1:2379'}\n"
        "postgresql:\n  listen: 0.0.0.0:5433\n  connect_address: 10.0.0.1:5433\n"
        "  data_dir: /var/lib/pg/data\n"
        "  parameters: {application: x, log_line_prefix: \"it's\"}\n"
        "  authentication:\n"
        "    superuser: {username: postgres, password: 'a:b\\c'}\n"
        "    replication: {username: 'rep''l', password: x}\n";
    int fd = mkstemp(path);
    ck_assert_int_eq(write(fd, yaml, strlen(yaml)), (ssize_t)strlen(yaml));
    close(fd);
    enum err_code code = config_load(path, false, false, &config, &warnings, &err);
    unlink(path);
    ck_assert_msg(code == ERR_OK, "%s", err.text);
    json_t *dcs =
        json_loads("{\"ttl\":10,\"postgresql\":{\"use_slots\":true,"
                   "\"pg_hba\":[\"local all all peer\",\"host all all all scram-sha-256\"]}}",
                   0, NULL);
    ck_assert_int_eq(settings_new(dcs, config, &settings, NULL, &err), ERR_OK);
    json_decref(dcs);
    ck_assert_int_eq(pg_paths_init(config, &place, &err), ERR_OK);
    text_done(&warnings);
}

static void teardown(void)
{
    several_standbys = false;
    settings_free(settings);
    config_free(config);
}

static void render_at(const struct conf_role *role, const char *hostaddr, struct conf_files *files)
{
    struct parameters parameters = { .n = 0 };
    const struct parameter_node node = { .primary = !role->standby };
    parameters_build(settings, config, &node, &parameters, NULL);
    const struct conf_input input = { .config = config,
                                      .settings = settings,
                                      .paths = &place,
                                      .parameters = &parameters,
                                      .role = role,
                                      .several_standbys = several_standbys,
                                      .hostaddr = hostaddr };
    *files = (struct conf_files){ 0 };
    conf_render(&input, files);
    parameters_done(&parameters);
}

static void render(const struct conf_role *role, struct conf_files *files)
{
    render_at(role, NULL, files);
}

static struct conf_role follower(void)
{
    struct conf_role role = { .standby = true,
                              .upstream_port = 5432,
                              .sync_names = SYNC_NAMES_LIST };
    text_copy(role.upstream, sizeof(role.upstream), "node-2");
    text_copy(role.upstream_host, sizeof(role.upstream_host), "10.0.0.2");
    names_add(&role.sync_names_list, "node-3");
    return role;
}

/* S2: "A standby runs with an empty SSN", whatever names it had as primary. */
START_TEST(test_standby)
{
    struct conf_role role = follower();
    struct conf_files files;
    struct conf_state state;
    render(&role, &files);
    conf_state_parse(files.conf, &state);
    ck_assert(state.ours);
    ck_assert_int_eq(state.sync_names_kind, SYNC_NAMES_EMPTY);
    ck_assert_str_eq(state.upstream, "node-2");
    ck_assert_str_eq(state.upstream_host, "10.0.0.2");
    ck_assert_int_eq(state.upstream_port, 5432);
    ck_assert_ptr_nonnull(strstr(files.conf, "primary_slot_name = 'node_1'"));
    ck_assert_ptr_nonnull(strstr(files.conf, "application_name=''node-1''"));
    ck_assert_ptr_nonnull(strstr(files.conf, "user=''rep\\\\''l''"));
    ck_assert_ptr_nonnull(strstr(files.conf, "recovery_target_timeline = 'latest'"));
    ck_assert_ptr_nonnull(strstr(files.conf, "include 'postgresql.base.conf'"));
    ck_assert_ptr_nonnull(strstr(files.conf, "log_line_prefix = 'it''s'"));
    ck_assert_ptr_null(strstr(files.conf, "synchronized_standby_slots"));
    ck_assert_ptr_null(strstr(files.conf, "max_standby_streaming_delay"));
    conf_files_done(&files);
    role.sync_names = SYNC_NAMES_PLACEHOLDER; /* about to be promoted in strict mode */
    render(&role, &files);
    conf_state_parse(files.conf, &state);
    ck_assert_int_eq(state.sync_names_kind, SYNC_NAMES_PLACEHOLDER);
    conf_files_done(&files);
}
END_TEST

/* The names on the disk are what the next start obeys; they are read back as they were written. */
START_TEST(test_names_of_a_primary)
{
    struct conf_role role = { .sync_names = SYNC_NAMES_LIST };
    struct conf_files files;
    struct conf_state state;
    names_add(&role.sync_names_list, "node-2");
    names_add(&role.sync_names_list, "it's");
    render(&role, &files);
    conf_state_parse(files.conf, &state);
    ck_assert_int_eq(state.sync_names_kind, SYNC_NAMES_LIST);
    ck_assert(names_equal(&state.sync_names_list, &role.sync_names_list));
    ck_assert_ptr_null(strstr(files.conf, "primary_conninfo"));
    ck_assert_ptr_nonnull(strstr(files.conf, "synchronized_standby_slots = 'itu0039s,node_2'"));
    conf_files_done(&files);
    role.sync_names = SYNC_NAMES_PLACEHOLDER;
    render(&role, &files);
    conf_state_parse(files.conf, &state);
    ck_assert_int_eq(state.sync_names_kind, SYNC_NAMES_PLACEHOLDER);
    ck_assert_ptr_null(strstr(files.conf, "synchronized_standby_slots"));
    conf_files_done(&files);
    names_add(&role.sync_names_former, "node-2"); /* it is still in /sync */
    render(&role, &files);
    ck_assert_ptr_nonnull(strstr(files.conf, "synchronized_standby_slots = 'node_2'"));
    conf_files_done(&files);
}
END_TEST

/* Sessions that block replay are ended first. */
START_TEST(test_end_blockers)
{
    struct conf_role role = follower();
    struct conf_files files;
    role.cancel_blocking_queries = true;
    render(&role, &files);
    ck_assert_ptr_nonnull(strstr(files.conf, "max_standby_streaming_delay = '0'"));
    ck_assert_ptr_nonnull(strstr(files.conf, "max_standby_archive_delay = '0'"));
    ck_assert_ptr_null(strstr(files.conf, "recovery_min_apply_delay"));
    conf_files_done(&files);
}
END_TEST

/* A file that we did not write tells us nothing. */
START_TEST(test_foreign_file)
{
    struct conf_state state;
    conf_state_parse("synchronous_standby_names = 'x'\n", &state);
    ck_assert(!state.ours);
    ck_assert_int_eq(state.sync_names_kind, SYNC_NAMES_EMPTY);
    conf_state_parse(CONF_FILE_HEADER "\nsynchronous_standby_names = 'FIRST 1 (x,y)'\n", &state);
    ck_assert_int_eq(state.sync_names_kind, SYNC_NAMES_FOREIGN);
    conf_state_parse(CONF_FILE_HEADER "\nsynchronous_standby_names = 'ANY 1 (x)'\n", &state);
    ck_assert_int_eq(state.sync_names_kind, SYNC_NAMES_LIST);
    ck_assert_int_eq(state.sync_names_any, 1);
}
END_TEST

/* Passwords stand in the password file only, escaped as libpq reads it. */
START_TEST(test_passwords)
{
    struct conf_role role = follower();
    struct conf_files files;
    render(&role, &files);
    ck_assert_ptr_nonnull(strstr(files.pgpass, "*:*:*:postgres:a\\:b\\\\c\n"));
    ck_assert_ptr_null(strstr(files.conf, "a:b"));
    ck_assert_ptr_null(strstr(files.conf, "password"));
    ck_assert_str_eq(strchr(files.hba, '\n') + 1,
                     "local all all peer\nhost all all all scram-sha-256\n");
    ck_assert_ptr_null(files.ident);
    conf_files_done(&files);
}
END_TEST

/* All that a login says about TLS reaches libpq; what is new in 17 only one that is known to be as new. */
START_TEST(test_tls)
{
    static char path[] = "/secret", negotiation[] = "direct";
    const struct config_login login = {
        .username = path, .sslpassword = path, .sslcrldir = path, .sslnegotiation = negotiation
    };
    struct conf_target target = { .login = &login, .host = "a", .port = 1, .version = 170004 };
    struct text conninfo = text_new(CONF_CONNINFO_MAX);
    target.private = true;
    conf_conninfo(&place, &target, &conninfo);
    ck_assert_ptr_nonnull(strstr(text_str(&conninfo), " sslpassword='/secret'"));
    ck_assert_ptr_nonnull(strstr(text_str(&conninfo), " sslcrldir='/secret'"));
    ck_assert_ptr_nonnull(strstr(text_str(&conninfo), " sslnegotiation='direct'"));
    text_clear(&conninfo);
    target.version = 160009;
    target.private = false;
    target.long_transfer = true;
    conf_conninfo(&place, &target, &conninfo);
    ck_assert_ptr_null(strstr(text_str(&conninfo), "sslnegotiation"));
    ck_assert_ptr_null(strstr(text_str(&conninfo), "sslpassword"));
    ck_assert_ptr_nonnull(strstr(text_str(&conninfo), " keepalives_idle="));
    ck_assert_ptr_nonnull(strstr(text_str(&conninfo), " host='a' user="));
    text_clear(&conninfo);
    target.host = "127.0.0.1"; /* verify-full wants a name */
    conf_conninfo(&place, &target, &conninfo);
    ck_assert_ptr_nonnull(strstr(text_str(&conninfo), " host='localhost' hostaddr='127.0.0.1'"));
    text_done(&conninfo);
}
END_TEST

/* Patroni compatibility: the data directory keeps the store's `config`, and nothing that is of no
 * store. */
START_TEST(test_kept_config)
{
    struct conf_role role = follower();
    struct conf_files files;
    render(&role, &files);
    ck_assert_ptr_null(files.dynamic_config);
    conf_files_done(&files);
    settings->config = json_pack("{s:i}", "ttl", 12);
    render(&role, &files);
    ck_assert_str_eq(files.dynamic_config, "{\"ttl\":12}");
    conf_files_done(&files);
}
END_TEST

/* A member's conn_url gives the address to stream from. */
START_TEST(test_url)
{
    char host[LIMIT_URL];
    int port = 0;
    ck_assert(conf_parse_url("postgres://10.0.0.2:5432/postgres", host, &port));
    ck_assert_str_eq(host, "10.0.0.2");
    ck_assert_int_eq(port, 5432);
    ck_assert(conf_parse_url("postgres://u:p@[fd00::1]:6543/x?y", host, &port));
    ck_assert_str_eq(host, "fd00::1");
    ck_assert_int_eq(port, 6543);
    ck_assert(!conf_parse_url("10.0.0.2:5432", host, &port));
    ck_assert(conf_parse_url("postgres://10.0.0.2/postgres", host, &port));
    ck_assert_int_eq(port, 5432);
    ck_assert(!conf_parse_url("postgres://10.0.0.2:0/postgres", host, &port));
}
END_TEST

/* Everything of ours lies beside PGDATA; the local address is one that needs no resolver. */
START_TEST(test_place)
{
    ck_assert_str_eq(place.parent, "/var/lib/pg");
    ck_assert_str_eq(place.staging_data, "/var/lib/pg/data.new/data");
    ck_assert_str_eq(place.state_dir, "/var/lib/pg/pgvigil");
    ck_assert_str_eq(place.local_host, "127.0.0.1");
    ck_assert_int_eq(place.port, 5433);
}
END_TEST

START_TEST(test_remote_logins)
{
    static char own[] = "own", copier[] = "copier", admin[] = "admin", verify[] = "verify-full";
    struct config_postgresql pg = { .replication = { .username = own, .sslmode = own },
                                    .rewind = { .username = own },
                                    .remote = { .username = copier, .sslmode = verify } };
    struct config_login login;
    struct conf_target target = { .login = &pg.replication, .host = "a" };
    conf_use_remote_login(&pg, "n2", &target, &login);
    ck_assert(target.login->username == copier && login.sslmode == own && !target.primary);
    target = (struct conf_target){ .login = &pg.rewind, .host = "a,b" };
    conf_use_remote_login(&pg, REMOTE_NAME, &target, &login);
    ck_assert(login.username == copier && login.sslmode == verify && target.primary);
    pg.remote_rewind.username = admin;
    target.login = &pg.rewind;
    conf_use_remote_login(&pg, REMOTE_NAME, &target, &login);
    ck_assert(login.username == admin && login.sslmode == verify);
}
END_TEST

START_TEST(test_hostaddr)
{
    struct conf_files files;
    struct conf_state state;
    struct conf_role role = follower();
    text_copy(role.upstream_host, sizeof(role.upstream_host), "db");
    render_at(&role, "10.0.0.2,fd00::2", &files);
    ck_assert_ptr_nonnull(strstr(files.conf, " host=''db,db'' hostaddr=''10.0.0.2,fd00::2'' "));
    conf_state_parse(files.conf, &state);
    ck_assert_str_eq(state.upstream_hostaddr, "10.0.0.2,fd00::2");
    conf_files_done(&files);

    render(&role, &files);
    conf_state_parse(files.conf, &state);
    ck_assert(state.upstream_port == 5432 && state.upstream_hostaddr[0] == '\0');
    conf_files_done(&files);

    /* The WAL receiver would truncate four copies of this name. */
    memset(role.upstream_host, 'a', 250);
    render_at(&role, "10.0.0.1,10.0.0.2,10.0.0.3,10.0.0.4", &files);
    ck_assert_ptr_null(strstr(files.conf, "hostaddr"));
    ck_assert_ptr_nonnull(strstr(files.conf, "aaa'' user="));
    conf_files_done(&files);
}
END_TEST

static void use_settings(const char *json)
{
    struct err err;
    json_t *dcs = json_loads(json, 0, NULL);
    settings_free(settings);
    ck_assert_int_eq(settings_new(dcs, config, &settings, NULL, &err), ERR_OK);
    json_decref(dcs);
}

#define MARKED "host all all all scram-sha-256 " CLIENT_TLS_MARK
#define OWN "host app app all scram-sha-256 # mine"
#define HBA(parameters)                                                                            \
    "\"postgresql\":{\"pg_hba\":[\"" OWN "\",\"" MARKED "\"],\"parameters\":{" parameters "}}"
#define REQUIRED "\"require_client_tls\":true,"

static const struct {
    const char *settings;
    bool offer, hostssl;
} client_tls[] = {
    { "{" REQUIRED HBA("") "}", true, true },
    { "{" HBA("") "}", true, false },
    { "{" REQUIRED HBA("") "}", false, false },
    { "{" REQUIRED HBA("\"ssl\":\"on\"") "}", false, true }, /* the user's certificate */
    { "{" REQUIRED HBA("\"ssl\":\"off\"") "}", true, false },
};

START_TEST(only_marked_lines_require_tls_and_only_of_a_server_that_has_it)
{
    struct conf_files files;
    use_settings(client_tls[_i].settings);
    config->tls.cert = mem_strdup("/tls.crt");
    config->tls.key = mem_strdup("/tls.key");
    config->tls.use.offer = client_tls[_i].offer;
    render(&(struct conf_role){ .standby = false }, &files);
    ck_assert_ptr_nonnull(strstr(files.hba, "\n" OWN "\n"));
    ck_assert_ptr_nonnull(
        strstr(files.hba, client_tls[_i].hostssl ? "\nhostssl all all all " : "\n" MARKED));
    ck_assert_int_eq(strstr(files.hba, "\nhostnossl all all all reject\n") != NULL,
                     client_tls[_i].hostssl);
    conf_files_done(&files);
}
END_TEST

START_TEST(only_a_plain_initdb_with_tls_begins_with_the_requirement)
{
    config->tls.use = (struct config_tls_use){ .offer = true, .report.stage = TLS_STAGE_ON };
    ck_assert(!client_tls_suits_new_cluster(config, settings)); /* no line is marked */
    use_settings("{\"standby_cluster\":{\"host\":\"a\"}," HBA("") "}");
    ck_assert(!client_tls_suits_new_cluster(config, settings));
    use_settings("{" HBA("\"ssl\":false") "}");
    ck_assert(!client_tls_suits_new_cluster(config, settings));
    use_settings("{" HBA("") "}");
    ck_assert(client_tls_suits_new_cluster(config, settings));
    config->tls.use.report.stage = TLS_STAGE_OFFERED;
    ck_assert(!client_tls_suits_new_cluster(config, settings));
    config->tls.use.report.stage = TLS_STAGE_ON;
    ck_assert(text_copy(config->bootstrap.method, sizeof("initdb"), "import"));
    ck_assert(!client_tls_suits_new_cluster(config, settings));
}
END_TEST

static const struct {
    const char *settings;
    bool standby, several, off;
} restarts[] = {
    { "{}", true, true, true },
    { "{}", true, false, false },
    { "{}", false, true, false },
    { "{\"pause\":true}", true, true, false },
    { "{\"failsafe_mode\":true}", true, true, true },
    { "{\"postgresql\":{\"parameters\":{\"restart_after_crash\":\"on\"}}}", true, true, false },
};

START_TEST(one_of_several_standbys_leaves_its_restart_to_the_sidecar)
{
    struct conf_files files;
    use_settings(restarts[_i].settings);
    several_standbys = restarts[_i].several;
    render(&(struct conf_role){ .standby = restarts[_i].standby }, &files);
    ck_assert_int_eq(strstr(files.conf, "restart_after_crash = 'off'") != NULL, restarts[_i].off);
    conf_files_done(&files);
}
END_TEST

START_TEST(only_the_remote_sees_the_chosen_application_name)
{
    struct conf_role role = follower();
    struct conf_files files;
    use_settings("{\"standby_cluster\":{\"host\":\"a\",\"application_name\":\"west\"}}");
    render(&role, &files);
    ck_assert_ptr_nonnull(strstr(files.conf, "application_name=''node-1''"));
    conf_files_done(&files);
    (void)text_copy(role.upstream, sizeof(role.upstream), REMOTE_NAME);
    render(&role, &files);
    ck_assert_ptr_nonnull(strstr(files.conf, "application_name=''west''"));
    conf_files_done(&files);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("conf_render");
    TCase *tcase = tcase_create("texts");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, test_standby);
    tcase_add_test(tcase, only_the_remote_sees_the_chosen_application_name);
    tcase_add_test(tcase, test_names_of_a_primary);
    tcase_add_test(tcase, test_end_blockers);
    tcase_add_test(tcase, test_tls);
    tcase_add_loop_test(tcase, one_of_several_standbys_leaves_its_restart_to_the_sidecar, 0,
                        sizeof(restarts) / sizeof(restarts[0]));
    tcase_add_loop_test(tcase, only_marked_lines_require_tls_and_only_of_a_server_that_has_it, 0,
                        sizeof(client_tls) / sizeof(client_tls[0]));
    tcase_add_test(tcase, only_a_plain_initdb_with_tls_begins_with_the_requirement);
    tcase_add_test(tcase, test_foreign_file);
    tcase_add_test(tcase, test_passwords);
    tcase_add_test(tcase, test_kept_config);
    tcase_add_test(tcase, test_url);
    tcase_add_test(tcase, test_place);
    tcase_add_test(tcase, test_remote_logins);
    tcase_add_test(tcase, test_hostaddr);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
