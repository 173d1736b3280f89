#include "controller/members/rest.h"

#include <stdlib.h>

#include "base/clean.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/url.h"
#include "settings/password.h"

enum { REST_MS = 30000, CONNECT_MS = 3000 }; /* a switchover responds only when it is done */

struct rest {
    struct http *http;
    const char *user;
    char *password;       /* NULL: not known */
    char *previous;       /* for a member that does not have the new password yet */
    struct http_tls *tls; /* NULL for plain HTTP */
};

struct rest *rest_new(struct http *http, const char *user)
{
    struct rest *rest = mem_struct(struct rest);
    rest->http = http;
    rest->user = user;
    return rest;
}

struct rest *rest_free(struct rest *rest)
{
    if (rest == NULL)
        return NULL;
    http_tls_free(rest->tls);
    free(rest->password);
    free(rest->previous);
    free(rest);
    return NULL;
}

void rest_set_password(struct rest *rest, const char *password)
{
    char *clean = NULL;
    if (password == NULL || password_trim_and_validate(password, &clean, NULL) != ERR_OK ||
        text_equal(clean, rest->password)) {
        free(clean);
        return;
    }
    free(rest->previous);
    rest->previous = rest->password;
    rest->password = clean;
    /* A member that reads the password from its environment keeps a trailing newline. */
    if (rest->previous == NULL && !text_equal(clean, password))
        rest->previous = mem_strdup(password);
}

void rest_set_tls(struct rest *rest, struct http_tls *tls)
{
    http_tls_free(rest->tls);
    rest->tls = tls;
}

struct http_call *rest_send(const struct rest *rest, const struct rest_request *rest_request,
                            http_done_fn *done, void *arg)
{
    auto_text struct text url = text_new(LIMIT_PATH);
    auto_text struct text text = json_to_text(rest_request->body, LIMIT_API_BODY);
    static const struct member nobody;
    const struct member *member = rest_request->member != NULL ? rest_request->member : &nobody;
    (void)url_with_path(&url, member->api_url, rest_request->path);
    static const char *const headers[] = { "Content-Type: application/json", NULL };
    const struct http_request request = {
        .method = rest_request->method,
        .url = text_str(&url),
        .member = member->name,
        .upgrade = member->takes_https,
        .headers = headers,
        .body = rest_request->body != NULL ? text_str(&text) : NULL,
        .body_len = text.len,
        .timeout_ms = rest_request->timeout_ms > 0 ? rest_request->timeout_ms : REST_MS,
        .connect_timeout_ms = CONNECT_MS,
        .tls = rest->tls,
        .user = rest->password != NULL ? rest->user : NULL,
        .password = rest->password,
        .previous_password = rest->previous,
    };
    return http_start(rest->http, &request, done, arg);
}

enum err_code rest_response_to_err_code(const struct http_result *result, struct err *err)
{
    if (result->code != ERR_OK)
        return err_set(err, result->code, "REST: %s", result->error);
    if (result->status / 100 == 2)
        return ERR_OK;
    enum err_code code = result->status >= 500 ? ERR_UNREACHABLE : ERR_REFUSED;
    return err_set(err, code, "REST: %d: %.300s", result->status, result->body);
}
