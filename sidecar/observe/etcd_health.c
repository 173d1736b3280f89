#include "sidecar/observe/etcd_health.h"

#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "etcd/members.h"

enum {
    CALM_MS = 30000,
    TROUBLE_MS = 5000, /* between questions while there is no space, or a sign of trouble */
    ASK_MS = 2000,
};

struct etcd_health {
    struct etcd_health_spec spec;
    struct source *timer;
    struct etcd_call *call;
    int endpoint; /* the one asked last */
    struct mono asked;
    const char *trouble;
};

static const char no_space[] =
    "failover impossible: etcd's database space is exceeded (NOSPACE); run "
    "\"etcdctl compact REVISION\", \"etcdctl defrag\" and \"etcdctl alarm disarm\"";

static void on_status(void *arg, const struct etcd_status_result *result)
{
    struct etcd_health *health = arg;
    bool full = strstr(result->errors, "NOSPACE") != NULL;
    bool answered = result->outcome.code == ERR_OK;
    health->call = etcd_call_free(health->call);
    source_arm_in(health->timer, full || !answered ? TROUBLE_MS : CALM_MS);
    if (!answered || full == (health->trouble != NULL))
        return;
    health->trouble = full ? no_space : NULL;
    if (full)
        log_error("etcd: %s", no_space);
    else
        log_info("etcd: the NOSPACE alarm is cleared; failover is possible again");
    health->spec.changed(health->spec.arg);
}

static void ask(void *arg)
{
    struct etcd_health *health = arg;
    if (health->call != NULL)
        return;
    health->asked = loop_now(health->spec.loop);
    health->endpoint = etcd_endpoint_after(health->spec.etcd, health->endpoint);
    struct etcd_how how = { .timeout_ms = ASK_MS, .endpoint = health->endpoint };
    health->call = etcd_status(health->spec.etcd, how, on_status, health);
}

static void on_sign(void *arg)
{
    struct etcd_health *health = arg;
    if (health->call == NULL)
        source_arm_at(health->timer, mono_add(health->asked, TROUBLE_MS));
}

struct etcd_health *etcd_health_new(const struct etcd_health_spec *spec)
{
    struct etcd_health *health = mem_struct(struct etcd_health);
    health->spec = *spec;
    health->endpoint = ETCD_ANY;
    health->timer = loop_timer(spec->loop, ask, health);
    source_arm_in(health->timer, TROUBLE_MS);
    etcd_on_sign(spec->etcd, on_sign, health);
    return health;
}

struct etcd_health *etcd_health_free(struct etcd_health *health)
{
    if (health == NULL)
        return NULL;
    etcd_on_sign(health->spec.etcd, NULL, NULL);
    etcd_call_free(health->call);
    source_free(health->timer);
    free(health);
    return NULL;
}

const char *etcd_health_trouble(const struct etcd_health *health)
{
    return health != NULL ? health->trouble : NULL;
}
