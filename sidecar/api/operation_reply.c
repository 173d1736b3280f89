/* The reply to a request that begins an operation. */
#include "base/clean.h"
#include "cluster/operation_json.h"
#include "cluster/rest.h"
#include "sidecar/api/routes.h"
#include "json/json.h"

void api_pending_reply_operation(struct api_pending *pending, const struct operation *record,
                                 bool async, int status, const char *text)
{
    auto_json json_t *json = operation_to_json(record);
    auto_text struct text body = text_new(LIMIT_FILE);
    json_write_python(&body, json);
    api_pending_reply_header(pending, async ? 202 : status, async ? text_str(&body) : text,
                             HEADER_OPERATION, record->id);
}
