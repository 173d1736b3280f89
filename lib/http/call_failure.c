/* Records why a call failed, either in the transfer or in the preceding DNS look-up. */
#include "http_internal.h"

void http_call_fail(struct http_call *call, enum err_code code, const char *text)
{
    call->failed = true;
    err_set(&call->failure, code, "%s", text);
}

void http_call_reject(struct http_call *call, enum err_code code, const char *text)
{
    http_call_fail(call, code, text);
    call->finished = true;
    source_trigger(call->http->defer);
}
