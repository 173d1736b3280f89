/* "upgrade" rehearses a major upgrade on this machine with pgvigil-upgrade, asks the leader about
 * the members, and then requests the upgrade and waits for it. */
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/mem.h"
#include "cluster/alarm.h"
#include "cluster/keys.h"
#include "cluster/member.h"
#include "cluster/operation_json.h"
#include "cluster/rest.h"
#include "cluster/upgrade_json.h"
#include "ctl/alarms.h"
#include "ctl/operation.h"
#include "ctl/upgrade_request.h"
#include "program/subprocess.h"
#include "settings/config.h"
#include "settings/password.h"

enum { METRICS_MS = 5000, CALL_MS = 30000 };
enum { DEFAULT_HOLD_S = 30, DIGITS_MAX = 6 };
/* Where no hold limits the pause, an upgrade is undone only if it is far slower than predicted. */
enum { SLOW_FACTOR = 5, SLOW_EXTRA_S = 300 };

#define NO_LEADER "the cluster has no leader; run \"pgvigilctl doctor\""

/* ---- the rehearsal ---- */

static void export_unless_null(const char *name, const char *value)
{
    if (value != NULL)
        (void)setenv(name, value, 1);
}

/* On the leader, connects as its sidecar does: pg_hba may admit the superuser from nowhere else. */
static void export_address(const struct config *config, const json_t *leader)
{
    char path[LIMIT_PATH], hosts[LIMIT_URL], host[LIMIT_PATH];
    auto_text struct text pid_file = text_new(LIMIT_FILE);
    int port = json_int_at(leader, "port") != 0 ? (int)json_int_at(leader, "port") : 5432;
    (void)text_copy(host, sizeof(host), json_string_or_empty(leader, "host"));
    if (config != NULL && text_equal(config->name, json_string_at(leader, "name")) &&
        config->postgresql.data_dir != NULL && config->postgresql.listen != NULL &&
        file_read(path_join(path, config->postgresql.data_dir, "postmaster.pid"), &pid_file,
                  NULL) == ERR_OK &&
        config_split_address(config->postgresql.listen, 5432, hosts, &port)) {
        char *rest = pid_file.data, *socket_dir = NULL;
        for (int line = 1; line <= 5; line++)
            socket_dir = strsep(&rest, "\n");
        if (config->postgresql.use_unix_socket && socket_dir != NULL && socket_dir[0] == '/')
            (void)text_copy(host, sizeof(host), socket_dir);
        else
            (void)config_local_address(hosts, host);
    }
    auto_text struct text number = text_newf(LIMIT_NAME, "%d", port);
    (void)setenv("PGHOST", host, 1);
    (void)setenv("PGPORT", text_str(&number), 1);
    (void)unsetenv("PGHOSTADDR");
    (void)unsetenv("PGSERVICE");
}

static enum err_code export_login(const struct config *config, struct err *err)
{
    const struct config_login *login = &config->postgresql.superuser;
    auto_free char *password = NULL;
    if (login->password_file != NULL &&
        password_read_file(login->password_file, &password, err) != ERR_OK)
        return ERR_INVALID;
    export_unless_null("PGUSER", login->username);
    export_unless_null("PGPASSWORD", password != NULL ? password : login->password);
    export_unless_null("PGDATABASE", config->postgresql.database);
    export_unless_null("PGSSLMODE", login->sslmode);
    export_unless_null("PGSSLKEY", login->sslkey);
    export_unless_null("PGVIGIL_SUPERUSER_SSLPASSWORD", login->sslpassword);
    export_unless_null("PGSSLCERT", login->sslcert);
    export_unless_null("PGSSLROOTCERT", login->sslrootcert);
    export_unless_null("PGSSLCRL", login->sslcrl);
    export_unless_null("PGSSLCRLDIR", login->sslcrldir);
    export_unless_null("PGGSSENCMODE", login->gssencmode);
    export_unless_null("PGKRBSRVNAME", login->krbsrvname);
    export_unless_null("PGCHANNELBINDING", login->channel_binding);
    return ERR_OK;
}

/* The configuration, if it is that of a data member of this cluster. */
static const struct config *member_config(const struct ctl *ctl)
{
    const struct config *config = ctl->config;
    return config != NULL && text_equal(config->scope, ctl->scope) &&
                   json_at_path(config->tree, "postgresql.authentication.superuser") != NULL
               ? config
               : NULL;
}

