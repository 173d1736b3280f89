#include "controller/members/disk_usage.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "cluster/rest.h"

enum { POLL_MS = 5000, ANSWER_MS = 4000, VALID_MS = 20000, ARCHIVE_BEHIND_S = 30 };

static bool find_sample(const char *metrics, const char *line_start, const char *labels_end,
                        uint64_t *ret_value)
{
    for (const char *line = strstr(metrics, line_start); line != NULL;
         line = strstr(line + 1, line_start)) {
        const char *found =
            memmem(line + 1, strcspn(line + 1, "\n"), labels_end, strlen(labels_end));
        if (found != NULL) {
            char *end;
            *ret_value = strtoull(found + strlen(labels_end), &end, 10);
            return *end == '\n';
        }
    }
    return false;
}

struct volume disk_usage_parse(const char *metrics, enum claim_kind kind)
{
    auto_text struct text label = text_newf(LIMIT_NAME, "volume=\"%s\"} ", claim_kind_name(kind));
    struct volume volume = { .size = 0 };
    bool found =
        find_sample(metrics, "\npgvigil_disk_size_bytes{", text_str(&label), &volume.size) &&
        find_sample(metrics, "\npgvigil_disk_free_bytes{", text_str(&label), &volume.free);
    return found && volume.free <= volume.size ? volume : (struct volume){ .size = 0 };
}

enum archive_state disk_usage_parse_archive(const char *metrics)
{
    uint64_t primary, replica, pending, lag_s;
    if (!find_sample(metrics, "\npatroni_primary{", "} ", &primary) ||
        !find_sample(metrics, "\npatroni_replica{", "} ", &replica) ||
        !find_sample(metrics, "\npgvigil_archive_pending_files{", "} ", &pending) ||
        !find_sample(metrics, "\npgvigil_archive_lag_seconds{", "} ", &lag_s))
        return ARCHIVE_UNKNOWN;
    if (primary == 1 ? lag_s >= ARCHIVE_BEHIND_S : pending > 0)
        return ARCHIVE_BEHIND;
    return replica == 1 ? ARCHIVE_COMPLETE : ARCHIVE_CURRENT;
}

static void on_metrics(void *arg, const struct http_result *result)
{
    struct disk_reading *reading = arg;
    if (result->code == ERR_OK && result->status == 200) {
        for (enum claim_kind kind = CLAIM_DATA; kind < CLAIM_KINDS; kind++)
            reading->usage[kind] = disk_usage_parse(result->body, kind);
        reading->archive = disk_usage_parse_archive(result->body);
        reading->valid_until = mono_add(reading->sent, VALID_MS);
    }
    reading->call = http_call_free(reading->call);
}

void disk_usage_poll(struct disk_usage *disks, const struct rest *rest,
                     const struct rollout_view *view)
{
    for (size_t i = 0; i < view->pods->n; i++) {
        const struct pod *pod = &view->pods->pod[i];
        int ordinal = pod_ordinal(view->set, pod->name);
        if (ordinal < 0 || ordinal >= LIMIT_MEMBERS)
            continue;
        struct disk_reading *reading = &disks->readings[ordinal];
        if (strcmp(reading->pod_uid, pod->uid) != 0) { /* it may have other volumes */
            http_call_free(reading->call);
            *reading = (struct disk_reading){ 0 };
            memcpy(reading->pod_uid, pod->uid, sizeof(reading->pod_uid));
        }
        const struct member *member = cluster_member(view->cluster, pod->name);
        if (member == NULL || reading->call != NULL ||
            mono_diff(view->now, reading->sent) < POLL_MS)
            continue;
        const struct rest_request request = { .api_url = member->api_url,
                                              .method = "GET",
                                              .path = REST_METRICS,
                                              .timeout_ms = ANSWER_MS };
        reading->sent = view->now;
        reading->call = rest_send(rest, &request, on_metrics, reading);
    }
}

void disk_usage_fill_view(const struct disk_usage *disks, struct mono now,
                          struct storage_view *storage)
{
    for (size_t i = 0; i < LIMIT_MEMBERS; i++) {
        const struct disk_reading *reading = &disks->readings[i];
        storage->members[i].archive =
            mono_before(now, reading->valid_until) ? reading->archive : ARCHIVE_UNKNOWN;
        for (enum claim_kind kind = CLAIM_DATA; kind < CLAIM_KINDS; kind++)
            storage->members[i].usage[kind] = mono_before(now, reading->valid_until)
                                                  ? reading->usage[kind]
                                                  : (struct volume){ .size = 0 };
    }
}

void disk_usage_done(struct disk_usage *disks)
{
    for (size_t i = 0; i < LIMIT_MEMBERS; i++)
        disks->readings[i].call = http_call_free(disks->readings[i].call);
}
