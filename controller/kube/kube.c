#include "controller/kube/kube.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "controller/kube/config.h"

enum {
    RELOAD_MS = 60000, /* the kubelet renews a token when a fifth of its lifetime is left */
    RELOAD_AFTER_401_MS = 1000, /* avoids a tight loop of reloads */
    CONNECT_MS = 3000,
};

/* A reload of the credentials in the thread pool. The loop source owns it while it runs. */
struct reload {
    struct kube *kube;
    struct kube_config *found;
    struct err err;
};

struct kube {
    struct loop *loop;
    struct http *http;
    struct kube_config *config;
    struct http_tls *tls;
    char *ns;
    char *authorization; /* the Authorization header, or NULL */
    struct source *timer;
    struct source *work;
    bool warned;
    const char *failing_watch;
    char watch_failure[ERR_TEXT_MAX + LIMIT_NAME];
    struct mono watch_failure_until;
};

/* ---- credentials ----------------------------------------------------------------------------- */

static void adopt_config(struct kube *kube, struct kube_config *config)
{
    const struct http_tls_pem pem = {
        .ca = config->ca, .cert = config->cert, .key = config->key, .insecure = config->insecure
    };
    kube_config_free(kube->config);
    http_tls_free(kube->tls);
    free(kube->authorization);
    kube->config = config;
    kube->tls = http_tls_new(&pem);
    kube->authorization = NULL;
    if (config->token == NULL)
        return;
    struct text header = text_newf(LIMIT_HTTP_HEADER, "Authorization: Bearer %s", config->token);
    kube->authorization = text_take(&header);
}

static void reload_credentials(void *arg)
{
    struct reload *work = arg;
    (void)kube_config_load(&work->found, &work->err);
}

static void reload_free(void *arg)
{
    struct reload *work = arg;
    kube_config_free(work->found);
    free(work);
}

static void reload_done(void *arg)
{
    struct reload *work = arg;
    struct kube *kube = work->kube;
    kube->work = source_free(kube->work);
    source_arm_in(kube->timer, RELOAD_MS);
    if (work->found == NULL) {
        if (!kube->warned)
            log_warn("kubernetes: could not reload the credentials: %s; keeping the previous ones",
                     work->err.text);
        kube->warned = true;
    } else {
        kube->warned = false;
        if (!kube_config_equal(work->found, kube->config)) {
            log_info("kubernetes: loaded a new token or new certificates");
            adopt_config(kube, take(work->found));
        }
    }
    reload_free(work);
}

static void on_reload_timer(void *arg)
{
    struct kube *kube = arg;
    if (kube->work != NULL)
        return;
    struct reload *work = mem_struct(struct reload);
    work->kube = kube;
    kube->work = loop_work(kube->loop, reload_credentials, reload_done, reload_free, work);
}

enum err_code kube_new(struct loop *loop, struct http *http, struct kube **ret_kube,
                       struct err *err)
{
    struct kube_config *config;
    enum err_code code = kube_config_load(&config, err);
    if (code != ERR_OK)
        return err_wrap(err, "kubernetes");
    struct kube *kube = mem_struct(struct kube);
    kube->loop = loop;
    kube->http = http;
    kube->ns = mem_strdup(config->ns);
    adopt_config(kube, config);
    kube->timer = loop_timer(loop, on_reload_timer, kube);
    source_arm_in(kube->timer, RELOAD_MS);
    *ret_kube = kube;
    return ERR_OK;
}

struct kube *kube_free(struct kube *kube)
{
    if (kube == NULL)
        return NULL;
    source_free(kube->work);
    source_free(kube->timer);
    kube_config_free(kube->config);
    http_tls_free(kube->tls);
    free(kube->authorization);
    free(kube->ns);
    free(kube);
    return NULL;
}

const char *kube_namespace(const struct kube *kube)
{
    return kube->ns;
}

/* ---- requests -------------------------------------------------------------------------------- */