static void add_program(const struct config *config, struct command_line *command)
{
    char path[LIMIT_PATH];
    auto_free char *self = realpath("/proc/self/exe", NULL);
    auto_free char *directory =
        self != NULL ? mem_strndup(self, (size_t)(strrchr(self, '/') - self)) : NULL;
    if (config != NULL && config->upgrade_program != NULL && file_exists(config->upgrade_program))
        command_add(command, "%s", config->upgrade_program);
    else if (directory != NULL && file_exists(path_join(path, directory, "pgvigil-upgrade")))
        command_add(command, "%s", path);
    else
        command_add(command, "pgvigil-upgrade");
}

static struct text list_member_slots(const struct ctl_cluster *cluster)
{
    const json_t *members = json_object_get(cluster->cluster, "members");
    struct text list = text_new(LIMIT_FILE);
    for (size_t i = 0; i < json_array_size(members); i++) {
        char slot[LIMIT_NAME];
        member_slot_name(json_string_or_empty(json_array_get(members, i), "name"), slot);
        text_addf(&list, "%s,", slot);
    }
    return list;
}

static int print_line(void *, const char *line)
{
    if (text_starts_with(line, "error: "))
        ctl_fail("%s", line + strlen("error: "));
    else
        puts(line);
    (void)fflush(stdout);
    return 0;
}

/* Returns the exit status. `ret_result` is set if the rehearsal ran to its end. */
static int rehearse(const struct ctl *ctl, const struct ctl_cluster *cluster, long hold_s,
                    json_t **ret_result)
{
    const struct config *config = member_config(ctl);
    auto_command struct command_line command = { .n = 0 };
    auto_text struct text output = text_new(LIMIT_CTL_OUTPUT);
    const struct subprocess_spec spec = { &command, NULL, &output, print_line, .own_group = true };
    struct err err;
    sigset_t before;
    int status = CTL_FAILED;
    export_address(config, ctl_cluster_leader(cluster));
    if (config != NULL && export_login(config, &err) != ERR_OK)
        return ctl_fail("%s", err.text);
    const char *user = getenv("PGUSER"), *scratch = getenv("TMPDIR");
    add_program(config, &command);
    command_add(&command, "check");
    command_add(&command, "--json");
    command_add(&command, "--to=%s", ctl->args.to);
    command_add(&command, "--hold=%ld", hold_s);
    command_add(&command, "--accept=%s", ctl->args.accept != NULL ? ctl->args.accept : "");
    auto_text struct text slots = list_member_slots(cluster);
    command_add(&command, "--member-slots=%s", text_str(&slots));
    if (user != NULL)
        command_add(&command, "--user=%s", user);
    if (scratch != NULL && scratch[0] == '/')
        command_add(&command, "--scratch=%s", scratch);
    (void)sigprocmask(SIG_BLOCK, NULL, &before);
    subprocess_catch_signals();
    enum err_code code = subprocess_run(&spec, &status, &err);
    (void)sigprocmask(SIG_SETMASK, &before, NULL);
    if (code != ERR_OK)
        return ctl_fail("%s", err.text);
    *ret_result = json_parse_or_null(text_str(&output), output.len);
    if (status > CTL_USAGE || (status == CTL_OK && *ret_result == NULL))
        return ctl_fail("pgvigil-upgrade exited with status %d and no result", status);
    return status;
}

/* ---- the request ---- */

/* The leader knows whether there are poolers, but not their hold_timeout. */
static long find_hold_s(struct ctl *ctl, const char *api_url)
{
    if (ctl->args.hold != NULL)
        return strtol(ctl->args.hold, NULL, 10);
    auto_answer struct ctl_answer answer =
        ctl_rest_request(ctl, "GET", api_url, "/metrics", NULL, METRICS_MS);
    const char *sample = strstr(answer.body, "\npgvigil_poolers{");
    const char *value = sample != NULL ? strstr(sample, "} ") : NULL;
    bool none = answer.status == 200 && (value == NULL || strtol(value + 2, NULL, 10) == 0);
    return none ? 0 : DEFAULT_HOLD_S;
}

static json_t *request_body(const struct ctl_args *args, const json_t *rehearsal, long hold_s)
{
    auto_free char *words = mem_strdup(args->accept);
    json_t *accept = json_array();
    bool held = hold_s > 0;
    for (char *rest = words, *word; (word = strsep(&rest, ",")) != NULL;)
        if (text_equal(word, "pause"))
            held = false;
        else if (word[0] != '\0')
            json_array_append_new(accept, json_string(word));
    json_int_t slow_s =
        (json_int_t)((double)SLOW_FACTOR * json_number_value(json_object_get(rehearsal, "pause"))) +
        SLOW_EXTRA_S;
    return json_pack("{s:I,s:I,s:o,s:o,s:b}", "to", (json_int_t)strtol(args->to, NULL, 10),
                     "max_pause", held ? (json_int_t)hold_s : slow_s, "accept", accept, "id",
                     json_sprintf("upgrade-%llx", (unsigned long long)clock_wall().ms), "check",
                     true);
}

