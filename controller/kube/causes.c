#include "controller/kube/causes.h"

#include <string.h>

#include "base/log.h"

enum { POLL_MS = 15000, ANSWER_MS = 5000, EVENTS_MAX = 200 };

/* Returns 0 for an Event that explains nothing. A claim without a class, or whose provisioner does
 * not run, gets only Normal Events. */
static int weight_of(const json_t *event)
{
    const char *reason = json_string_or_empty(event, "reason");
    if (text_equal(json_string_at(event, "reportingComponent"), KUBE_FIELD_MANAGER))
        return text_equal(reason, "ReplacementDelayed") ? 2 : 0;
    if (text_equal(json_string_at(event, "type"), "Warning"))
        return text_equal(reason, "FailedScheduling") ? 0 : 2; /* the pod's status has that */
    return text_equal(reason, "FailedBinding") || text_equal(reason, "ExternalProvisioning") ||
           text_equal(reason, "Pulling");
}

static void on_events(void *arg, const struct http_result *result)
{
    struct causes *causes = arg;
    auto_json json_t *list = NULL;
    struct err err;
    if (kube_parse_response(causes->kube, result, "events", &list, &err) != ERR_OK)
        log_debug("kubernetes: could not list Events: %s", err.text);
    size_t at;
    const json_t *event, *best = NULL;
    json_array_foreach (json_object_get(list, "items"), at, event) {
        bool later = strcmp(json_string_or_empty(event, "lastTimestamp"),
                            json_string_or_empty(best, "lastTimestamp")) >= 0;
        if (weight_of(event) > weight_of(best) ||
            (best != NULL && weight_of(event) == weight_of(best) && later))
            best = event;
    }
    (void)text_copy(causes->asking->text, sizeof(causes->asking->text),
                    json_string_or_empty(best, "message"));
    causes->asking->answered = true;
    causes->call = http_call_free(causes->call);
}

const char *causes_lookup(struct causes *causes, const char *uid, struct mono now)
{
    struct cause *cause = &causes->entries[0]; /* the object's entry, or else the oldest */
    for (size_t i = 0; i < LIMIT_CAUSES && !text_equal(cause->uid, uid); i++)
        if (text_equal(causes->entries[i].uid, uid) ||
            mono_before(causes->entries[i].asked_at, cause->asked_at))
            cause = &causes->entries[i];
    int64_t age_ms = mono_diff(now, cause->asked_at);
    bool known = text_equal(cause->uid, uid) && age_ms < 2 * POLL_MS;
    if (causes->call == NULL && (!known || age_ms >= POLL_MS)) {
        (void)text_copy(cause->uid, sizeof(cause->uid), uid);
        cause->answered = known;
        cause->asked_at = now;
        causes->asking = cause;
        causes->call =
            kube_get(causes->kube, ANSWER_MS, on_events, causes,
                     "/api/v1/namespaces/%s/events?limit=%d&fieldSelector=involvedObject.uid%%3D%s",
                     causes->ns, EVENTS_MAX, uid);
    }
    return known && cause->answered ? cause->text : NULL;
}
