#include "sidecar/observe/etcd_health.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "etcd/members.h"
#include "etcd/quota.h"

enum {
    IDLE_MS = 30000,
    URGENT_MS = 5000, /* poll interval after NOSPACE or a failed request */
    QUOTA_MS = 600000,
    REQUEST_TIMEOUT_MS = 2000,
};

struct etcd_health {
    struct etcd_health_spec spec;
    struct source *timer;
    struct etcd_call *call;
    int endpoint; /* the endpoint that was polled last */
    struct mono asked;
    const char *error;
    bool refusal_logged;

    int64_t used_bytes;
    int64_t quota_bytes; /* 0: not read yet; negative: none */
    struct http_call *quota_call;
    struct mono quota_due;
};

static const char no_space[] =
    "failover impossible: etcd's database space is exceeded (NOSPACE); run "
    "\"etcdctl compact REVISION\", \"etcdctl defrag\" and \"etcdctl alarm disarm\"";

static const char corrupt[] =
    "failover impossible: etcd has found that its members' data differ (CORRUPT); replace the member that \"etcdctl alarm list\" names, then run \"etcdctl alarm disarm\"";

/* etcd reuses the free pages of its file, so only those in use bring it closer to the quota. */
static bool is_half_full(const struct etcd_health *health)
{
    return health->quota_bytes > 0 && health->used_bytes >= health->quota_bytes / 2;
}

static void on_quota(void *arg, const struct http_result *result)
{
    struct etcd_health *health = arg;
    int64_t bytes = etcd_quota_parse(result);
    if (bytes != 0 || health->quota_bytes == 0)
        health->quota_bytes = bytes != 0 ? bytes : ETCD_DEFAULT_QUOTA_BYTES;
    if (result->code == ERR_OK)
        health->quota_due = mono_add(health->asked, QUOTA_MS);
    health->quota_call = http_call_free(health->quota_call);
}

static void record_size(struct etcd_health *health, const struct etcd_status_result *result)
{
    const struct etcd_options options = { REQUEST_TIMEOUT_MS, result->outcome.endpoint };
    health->used_bytes = result->db_used_bytes;
    if (health->quota_call == NULL &&
        (is_half_full(health) || !mono_before(health->asked, health->quota_due)))
        health->quota_call = etcd_quota_request(health->spec.etcd, options, on_quota, health);
}

static const char *find_error(const struct etcd_health *health, const char *errors)
{
    if (strstr(errors, "CORRUPT") != NULL)
        return corrupt;
    return !health->spec.managed && strstr(errors, "NOSPACE") != NULL ? no_space : NULL;
}

static void on_status(void *arg, const struct etcd_status_result *result)
{
    struct etcd_health *health = arg;
    const char *error = find_error(health, result->errors);
    bool answered = result->outcome.code == ERR_OK;
    if (result->outcome.code == ERR_REFUSED && !health->spec.managed && !health->refusal_logged) {
        health->refusal_logged = true;
        log_warn("etcd: refuses to report its status (%s), so pgvigil cannot warn when its "
                 "database is full; monitor etcd's alarms separately",
                 result->outcome.error);
    }
    if (answered && !health->spec.managed)
        record_size(health, result);
    health->call = etcd_call_free(health->call);
    source_arm_in(health->timer, error != NULL || !answered ? URGENT_MS : IDLE_MS);
    if (!answered || error == health->error)
        return;
    health->error = error;
    if (error != NULL)
        log_error("etcd: %s", error);
    else
        log_info("etcd: its alarm is cleared; failover is possible again");
    health->spec.changed(health->spec.arg);
}

static void request_status(void *arg)
{
    struct etcd_health *health = arg;
    if (health->call != NULL)
        return;
    health->asked = loop_now(health->spec.loop);
    health->endpoint = etcd_endpoint_after(health->spec.etcd, health->endpoint);
    struct etcd_options options = { .timeout_ms = REQUEST_TIMEOUT_MS,
                                    .endpoint = health->endpoint };
    health->call = etcd_status(health->spec.etcd, options, on_status, health);
}

static void on_etcd_anomaly(void *arg)
{
    struct etcd_health *health = arg;
    if (health->call == NULL)
        source_arm_at(health->timer, mono_add(health->asked, URGENT_MS));
}

struct etcd_health *etcd_health_new(const struct etcd_health_spec *spec)
{
    struct etcd_health *health = mem_struct(struct etcd_health);
    health->spec = *spec;
    health->endpoint = ETCD_ANY;
    health->timer = loop_timer(spec->loop, request_status, health);
    source_arm_in(health->timer, URGENT_MS);
    if (!spec->managed)
        etcd_set_health_listener(spec->etcd, on_etcd_anomaly, health);
    return health;
}

struct etcd_health *etcd_health_free(struct etcd_health *health)
{
    if (health == NULL)
        return NULL;
    http_call_free(health->quota_call);
    if (!health->spec.managed)
        etcd_set_health_listener(health->spec.etcd, NULL, NULL);
    etcd_call_free(health->call);
    source_free(health->timer);
    free(health);
    return NULL;
}

const char *etcd_health_warning(const struct etcd_health *health)
{
    return health != NULL ? health->error : NULL;
}

void etcd_health_add_alarm(const struct etcd_health *health, struct alarms *alarms)
{
    if (health != NULL && is_half_full(health))
        alarm_raise(
            alarms, ALARM_ETCD_SPACE_LOW,
            "etcd uses %" PRId64 " of its %" PRId64
            " MB, and there is no failover once it is full. "
            "Run \"etcdctl compact REVISION\", and start etcd with --auto-compaction-retention=1h",
            health->used_bytes >> 20, health->quota_bytes >> 20);
}