static struct text describe_refusal(const struct ctl_answer *answer)
{
    if (answer->code != ERR_OK)
        return text_newf(LIMIT_FILE,
                         "%s: %s; \"pgvigilctl operations\" shows whether an upgrade has begun",
                         answer->url, answer->error);
    if (answer->status == 404 || answer->status == 501)
        return text_newf(
            LIMIT_FILE,
            "the leader cannot do major upgrades; update pgvigil on every member first");
    if (answer->status == 401 || answer->status == 403)
        return text_newf(LIMIT_FILE,
                         "%s (status %d); use a configuration with restapi.authentication",
                         answer->body, answer->status);
    return text_newf(LIMIT_FILE, "the leader refuses the upgrade: %s", answer->body);
}

static int report_refusal(const struct ctl_answer *answer)
{
    auto_text struct text refusal = describe_refusal(answer);
    return ctl_fail("%s", text_str(&refusal));
}

/* A repeated command must not succeed while the standbys are still being cloned. */
static bool find_unfinished_upgrade(struct ctl *ctl, const char *api_url,
                                    struct operation *ret_operation)
{
    auto_json json_t *records = ctl_operation_list(ctl, api_url);
    for (size_t i = 0; i < json_array_size(records); i++)
        if (operation_from_json(json_array_get(records, i), ret_operation, NULL) == ERR_OK &&
            ret_operation->kind == OPERATION_UPGRADE &&
            ret_operation->outcome == OPERATION_PENDING &&
            text_equal(ret_operation->target, ctl->args.to))
            return true;
    return false;
}

static int request_and_wait(struct ctl *ctl, const struct ctl_cluster *cluster, json_t *body,
                            const json_t *afterwards)
{
    struct operation operation;
    json_object_del(body, "check");
    auto_answer struct ctl_answer answer =
        ctl_upgrade_ask(ctl, ctl_member_url(ctl_cluster_leader(cluster)), REST_UPGRADE, body);
    if (!ctl_operation_from_answer(&answer, &operation))
        return report_refusal(&answer);
    return ctl_upgrade_wait(ctl, cluster, ctl_member_url(ctl_cluster_leader(cluster)), &operation,
                            afterwards);
}

static bool is_number(const char *text, long least)
{
    size_t digits = strspn(text, "0123456789");
    return digits > 0 && digits <= DIGITS_MAX && text[digits] == '\0' &&
           strtol(text, NULL, 10) >= least;
}

static bool check_arguments(const struct ctl_args *args)
{
    if (args->to == NULL || !is_number(args->to, 1))
        ctl_fail("upgrade requires a major version, such as --to 18");
    else if (args->hold != NULL && !is_number(args->hold, 0))
        ctl_fail("--hold: expected a number of seconds");
    else if (args->timeout != NULL && !is_number(args->timeout, 1))
        ctl_fail("--timeout: expected a positive number of seconds");
    else if (args->cluster_only && !args->check)
        ctl_fail("--cluster-only requires --check");
    else if (args->format == CTL_JSON && !args->cluster_only)
        ctl_fail("-f json requires --cluster-only");
    else
        return true;
    return false;
}

static void print_effect_on_clients(long hold_s, const json_t *body)
{
    if (hold_s == 0)
        puts("There is no pooler, so clients are disconnected for the pause.");
    else
        printf("Poolers are expected to hold their clients for up to %ld s (--hold).\n", hold_s);
    printf("If the pause would exceed %lld s, the old version serves again.\n",
           (long long)json_int_at(body, "max_pause"));
    (void)fflush(stdout);
}

/* ---- --cluster-only: for a place without PostgreSQL, and before the members have the programs ---- */

/* Returns an empty text if there is no obstacle. */
static struct text find_cluster_obstacle(struct ctl *ctl, const struct ctl_cluster *cluster)
{
    json_t *members = json_object_get(cluster->cluster, "members"), *member, *alarm;
    const json_t *leader = ctl_cluster_leader(cluster);
    size_t i, j;
    ctl_alarms_fetch(ctl, members);
    json_array_foreach (members, i, member)
        json_array_foreach (json_object_get(member, "alarms"), j, alarm)
            if (text_equal(json_string_at(alarm, "code"), alarm_name(ALARM_VERSION_MISMATCH)))
                return text_newf(LIMIT_FILE, "%s reports version-mismatch; restore its image first",
                                 json_string_or_empty(member, "name"));
    if (leader == NULL)
        return text_newf(LIMIT_FILE, NO_LEADER);
    auto_json json_t *body = request_body(&ctl->args, NULL, 0);
    json_object_set_new(body, "programs", json_false());
    auto_answer struct ctl_answer answer =
        ctl_upgrade_ask(ctl, ctl_member_url(leader), REST_UPGRADE, body);
    return answer.code == ERR_OK && answer.status == 200 ? text_new(LIMIT_FILE)
                                                         : describe_refusal(&answer);
}