struct http_call *kube_send(struct kube *kube, const struct kube_request *request,
                            http_done_fn *done, void *arg)
{
    auto_text struct text url =
        text_newf(LIMIT_HTTP_HEADER, "%s%s", kube->config->server, request->path);
    auto_text struct text body = json_to_text(request->body, LIMIT_HTTP_BODY);
    bool patch = text_equal(request->method, "PATCH");
    const char *patch_type = request->strategic
                                 ? "Content-Type: application/strategic-merge-patch+json"
                                 : "Content-Type: application/merge-patch+json";
    static const char agent[] = "User-Agent: pgvigil-controller/" PGVIGIL_VERSION;
    const char *headers[] = {
        "Accept: application/json", agent, patch ? patch_type : "Content-Type: application/json",
        kube->authorization,        NULL,
    };
    const struct http_request http = {
        .method = request->method,
        .url = url.overflow ? "" : text_str(&url),
        .headers = headers,
        .body = request->body != NULL ? text_str(&body) : NULL,
        .body_len = body.len,
        .timeout_ms = request->timeout_ms,
        .connect_timeout_ms = CONNECT_MS,
        .tls = kube->tls,
        .line = request->line,
    };
    return http_start(kube->http, &http, done, arg);
}

struct http_call *kube_get(struct kube *kube, int64_t timeout_ms, http_done_fn *done, void *arg,
                           const char *format, ...)
{
    auto_text struct text path = text_new(LIMIT_PATH);
    va_list args;
    va_start(args, format);
    text_vaddf(&path, format, args);
    va_end(args);
    const struct kube_request request = { .path = text_str(&path), .timeout_ms = timeout_ms };
    return kube_send(kube, &request, done, arg);
}

static enum err_code status_to_err_code(int status)
{
    if (status / 100 == 2)
        return ERR_OK;
    if (status == 404 || status == 410)
        return ERR_NOT_FOUND;
    if (status == 409)
        return ERR_CONFLICT;
    return status == 429 || status >= 500 ? ERR_UNREACHABLE : ERR_REFUSED;
}

enum err_code kube_response_to_err_code(struct kube *kube, const struct http_result *result,
                                        struct err *err)
{
    if (result->code != ERR_OK)
        return err_set(err, result->code, "kubernetes: %s", result->error);
    enum err_code code = status_to_err_code(result->status);
    if (code == ERR_OK)
        return ERR_OK;
    if (result->status == 401)
        source_arm_in(kube->timer, RELOAD_AFTER_401_MS);
    auto_json json_t *status = json_parse_or_null(result->body, result->body_len);
    const char *message = json_string_at(status, "message");
    return err_set(err, code, "kubernetes: %d: %.300s", result->status,
                   message != NULL ? message : "no message");
}

enum err_code kube_parse_response(struct kube *kube, const struct http_result *result,
                                  const char *name, json_t **ret_json, struct err *err)
{
    enum err_code code = kube_response_to_err_code(kube, result, err);
    return code != ERR_OK ? code : json_parse(result->body, result->body_len, name, ret_json, err);
}

int64_t kube_retry_ms(const struct http_result *result, int64_t usual_ms)
{
    int64_t asked_ms = result->status >= 400 ? result->retry_after_ms : 0;
    if (asked_ms > KUBE_RETRY_AFTER_MAX_MS)
        asked_ms = KUBE_RETRY_AFTER_MAX_MS;
    return asked_ms > usual_ms ? asked_ms : usual_ms;
}

int64_t kube_status_retry_ms(const json_t *status)
{
    const json_t *details = json_object_get(status, "details");
    int64_t seconds = json_int_at(details, "retryAfterSeconds");
    if (seconds > KUBE_RETRY_AFTER_MAX_MS / 1000)
        return KUBE_RETRY_AFTER_MAX_MS;
    return seconds > 0 ? seconds * 1000 : 0;
}

void kube_note_watch_failure(struct kube *kube, const char *what, const char *why, int64_t valid_ms)
{
    if (kube_watch_failure(kube) == NULL) { /* a changing text would cause an Event each time */
        kube->failing_watch = what;
        (void)snprintf(kube->watch_failure, sizeof(kube->watch_failure), "%s: %s", what, why);
    }
    if (kube->failing_watch == what)
        kube->watch_failure_until = mono_add(loop_now(kube->loop), valid_ms);
}

const char *kube_watch_failure(const struct kube *kube)
{
    return mono_before(loop_now(kube->loop), kube->watch_failure_until) ? kube->watch_failure
                                                                        : NULL;
}
