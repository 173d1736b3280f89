#include <string.h>

#include "base/clean.h"
#include "etcd_internal.h"

enum { EXCERPT_MAX = 200 };

static void set_outcome(struct etcd_outcome *ret_outcome, enum etcd_failure failure,
                        enum err_code code)
{
    ret_outcome->failure = failure;
    ret_outcome->code = code;
}

/* Copies the start of the body as one line of printable ASCII. */
static void copy_body_excerpt(const struct http_result *result, char to[EXCERPT_MAX + 1])
{
    size_t len = result->body_len < EXCERPT_MAX ? result->body_len : EXCERPT_MAX;
    memcpy(to, result->body, len);
    for (size_t i = 0; i < len; i++)
        if (to[i] < ' ' || to[i] > '~')
            to[i] = ' ';
    while (len > 0 && to[len - 1] == ' ')
        len--;
    to[len] = '\0';
}

/* Decodes an error body: {"code": 5, "message": "etcdserver: …"}. Streams (keepalive, watch) nest
 * it in "error", whatever the HTTP status, and etcd 3.5 then names the code "grpc_code". */
static void decode_error_reply(const json_t *json, const struct http_result *result,
                               struct etcd_outcome *ret_outcome, struct err *error)
{
    while (json_is_object(json_object_get(json, "error")))
        json = json_object_get(json, "error");
    const char *message = json_string_at(json, "message");
    const json_t *code = json_object_get(json, "code");
    if (code == NULL)
        code = json_object_get(json, "grpc_code");
    if (message == NULL && code != NULL)
        message = json_string_at(json, "error");
    if (message == NULL) {
        char body[EXCERPT_MAX + 1];
        copy_body_excerpt(result, body);
        err_set(error, ERR_PROTOCOL, "HTTP status %d: %s", result->status,
                body[0] != '\0' ? body : "(empty body)");
        set_outcome(ret_outcome, ETCD_FAIL_PROTOCOL, ERR_PROTOCOL);
        return;
    }
    enum etcd_failure failure = codec_classify_failure(json_integer_value(code), message);
    err_set(error, codec_failure_code(failure), "%s", message);
    set_outcome(ret_outcome, failure, codec_failure_code(failure));
}

static void decode_success_reply(json_t *json, struct etcd_outcome *ret_outcome, json_t **ret_json,
                                 struct err *error)
{
    struct json_reader reader = { json, "reply" };
    if (!json_is_object(json))
        err_set(error, ERR_PROTOCOL, "the reply is not an object");
    if (!json_is_object(json) || codec_read_header(reader, &ret_outcome->header, error) != ERR_OK) {
        set_outcome(ret_outcome, ETCD_FAIL_PROTOCOL, ERR_PROTOCOL);
        return;
    }
    set_outcome(ret_outcome, ETCD_FAIL_NONE, ERR_OK);
    *ret_json = json_incref(json);
}

void reply_read(const struct http_result *result, struct etcd_outcome *ret_outcome,
                json_t **ret_json, struct err *error)
{
    if (result->code != ERR_OK) {
        bool no_answer = result->code == ERR_UNREACHABLE || result->code == ERR_TIMEOUT;
        err_set(error, result->code, "%s", result->error);
        set_outcome(ret_outcome, no_answer ? ETCD_FAIL_NO_ANSWER : ETCD_FAIL_PROTOCOL,
                    result->code);
        return;
    }
    auto_json json_t *json = NULL;
    struct err not_json;
    bool parsed = json_parse(result->body, result->body_len, "reply", &json, &not_json) == ERR_OK;
    if (result->status != 200 || json_object_get(json, "error") != NULL) {
        decode_error_reply(json, result, ret_outcome, error);
    } else if (parsed) {
        decode_success_reply(json, ret_outcome, ret_json, error);
    } else {
        err_set(error, ERR_PROTOCOL, "%s", not_json.text);
        set_outcome(ret_outcome, ETCD_FAIL_PROTOCOL, ERR_PROTOCOL);
    }
}

void reply_read_line(const char *line, size_t len, struct etcd_outcome *ret_outcome,
                     json_t **ret_json, struct err *error)
{
    auto_json json_t *json = NULL;
    if (json_parse(line, len, "reply", &json, error) != ERR_OK) {
        set_outcome(ret_outcome, ETCD_FAIL_PROTOCOL, ERR_PROTOCOL);
        return;
    }
    const struct http_result result = { .status = 200, .body = line, .body_len = len };
    if (json_object_get(json, "error") != NULL)
        decode_error_reply(json, &result, ret_outcome, error);
    else
        decode_success_reply(json_object_get(json, "result"), ret_outcome, ret_json, error);
}

void reply_mark_malformed(struct etcd_outcome *outcome, const struct err *err)
{
    outcome->code = ERR_PROTOCOL;
    outcome->failure = ETCD_FAIL_PROTOCOL;
    outcome->error = err->text;
}
