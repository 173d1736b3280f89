/* Runs one etcd request: endpoint choice, login, timeouts and retries. etcd.h states the rules. */
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "etcd_internal.h"

enum {
    WARNING_MS = 60000,
    PAUSE_MS = 100,      /* pause between rounds over all endpoints */
    MIN_ATTEMPT_MS = 50, /* no attempt starts with less time left */
    LOGINS_MAX = 2,      /* logins per call, in case etcd also rejects new tokens */
};

static void on_call_timer(void *arg);
static void send_to_endpoint(struct etcd_call *call, int endpoint);
/* Sends the request, or makes it wait for a token or an endpoint. */
static void call_send_or_wait(struct etcd_call *call);
/* Fails the call. The owner's callback runs later, from the loop. */
static void call_fail(struct etcd_call *call, enum etcd_failure failure, enum err_code code,
                      const char *error);

/* --- login --- */

/* A login exchanges the user name and password for a token. All calls wait for the same login. A
 * rejected token is discarded, so the next call logs in again. */
enum { LOGIN_MS = 3000 };

bool login_needed(const struct etcd *etcd)
{
    return etcd->user != NULL && etcd->token == NULL && !etcd->auth_disabled;
}

void login_discard_token(struct etcd *etcd)
{
    if (etcd->token != NULL)
        explicit_bzero(etcd->token, strlen(etcd->token));
    free(etcd->token);
    etcd->token = NULL;
    etcd->auth_disabled = false;
}

static struct etcd_call *next_call_awaiting_login(const struct etcd *etcd)
{
    for (struct etcd_call *call = etcd->first; call != NULL; call = call->next)
        if (call->state == CALL_AWAITING_LOGIN)
            return call;
    return NULL;
}

static void start_login(struct etcd *etcd);

/* Stores the new auth token, and resumes or fails the calls that waited for it. Their callbacks run
 * later, from the loop. */
static void on_login(struct etcd_call *login, const struct etcd_outcome *outcome,
                     const json_t *reply)
{
    struct etcd *etcd = login->etcd;
    struct etcd_call *call;
    etcd->login = NULL;
    const char *token = json_string_at(reply, "token");
    if (outcome->code == ERR_OK && token != NULL)
        etcd->token = mem_strdup(token);
    else if (outcome->code != ERR_OK && strstr(outcome->error, "authentication is not enabled"))
        etcd->auth_disabled = true;
    bool refused = outcome->code != ERR_UNREACHABLE && outcome->code != ERR_TIMEOUT;
    while (refused && (call = next_call_awaiting_login(etcd)) != NULL) {
        if (login_needed(etcd))
            call_fail(call, ETCD_FAIL_LOGIN, ERR_REFUSED, outcome->error);
        else
            call_send_or_wait(call);
    }
    if (next_call_awaiting_login(etcd) != NULL)
        start_login(etcd);
    etcd_call_free(login);
}

static void start_login(struct etcd *etcd)
{
    auto_text struct text body = text_new(LIMIT_HTTP_HEADER);
    text_add(&body, "{\"name\":");
    json_write_string(&body, etcd->user);
    text_add(&body, ",\"password\":");
    json_write_string(&body, etcd->password == NULL ? "" : etcd->password);
    text_add(&body, "}");
    struct call_spec spec = { .path = "/v3/auth/authenticate",
                              .read = true, /* safe to repeat: a second token is harmless */
                              .login = true,
                              .reply = on_login };
    etcd->login =
        call_start(etcd, spec, (struct etcd_options){ LOGIN_MS, ETCD_ANY }, "%s", text_str(&body));
}

static void finish_call(struct etcd_call *call, const struct etcd_outcome *outcome,
                        const json_t *json)
{
    call->state = CALL_DONE;
    call->http = http_call_free(call->http);
    if (call->timer != NULL)
        source_disarm(call->timer);
    if (call->released)
        etcd_call_free(call);
    else
        call->reply(call, outcome, json);
}

