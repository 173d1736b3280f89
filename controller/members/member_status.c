#include "controller/members/member_status.h"

#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "cluster/alarm.h"
#include "cluster/rest.h"

enum {
    POLL_MS = 3000,
    ANSWER_MS = 4000,
    ALARMS_VALID_MS = 9000, /* less than ROLLOUT_HEALTHY_MS */
    STORAGE_VALID_MS = 20000,
    ARCHIVE_BEHIND_S = 30,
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

/* Every release has these names. A member that cannot reach its leader is in none of the steps, and
 * a new pod may be its repair. */
static bool is_rewinding(const json_t *status)
{
    const char *step = json_text_at_path(status, "pgvigil.step");
    return text_equal(step, "crash recovery") || text_equal(step, "await leader's checkpoint") ||
           text_equal(step, "pg_rewind");
}

static struct volume read_volume(const json_t *volume)
{
    json_int_t size = json_int_at(volume, "size"), available = json_int_at(volume, "free");
    if (!json_is_integer(json_object_get(volume, "free")) || available < 0 || available > size)
        return (struct volume){ .size = 0 };
    return (struct volume){ .size = (uint64_t)size, .free = (uint64_t)available };
}

static enum archive_state read_archive(const json_t *body)
{
    const json_t *pending = json_at_path(body, "details.archive_pending");
    const json_t *lag_s = json_at_path(body, "details.archive_lag_seconds");
    enum member_role role = member_role_from_name(json_string_or_empty(body, "role"));
    if (!json_is_integer(pending) || !json_is_integer(lag_s))
        return ARCHIVE_UNKNOWN;
    if (role == MEMBER_ROLE_PRIMARY ? json_integer_value(lag_s) >= ARCHIVE_BEHIND_S
                                    : json_integer_value(pending) > 0)
        return ARCHIVE_BEHIND;
    return role == MEMBER_ROLE_REPLICA ? ARCHIVE_COMPLETE : ARCHIVE_CURRENT;
}

struct member_report member_report_from_json(const json_t *body)
{
    struct member_report report = { .failed = has_rollout_blocking_alarm(body),
                                    .rewinding = is_rewinding(body),
                                    .major = (int)(json_int_at(body, "server_version") / 10000),
                                    .archive = read_archive(body) };
    const json_t *volumes = json_at_path(body, "details.volumes");
    for (enum claim_kind kind = CLAIM_DATA; kind < CLAIM_KINDS; kind++)
        report.usage[kind] = read_volume(json_object_get(volumes, claim_kind_name(kind)));
    return report;
}

static void on_status(void *arg, const struct http_result *result)
{
    struct member_reading *reading = arg;
    auto_json json_t *body =
        result->code == ERR_OK ? json_parse_or_null(result->body, result->body_len) : NULL;
    if (body != NULL) {
        reading->report = member_report_from_json(body);
        reading->alarms_valid_until = mono_add(reading->sent, ALARMS_VALID_MS);
        reading->storage_valid_until = mono_add(reading->sent, STORAGE_VALID_MS);
    } else {
        log_debug("fleet: cannot read the status of pod %s (status %d): %s", reading->pod_uid,
                  result->status, result->error);
    }
    reading->asked = true;
    reading->call = http_call_free(reading->call);
}

void member_status_poll(struct member_status *status, const struct rest *rest,
                        const struct rollout_view *view)
{
    for (int i = 0; i < LIMIT_MEMBERS; i++) {
        const struct pod *pod = rollout_pod_at(view, i);
        struct member_reading *reading = &status->readings[i];
        if (pod == NULL)
            continue;
        if (strcmp(reading->pod_uid, pod->uid) != 0) {
            http_call_free(reading->call);
            *reading = (struct member_reading){ 0 };
            memcpy(reading->pod_uid, pod->uid, sizeof(reading->pod_uid));
        }
        const struct member *member = cluster_member(view->cluster, pod->name);
        if (member == NULL || reading->call != NULL ||
            mono_diff(view->now, reading->sent) < POLL_MS)
            continue;
        const struct rest_request request = { .member = member,
                                              .method = "GET",
                                              .path = REST_PATRONI "?details=1",
                                              .timeout_ms = ANSWER_MS };
        reading->sent = view->now;
        reading->call = rest_send(rest, &request, on_status, reading);
    }
}

void member_status_forget_alarms(struct member_status *status)
{
    for (int i = 0; i < LIMIT_MEMBERS; i++) {
        struct member_reading *reading = &status->readings[i];
        reading->call = http_call_free(reading->call);
        reading->asked = false;
        reading->sent = reading->alarms_valid_until = (struct mono){ 0 };
    }
}

void member_status_fill_view(const struct member_status *status, struct rollout_view *view,
                             struct storage_view *storage)
{
    static const struct member_report unknown = { .archive = ARCHIVE_UNKNOWN };
    view->failed.n = view->rewinding.n = view->unchecked.n = 0;
    view->leader_major = 0;
    for (int i = 0; i < LIMIT_MEMBERS; i++) {
        const struct member_reading *reading = &status->readings[i];
        const struct pod *pod = rollout_pod_at(view, i);
        /* The next pod of that name may have other volumes and settings. */
        bool valid = pod != NULL && strcmp(reading->pod_uid, pod->uid) == 0 &&
                     mono_before(view->now, reading->storage_valid_until);
        const struct member_report *report = valid ? &reading->report : &unknown;
        storage->members[i].archive = report->archive;
        memcpy(storage->members[i].usage, report->usage, sizeof(report->usage));
        if (pod == NULL || cluster_member(view->cluster, pod->name) == NULL)
            continue;
        if (strcmp(pod->name, view->cluster->leader) == 0)
            view->leader_major = report->major;
        if (report->rewinding || !reading->asked)
            names_add(&view->rewinding, pod->name);
        if (!valid || !mono_before(view->now, reading->alarms_valid_until))
            names_add(&view->unchecked, pod->name);
        else if (report->failed)
            names_add(&view->failed, pod->name);
    }
}
