/* Constructors for handlers' replies, and access to query parameters. */
#include <stdarg.h>
#include <string.h>

#include "base/limits.h"
#include "base/mem.h"
#include "sidecar/api/routes.h"
#include "json/json.h"

void reply_done(struct reply *reply)
{
    free(reply->body);
    json_decref(reply->control_body);
    *reply = (struct reply){ 0 };
}

struct reply reply_bare(int status)
{
    return (struct reply){ .status = status, .kind = REPLY_BARE };
}

struct reply reply_text(int status, const char *text)
{
    return (struct reply){ .status = status, .kind = REPLY_TEXT, .body = mem_strdup(text) };
}

struct reply reply_textf(int status, const char *format, ...)
{
    struct text text = text_new(LIMIT_HTTP_BODY);
    va_list args;
    va_start(args, format);
    text_vaddf(&text, format, args);
    va_end(args);
    return (struct reply){ .status = status, .kind = REPLY_TEXT, .body = text_take(&text) };
}

struct reply reply_from_text_buffer(int status, enum reply_kind kind, struct text *body)
{
    if (!body->overflow)
        return (struct reply){ .status = status, .kind = kind, .body = text_take(body) };
    text_done(body);
    return reply_textf(500, "the response would exceed %zu bytes", body->max);
}

struct reply reply_json(int status, const json_t *json)
{
    struct text text = text_new(LIMIT_HTTP_BODY);
    json_write_python(&text, json);
    return reply_from_text_buffer(status, REPLY_JSON, &text);
}

struct reply reply_with_control_request(enum api_control_kind kind)
{
    return (struct reply){ .control = { .kind = kind } };
}

/* Returns an error page's explanation. patronictl needs the exact 501 text to try POST
 * /failover. */
static const char *status_explanation(int status)
{
    switch (status) {
    case 400:
        return "Bad request syntax or unsupported method";
    case 411:
        return "Client must specify Content-Length";
    case 413:
        return "Entity is too large";
    case 501:
        return "Server does not support this operation";
    case 502:
        return "Invalid responses from another server/proxy";
    default:
        return "The request could not be served";
    }
}

struct reply reply_html(int status, const char *message)
{
    struct text text = text_new(LIMIT_HTTP_BODY);
    text_addf(&text,
              "<!DOCTYPE HTML>\n<html lang=\"en\"><head><meta charset=\"utf-8\">"
              "<title>Error response</title></head>\n<body><h1>Error response</h1>\n"
              "<p>Error code: %d</p>\n<p>Message: %s.</p>\n"
              "<p>Error code explanation: %d - %s.</p></body></html>\n",
              status, message, status, status_explanation(status));
    return (struct reply){ .status = status, .kind = REPLY_HTML, .body = text_take(&text) };
}

const char *request_arg(const struct request *request, const char *name)
{
    for (size_t i = 0; i < request->n_args; i++)
        if (strcmp(request->args[i].name, name) == 0)
            return request->args[i].value;
    return NULL;
}

bool request_add_arg(struct request *request, char *text)
{
    char *equals = strchr(text, '=');
    if (equals == NULL || equals[1] == '\0' || request->n_args == REQUEST_ARGS)
        return false;
    *equals = '\0';
    if (request_arg(request, text) != NULL)
        return false;
    request->args[request->n_args++] = (struct request_arg){ .name = text, .value = equals + 1 };
    return true;
}