static void finish_with_error(struct etcd_call *call)
{
    struct err error = call->error;
    const char *url =
        call->endpoint == ETCD_ANY ? NULL : etcd_endpoint_url(call->etcd, call->endpoint);
    if (url != NULL)
        err_wrap(&error, "etcd %s", url);
    finish_call(call,
                &(struct etcd_outcome){ .code = call->error.code,
                                        .failure = call->failure,
                                        .error = error.text,
                                        .endpoint = call->endpoint },
                NULL);
}

static void set_state_and_timer(struct etcd_call *call, enum call_state state, struct mono at)
{
    call->state = state;
    if (call->timer == NULL)
        call->timer = loop_timer(call->etcd->loop, on_call_timer, call);
    source_arm_at(call->timer, at);
}

static void call_fail(struct etcd_call *call, enum etcd_failure failure, enum err_code code,
                      const char *error)
{
    call->failure = failure;
    err_set(&call->error, code, "%s", error);
    set_state_and_timer(call, CALL_FAILING, loop_now(call->etcd->loop));
}

static int64_t remaining_ms(const struct etcd_call *call)
{
    return mono_diff(call->deadline, loop_now(call->etcd->loop));
}

/* --- retries --- */

static int count_untried_endpoints(const struct etcd_call *call)
{
    int count = 0;
    for (int i = 0; i < LIMIT_ENDPOINTS; i++)
        if (call->etcd->endpoints[i] != NULL && (call->tried & (1U << i)) == 0)
            count++;
    return count;
}

/* Returns the pinned endpoint, or the first one from the current endpoint on that has not been
 * tried in this round. */
static int choose_endpoint(const struct etcd_call *call)
{
    if (call->pinned != ETCD_ANY)
        return call->pinned;
    int endpoint = etcd_endpoint_current(call->etcd);
    for (int i = 0; i < LIMIT_ENDPOINTS && endpoint != ETCD_ANY; i++) {
        if ((call->tried & (1U << endpoint)) == 0)
            return endpoint;
        endpoint = etcd_endpoint_after(call->etcd, endpoint);
    }
    return ETCD_ANY;
}

static void pause_before_next_round(struct etcd_call *call)
{
    call->tried = 0;
    struct mono end = mono_add(loop_now(call->etcd->loop), PAUSE_MS);
    set_state_and_timer(call, CALL_RETRY_WAIT, mono_min(end, call->deadline));
}

/* Handles a call that has no usable endpoint. It retries later, unless it is pinned to one. */
static void wait_for_endpoint(struct etcd_call *call)
{
    if (call->pinned != ETCD_ANY) {
        call_fail(call, ETCD_FAIL_NO_ANSWER, ERR_UNREACHABLE, "no such endpoint");
        return;
    }
    err_set(&call->error, ERR_UNREACHABLE, "no endpoint is known");
    call->failure = ETCD_FAIL_NO_ANSWER;
    pause_before_next_round(call);
}

static void call_send_or_wait(struct etcd_call *call)
{
    if (!call->login && login_needed(call->etcd)) {
        set_state_and_timer(call, CALL_AWAITING_LOGIN, call->deadline);
        if (call->etcd->login == NULL)
            start_login(call->etcd);
        return;
    }
    int endpoint = choose_endpoint(call);
    if (etcd_endpoint_url(call->etcd, endpoint) != NULL)
        send_to_endpoint(call, endpoint);
    else
        wait_for_endpoint(call);
}

/* A request may be retried on the next endpoint if it certainly had no effect, or is safe to
 * repeat. */
static bool may_retry(const struct etcd_call *call, const struct etcd_outcome *outcome)
{
    if (call->pinned != ETCD_ANY)
        return false;
    return outcome->code == ERR_UNREACHABLE || (outcome->code == ERR_TIMEOUT && call->read);
}

static void retry_call(struct etcd_call *call)
{
    if (remaining_ms(call) < MIN_ATTEMPT_MS) {
        finish_with_error(call);
    } else if (count_untried_endpoints(call) > 0) {
        call_send_or_wait(call);
    } else {
        pause_before_next_round(call);
    }
}

