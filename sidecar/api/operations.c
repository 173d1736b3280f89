/* GET /pgvigil/operations. */
#include <string.h>

#include "base/clean.h"
#include "cluster/operation_json.h"
#include "cluster/rest.h"
#include "sidecar/api/routes.h"
#include "json/json.h"

json_t *api_list_operations(const struct api_state *state)
{
    return state->operations.list != NULL ? state->operations.list(state->operations.arg)
                                          : json_array();
}

/* 503 makes the client ask a member that can see the outcome. */
static struct reply reply_record(const struct api_state *state, json_t *json)
{
    struct operation record;
    if (state->view != NULL && !state->view->dcs.reachable &&
        operation_from_json(json, &record, NULL) == ERR_OK && record.outcome == OPERATION_PENDING &&
        !operation_is_local(&record))
        return reply_text(503, "this member cannot follow the operation without etcd; ask another");
    return reply_json(200, json);
}

struct reply api_get_operations(const struct api_state *state, const struct request *request)
{
    const char *id = request->path + strlen(REST_OPERATIONS);
    auto_json json_t *list = api_list_operations(state);
    id += *id == '/';
    if (*id == '\0')
        return reply_json(200, list);
    if (!operation_id_is_valid(id))
        return reply_text(400, "invalid operation ID");
    for (size_t i = 0; i < json_array_size(list); i++)
        if (text_equal(json_string_at(json_array_get(list, i), "id"), id))
            return reply_record(state, json_array_get(list, i));
    if (state->view == NULL || !state->view->dcs.loaded)
        return reply_text(503, "this member has no such operation, and has not read etcd yet");
    auto_json json_t *lost =
        json_pack("{s:s,s:s,s:s}", "id", id, "outcome", operation_outcome_name(OPERATION_LOST),
                  "reason", "no operation with this ID is known");
    return reply_json(404, lost);
}