static void on_record(void *arg, const struct etcd_range_result *result)
{
    auto_free char *value =
        result->n_kvs > 0 ? mem_strndup(result->kvs[0].value, result->kvs[0].value_len) : NULL;
    *(struct upgrade *)arg = upgrade_from_json(value, 0);
}

/* Whether etcd shows that the data has the wanted version. That needs no running primary. */
static bool is_upgraded(struct ctl *ctl)
{
    struct upgrade record = { .phase = UPGRADE_NONE };
    struct err err;
    if (ctl->etcd == NULL)
        return false;
    auto_text struct text key = text_newf(LIMIT_PATH, "%s" KEY_UPGRADE, ctl->prefix);
    const struct etcd_options options = { .timeout_ms = CALL_MS, .endpoint = ETCD_ANY };
    (void)ctl_etcd_range(ctl, (struct etcd_range){ .key = text_str(&key) }, options, on_record,
                         &record, &err);
    return upgrade_known_major(&record) == strtol(ctl->args.to, NULL, 10);
}

static int check_cluster_only(struct ctl *ctl, const struct ctl_cluster *cluster)
{
    auto_text struct text obstacle = find_cluster_obstacle(ctl, cluster);
    if (obstacle.len > 0)
        text_make_printable(obstacle.data);
    if (ctl->args.format == CTL_JSON) {
        auto_text struct text slots = list_member_slots(cluster);
        auto_json json_t *report =
            json_pack("{s:s?,s:b,s:s}", "obstacle", obstacle.data, "upgraded", is_upgraded(ctl),
                      "member_slots", text_str(&slots));
        auto_text struct text text = json_to_text(report, LIMIT_CTL_OUTPUT);
        puts(text_str(&text));
    } else if (obstacle.len == 0) {
        puts("Success: the leader finds no obstacle; programs and schema were not checked");
    }
    return obstacle.len > 0 ? ctl_fail("%s", text_str(&obstacle)) : CTL_OK;
}

int ctl_cmd_upgrade(struct ctl *ctl)
{
    auto_cluster struct ctl_cluster cluster = { 0 };
    auto_json json_t *rehearsal = NULL;
    if (!check_arguments(&ctl->args))
        return CTL_USAGE;
    if (!ctl_cluster_load_or_report(ctl, &cluster))
        return CTL_FAILED;
    if (ctl->args.cluster_only)
        return check_cluster_only(ctl, &cluster);
    const json_t *leader = ctl_cluster_leader(&cluster);
    if (leader == NULL)
        return ctl_fail(NO_LEADER);
    struct operation unfinished;
    if (!ctl->args.check && find_unfinished_upgrade(ctl, ctl_member_url(leader), &unfinished))
        return ctl_upgrade_wait(ctl, &cluster, ctl_member_url(leader), &unfinished, NULL);
    /* The leader would refuse too, but only after the rehearsal. */
    if (cluster.pause && !ctl->args.check && !is_upgraded(ctl))
        return ctl_fail("the cluster is paused; run \"pgvigilctl resume\"");
    long hold_s = find_hold_s(ctl, ctl_member_url(leader));
    int status = rehearse(ctl, &cluster, hold_s, &rehearsal);
    if (rehearsal == NULL || json_int_at(rehearsal, "from") == json_int_at(rehearsal, "to"))
        return status;
    auto_json json_t *body = request_body(&ctl->args, rehearsal, hold_s);
    auto_answer struct ctl_answer answer =
        ctl_upgrade_ask(ctl, ctl_member_url(leader), REST_UPGRADE, body);
    if (answer.code != ERR_OK || answer.status != 200)
        return report_refusal(&answer);
    if (status != CTL_OK)
        return status;
    print_effect_on_clients(hold_s, body);
    if (ctl->args.check) {
        printf("Success: the cluster can be upgraded to PostgreSQL %s\n", ctl->args.to);
        return CTL_OK;
    }
    if (!ctl_confirm(ctl, "A completed upgrade cannot be undone. Upgrade to PostgreSQL %s?",
                     ctl->args.to))
        return ctl_fail("Aborted upgrade");
    return request_and_wait(ctl, &cluster, body, json_object_get(rehearsal, "afterwards"));
}
