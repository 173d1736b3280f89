#include "sidecar/observe/drift_watch.h"

#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/url.h"
#include "cluster/drift_json.h"
#include "cluster/keys.h"
#include "cluster/rest.h"
#include "cluster/tls_json.h"
#include "sidecar/core/health/lasting_drift.h"
#include "json/json.h"

enum {
    FIRST_MS = 20000,
    PERIOD_MS = 60000,
    SLACK_MS = 5000,
    LOGIN_MS = 10000,
    FORMAT_WITH_LOGIN = 11, /* the first pgvigil_format whose members have REST_LOGIN */
};

struct login_test {
    struct drift_watch *watch;
    char member[LIMIT_NAME];
    struct http_call *call;
};

struct drift_watch {
    struct drift_watch_spec spec;
    struct source *timer;
    struct drift_sides found[DRIFT_KINDS]; /* by the round that is under way */
    struct login_test tests[LIMIT_MEMBERS];
    size_t n_tests, n_open;
    struct lasting_drift drift;
};

static void end_round(struct drift_watch *watch)
{
    char text[DRIFT_TEXT_MAX];
    for (int kind = 0; kind < DRIFT_KINDS; kind++)
        if (drift_exists(&watch->found[kind]) && !drift_exists(&watch->drift.sides[kind]))
            log_info("files: %s; this raises an alarm if it lasts for an hour",
                     drift_describe((enum drift_kind)kind, &watch->found[kind], text));
    lasting_drift_note(&watch->drift, watch->found, loop_now(watch->spec.loop));
    source_arm_with_slack(watch->timer, PERIOD_MS, SLACK_MS);
}

/* Any other response, or none, says nothing about the password, so a refusal stands. */
static void on_login(void *arg, const struct http_result *result)
{
    struct login_test *test = arg;
    struct drift_watch *watch = test->watch;
    if (result->code == ERR_OK && (result->status == 200 || result->status == 401))
        drift_add(&watch->found[DRIFT_PASSWORD], test->member, result->status == 200);
    else if (names_has(&watch->drift.sides[DRIFT_PASSWORD].without, test->member))
        drift_add(&watch->found[DRIFT_PASSWORD], test->member, false);
    test->call = http_call_free(test->call);
    if (--watch->n_open == 0)
        end_round(watch);
}

/* The previous password is not tried, because a member that still has it is the one to find. */
static void start_login_test(struct drift_watch *watch, const char *member, const json_t *key)
{
    const struct config *config = *watch->spec.config;
    auto_text struct text url = text_new(2 * LIMIT_URL);
    if (watch->n_tests == LIMIT_MEMBERS || json_int_at(key, "pgvigil_format") < FORMAT_WITH_LOGIN ||
        !url_with_path(&url, json_string_or_empty(key, "api_url"), REST_LOGIN))
        return;
    struct login_test *test = &watch->tests[watch->n_tests++];
    *test = (struct login_test){ .watch = watch };
    (void)text_copy(test->member, sizeof(test->member), member);
    const struct http_request request = {
        .url = text_str(&url),
        .member = test->member,
        .timeout_ms = LOGIN_MS,
        .tls = watch->spec.tls,
        .upgrade = config->tls.use.report.takes_https || tls_key_takes_https(key),
        .user = config->ctl.username,
        .password = config->ctl.password,
        .new_connection = true,
    };
    watch->n_open++;
    test->call = http_start(watch->spec.http, &request, on_login, test);
}

static void read_keys(struct drift_watch *watch, const char *prefix)
{
    const struct cluster *cluster = watch->spec.cluster;
    const char *leader = cluster_value(cluster, KEY_LEADER), *self = cluster_self(cluster);
    struct cluster_key key = { .name = "" };
    while (cluster_next(cluster, prefix, key.name, &key)) {
        const char *member = key.name + strlen(prefix);
        auto_json json_t *value = json_parse_or_null(key.value, key.len);
        drift_add_sections(watch->found, member, json_object_get(value, MEMBER_SECTIONS));
        if (text_equal(leader, self) != text_equal(leader, member))
            start_login_test(watch, member, value);
    }
}

static void begin_round(void *arg)
{
    struct drift_watch *watch = arg;
    if (cluster_value(watch->spec.cluster, KEY_LEADER) == NULL) { /* no login would be tested */
        source_arm_with_slack(watch->timer, FIRST_MS, SLACK_MS);
        return;
    }
    memset(watch->found, 0, sizeof(watch->found));
    watch->n_tests = 0;
    drift_add(&watch->found[DRIFT_PASSWORD], cluster_self(watch->spec.cluster), true);
    read_keys(watch, KEY_MEMBERS);
    read_keys(watch, KEY_WITNESS);
    if (watch->n_open == 0)
        end_round(watch);
}

void drift_watch_add_alarm(const struct drift_watch *watch, struct alarms *alarms)
{
    lasting_drift_raise_alarm(&watch->drift, loop_now(watch->spec.loop), alarms);
}

struct drift_watch *drift_watch_new(const struct drift_watch_spec *spec)
{
    struct drift_watch *watch = mem_struct(struct drift_watch);
    watch->spec = *spec;
    watch->timer = loop_timer(spec->loop, begin_round, watch);
    source_arm_with_slack(watch->timer, FIRST_MS, SLACK_MS);
    return watch;
}

struct drift_watch *drift_watch_free(struct drift_watch *watch)
{
    if (watch == NULL)
        return NULL;
    for (size_t i = 0; i < watch->n_tests; i++)
        http_call_free(watch->tests[i].call);
    source_free(watch->timer);
    free(watch);
    return NULL;
}
