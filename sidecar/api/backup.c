#include "sidecar/api/backup.h"

#include "cluster/backup.h"

struct reply api_get_backup(const struct api_state *state, const struct request *request)
{
    (void)request;
    return state->backup != NULL ? reply_json(200, state->backup)
                                 : reply_text(404, BACKUP_DISABLED);
}

struct reply api_post_backup(const struct api_state *state, const struct request *request)
{
    const json_t *type = json_object_get(request->json, "type");
    const json_t *since = json_object_get(request->json, "since");
    if (json_object_size(request->json) > (size_t)(type != NULL) + (since != NULL))
        return reply_text(400, "unknown key; the keys are type and since");
    if (type != NULL && backup_type_parse(json_string_value(type)) == BACKUP_NONE)
        return reply_text(400, "type must be full, diff or incr");
    if (since != NULL && !json_is_integer(since))
        return reply_text(400, "since must be a time in seconds since 1970");
    if (state->witness)
        return reply_text(503, "this member is a witness; ask the leader");
    return reply_with_control_request(API_BACKUP);
}

json_t *backup_summary(const struct api_state *state)
{
    json_t *summary = json_copy(state->backup);
    json_object_del(summary, "backups");
    json_object_del(summary, "request");
    json_object_del(summary, "queued");
    return summary;
}