/* If etcd rejected the token or now requires one, discards the token. Returns true if the call
 * should then log in and be sent again. */
static bool prepare_new_login(struct etcd_call *call, const struct etcd_outcome *outcome)
{
    bool token = outcome->failure == ETCD_FAIL_TOKEN || outcome->failure == ETCD_FAIL_LOGIN;
    if (!token || call->login || call->etcd->user == NULL || call->logins >= LOGINS_MAX)
        return false;
    call->logins++;
    login_discard_token(call->etcd);
    return remaining_ms(call) >= MIN_ATTEMPT_MS;
}

/* Logs a malformed response, rate-limited, because most callers retry without logging it. */
static void warn_unexpected_response(const struct etcd_call *call)
{
    struct etcd *etcd = call->etcd;
    const char *url = etcd_endpoint_url(etcd, call->endpoint);
    if (url == NULL || mono_before(call->sent, etcd->next_warning))
        return;
    etcd->next_warning = mono_add(call->sent, WARNING_MS);
    log_warn("etcd: unexpected response from %s%s: %s", url, call->path, call->error.text);
}

static void handle_outcome(struct etcd_call *call, struct etcd_outcome *outcome, const json_t *json,
                           const struct err *error)
{
    outcome->endpoint = call->endpoint;
    if (outcome->code == ERR_OK) {
        note_response_term(call->etcd, outcome->header.raft_term);
        outcome->error = "";
        finish_call(call, outcome, json);
        return;
    }
    call->failure = outcome->failure;
    call->error = *error;
    if (outcome->code == ERR_PROTOCOL)
        warn_unexpected_response(call);
    if (outcome->code == ERR_UNREACHABLE || outcome->code == ERR_TIMEOUT ||
        outcome->code == ERR_PROTOCOL)
        endpoint_failed(call->etcd, call->endpoint);
    else if (outcome->failure == ETCD_FAIL_NO_SPACE)
        etcd_notify_health_listeners(call->etcd);
    if (prepare_new_login(call, outcome)) {
        call->tried = 0;
        call_send_or_wait(call);
    } else if (may_retry(call, outcome)) {
        retry_call(call);
    } else {
        finish_with_error(call);
    }
}

/* True if the body may hold the password or token, as when a proxy's error page quotes them. */
static bool body_contains_secret(const struct etcd_call *call, const struct http_result *result)
{
    if (call->login)
        return strstr(result->body, "password") != NULL;
    return call->etcd->token != NULL && strstr(result->body, call->etcd->token) != NULL;
}

static void on_http_done(void *arg, const struct http_result *result)
{
    struct etcd_call *call = arg;
    struct etcd_outcome outcome = { 0 };
    struct err error = { 0 };
    auto_json json_t *json = NULL;
    reply_read(result, &outcome, &json, &error);
    if (outcome.code == ERR_PROTOCOL && body_contains_secret(call, result))
        err_set(&error, ERR_PROTOCOL, "HTTP status %d (the body may contain credentials)",
                result->status);
    if (call->stream && outcome.code == ERR_OK) { /* a stream that ended without a line */
        outcome.code = err_set(&error, ERR_TIMEOUT, "the stream ended without a response");
        outcome.failure = ETCD_FAIL_NO_ANSWER;
    }
    call->http = http_call_free(call->http);
    handle_outcome(call, &outcome, json, &error);
}

/* The first line is the response. The rest of the stream is drained in the background, so that the
 * caller does not wait and the connection can be reused. */
static void on_stream_line(void *arg, const char *line, size_t len)
{
    struct etcd_call *call = arg;
    struct etcd_outcome outcome = { 0 };
    struct err error = { 0 };
    auto_json json_t *json = NULL;
    reply_read_line(line, len, &outcome, &json, &error);
    call->http = http_call_abandon(call->http);
    handle_outcome(call, &outcome, json, &error);
}

/* Only an etcd with users needs the Accept header, to tell that the gateway's certificate is not
 * the caller's. With --client-cert-auth it makes etcd write a warning for each request, which the
 * guard drops. Managed etcd does not get it, so that no request waits for the log where etcd allows that. */
