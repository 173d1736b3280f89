#include "controller/members/member_alarms.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/alarm.h"
#include "cluster/rest.h"
#include "controller/members/rest.h"

enum { POLL_MS = 3000, ANSWER_MS = 3000, VALID_MS = 9000 /* less than ROLLOUT_HEALTHY_MS */ };

struct reading {
    char member[LIMIT_NAME];
    struct http_call *call;
    struct mono sent;
    struct mono valid_until;
    bool failed;
};

struct member_alarms {
    const struct rest *rest;
    struct reading readings[LIMIT_MEMBERS]; /* in the order of the cluster's members */
};

static bool has_rollout_blocking_alarm(const json_t *status)
{
    size_t at;
    const json_t *alarm;
    json_array_foreach (json_object_get(json_object_get(status, "pgvigil"), "alarms"), at, alarm) {
        const char *code = json_string_at(alarm, "code");
        if (text_equal(code, alarm_name(ALARM_VERSION_MISMATCH)) ||
            text_equal(code, alarm_name(ALARM_START_FAILED)) ||
            text_equal(code, alarm_name(ALARM_TLS_REFUSED)) ||
            text_equal(code, alarm_name(ALARM_CONFIG_REJECTED)))
            return true;
    }
    return false;
}

/* Reads a member's alarms from its response to GET /patroni, whatever the HTTP status. */
static void on_status(void *arg, const struct http_result *result)
{
    struct reading *reading = arg;
    reading->call = http_call_free(reading->call);
    auto_json json_t *status =
        result->code == ERR_OK ? json_parse_or_null(result->body, result->body_len) : NULL;
    if (status == NULL) {
        log_debug("fleet: cannot read the alarms of %s (status %d): %s", reading->member,
                  result->status, result->error);
        return;
    }
    reading->failed = has_rollout_blocking_alarm(status);
    reading->valid_until = mono_add(reading->sent, VALID_MS);
}

static void reset_member_poll(struct reading *reading, const char *member)
{
    http_call_free(reading->call);
    *reading = (struct reading){ 0 };
    (void)text_copy(reading->member, sizeof(reading->member), member);
}

void member_alarms_poll(struct member_alarms *alarms, const struct cluster_view *cluster,
                        struct mono now)
{
    for (size_t i = 0; i < cluster->n_members; i++) {
        const struct member *member = &cluster->members[i];
        struct reading *reading = &alarms->readings[i];
        if (strcmp(reading->member, member->name) != 0)
            reset_member_poll(reading, member->name);
        if (reading->call != NULL || mono_diff(now, reading->sent) < POLL_MS)
            continue;
        const struct rest_request request = { .api_url = member->api_url,
                                              .method = "GET",
                                              .path = REST_PATRONI,
                                              .timeout_ms = ANSWER_MS };
        reading->sent = now;
        reading->call = rest_send(alarms->rest, &request, on_status, reading);
    }
}

void member_alarms_forget(struct member_alarms *alarms)
{
    for (size_t i = 0; i < LIMIT_MEMBERS; i++)
        reset_member_poll(&alarms->readings[i], "");
}

void member_alarms_fill_rollout_view(const struct member_alarms *alarms, struct rollout_view *view)
{
    for (size_t i = 0; i < view->cluster->n_members; i++) {
        const char *name = view->cluster->members[i].name;
        const struct reading *reading = &alarms->readings[i];
        if (strcmp(reading->member, name) != 0 || !mono_before(view->now, reading->valid_until))
            names_add(&view->unchecked, name);
        else if (reading->failed)
            names_add(&view->failed, name);
    }
}

struct member_alarms *member_alarms_new(const struct rest *rest)
{
    struct member_alarms *alarms = mem_struct(struct member_alarms);
    alarms->rest = rest;
    return alarms;
}

struct member_alarms *member_alarms_free(struct member_alarms *alarms)
{
    if (alarms != NULL)
        member_alarms_forget(alarms);
    free(alarms);
    return NULL;
}