const char *accept_header(const struct etcd *etcd)
{
    return etcd->managed ? "Accept:" : "Accept: */*";
}

static void send_to_endpoint(struct etcd_call *call, int endpoint)
{
    struct etcd *etcd = call->etcd;
    int64_t left = remaining_ms(call);
    int untried = count_untried_endpoints(call);
    /* A write may use all the remaining time, because it cannot be retried once sent. Only its
     * connect timeout is shortened. */
    int64_t share = call->pinned != ETCD_ANY || untried < 2 ? left : left / untried;
    auto_text struct text url =
        text_newf(2 * LIMIT_URL, "%s%s", etcd->endpoints[endpoint], call->path);
    auto_text struct text authorization = text_new(LIMIT_HTTP_HEADER);
    if (etcd->token != NULL && !call->login)
        text_addf(&authorization, "Authorization: %s", etcd->token);
    const char *headers[] = { "Content-Type: application/json", accept_header(etcd),
                              authorization.len > 0 ? authorization.data : NULL, NULL };
    call->endpoint = endpoint;
    call->tried |= 1U << endpoint;
    call->state = CALL_SENT;
    call->sent = clock_mono();
    etcd->requests++;
    call->http = http_start(etcd->http,
                            &(struct http_request){ .method = "POST",
                                                    .url = text_str(&url),
                                                    .headers = headers,
                                                    .body = call->body,
                                                    .body_len = call->body_len,
                                                    .timeout_ms = call->read ? share : left,
                                                    .connect_timeout_ms = share,
                                                    .tls = etcd->tls,
                                                    .line = call->stream ? on_stream_line : NULL },
                            on_http_done, call);
}

static void on_call_timer(void *arg)
{
    struct etcd_call *call = arg;
    switch (call->state) {
    case CALL_AWAITING_LOGIN:
        err_set(&call->error, ERR_UNREACHABLE, "authentication timed out");
        call->failure = ETCD_FAIL_NO_ANSWER;
        finish_with_error(call);
        break;
    case CALL_RETRY_WAIT:
        if (remaining_ms(call) < MIN_ATTEMPT_MS)
            finish_with_error(call);
        else
            call_send_or_wait(call);
        break;
    case CALL_FAILING:
        finish_with_error(call);
        break;
    case CALL_SENT:
    case CALL_DONE:
        break;
    }
}

struct etcd_call *call_start(struct etcd *etcd, struct call_spec spec, struct etcd_options options,
                             const char *format, ...)
{
    struct text body = text_new(LIMIT_HTTP_BODY);
    va_list args;
    va_start(args, format);
    text_vaddf(&body, format, args);
    va_end(args);

    struct etcd_call *call = mem_struct(struct etcd_call);
    call->etcd = etcd;
    call->next = etcd->first;
    if (call->next != NULL)
        call->next->prev = call;
    etcd->first = call;
    call->path = spec.path;
    call->body_len = body.len;
    call->body = text_take(&body);
    call->read = spec.read;
    call->stream = spec.stream;
    call->login = spec.login;
    call->reply = spec.reply;
    call->done = spec.done;
    call->arg = spec.arg;
    call->pinned = options.endpoint;
    call->endpoint = ETCD_ANY;
    call->deadline = mono_add(clock_mono(), options.timeout_ms);
    call_send_or_wait(call);
    return call;
}

struct etcd_call *etcd_call_free(struct etcd_call *call)
{
    if (call == NULL)
        return NULL;
    if (call->prev != NULL)
        call->prev->next = call->next;
    else
        call->etcd->first = call->next;
    if (call->next != NULL)
        call->next->prev = call->prev;
    http_call_free(call->http);
    source_free(call->timer);
    free(call->body);
    free(call);
    return NULL;
}

struct etcd_call *etcd_call_abandon(struct etcd_call *call)
{
    if (call == NULL)
        return NULL;
    if (call->state == CALL_DONE)
        return etcd_call_free(call);
    call->released = true;
    return NULL;
}
