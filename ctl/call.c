/* Blocking requests to the members and to etcd. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/url.h"
#include "cluster/rest.h"
#include "ctl/ctl.h"
#include "json/json.h"

struct blocking_call {
    struct loop *loop;
    struct ctl_answer answer;
};

static void on_done(void *arg, const struct http_result *result)
{
    struct blocking_call *blocking_call = arg;
    blocking_call->answer.code = result->code;
    blocking_call->answer.status = result->status;
    blocking_call->answer.unverified = result->unverified;
    blocking_call->answer.body = mem_strdup(result->body != NULL ? result->body : "");
    (void)text_copy(blocking_call->answer.error, sizeof(blocking_call->answer.error),
                    result->error);
    loop_stop(blocking_call->loop);
}

struct target {
    const char *api_url;
    const char *path;   /* NULL: that of api_url */
    const char *member; /* the name that the recipient must have, or "" */
};

/* A request for status is anonymous, so it needs no HTTPS: a member whose
 * certificate is rejected must not pass for one that is down. */
static struct ctl_answer send_request(struct ctl *ctl, const char *method, struct target target,
                                      const json_t *body, int64_t timeout_ms)
{
    const char *path = target.path;
    char *url = path != NULL ? ctl_url_with_path(target.api_url, path) : mem_strdup(target.api_url);
    auto_text struct text text = json_to_text(body, LIMIT_HTTP_BODY);
    struct blocking_call blocking_call = { .loop = ctl->loop, .answer.url = url };
    static const char *const headers[] = { "Content-Type: application/json", NULL };
    bool unsafe = strcmp(method, "GET") != 0;
    bool logs_in = unsafe || (path != NULL && rest_get_needs_login(path));
    struct http_request request = {
        .method = method,
        .url = url,
        .member = target.member,
        .headers = headers,
        .body = unsafe ? text_str(&text) : NULL,
        .body_len = text.len,
        .timeout_ms = timeout_ms,
        .connect_timeout_ms = timeout_ms < 5000 ? timeout_ms : 5000,
        .tls = ctl->tls,
        .upgrade = logs_in && ctl_needs_https(ctl, url),
        .user = logs_in ? ctl->username : NULL,
        .password = ctl->password,
    };
    struct http_call *call = http_start(ctl->http, &request, on_done, &blocking_call);
    loop_run(ctl->loop);
    http_call_free(call);
    return blocking_call.answer;
}

struct ctl_answer ctl_rest_request(struct ctl *ctl, const char *method, const char *api_url,
                                   const char *path, const json_t *body, int64_t timeout_ms)
{
    return send_request(ctl, method, (struct target){ api_url, path, "" }, body, timeout_ms);
}

struct ctl_answer ctl_member_request(struct ctl *ctl, const char *method, const json_t *member,
                                     const char *path, const json_t *body, int64_t timeout_ms)
{
    const struct target target = { json_string_or_empty(member, "api_url"), path,
                                   json_string_or_empty(member, "name") };
    return send_request(ctl, method, target, body, timeout_ms);
}

void ctl_answer_done(struct ctl_answer *answer)
{
    free(answer->body);
    free(answer->url);
}

json_t *ctl_answer_json(const struct ctl_answer *answer)
{
    bool good = answer->code == ERR_OK && answer->status == 200;
    return good ? json_parse_or_null(answer->body, strlen(answer->body)) : NULL;
}

json_t *ctl_get_json(struct ctl *ctl, const char *api_url, const char *path, int64_t timeout_ms)
{
    auto_answer struct ctl_answer answer =
        ctl_rest_request(ctl, "GET", api_url, path, NULL, timeout_ms);
    return answer.code == ERR_OK ? json_parse_or_null(answer.body, strlen(answer.body)) : NULL;
}

void ctl_poll_pause(struct ctl *ctl, struct mono began)
{
    enum { FIRST_MS = 10, LAST_MS = 1000, SHARE = 50 };
    int64_t pause_ms = FIRST_MS + mono_diff(clock_mono(), began) / SHARE;
    loop_run_for(ctl->loop, pause_ms < LAST_MS ? pause_ms : LAST_MS);
}

struct etcd_wait {
    struct ctl *ctl;
    etcd_range_fn *read;
    void *arg;
    struct err *err;
    enum err_code code;
    bool succeeded;
};

static void finish_etcd_request(struct etcd_wait *wait, const struct etcd_outcome *outcome)
{
    wait->code = outcome->code;
    if (outcome->code != ERR_OK)
        err_set(wait->err, outcome->code, "%s", outcome->error);
    loop_stop(wait->ctl->loop);
}

static void on_range(void *arg, const struct etcd_range_result *result)
{
    struct etcd_wait *wait = arg;
    if (result->outcome.code == ERR_OK) {
        ctl_note_https(wait->ctl, result);
        wait->read(wait->arg, result);
    }
    finish_etcd_request(wait, &result->outcome);
}

enum err_code ctl_etcd_range(struct ctl *ctl, struct etcd_range range, struct etcd_options options,
                             etcd_range_fn *read, void *arg, struct err *err)
{
    struct etcd_wait wait = { .ctl = ctl, .read = read, .arg = arg, .err = err };
    struct etcd_call *call = etcd_range(ctl->etcd, &range, options, on_range, &wait);
    loop_run(ctl->loop);
    etcd_call_free(call);
    return wait.code;
}

static void on_txn(void *arg, const struct etcd_txn_result *result)
{
    struct etcd_wait *wait = arg;
    wait->succeeded = result->succeeded;
    finish_etcd_request(wait, &result->outcome);
}

enum err_code ctl_etcd_txn(struct ctl *ctl, struct etcd_txn *txn, int64_t timeout_ms,
                           bool *ret_succeeded, struct err *err)
{
    struct etcd_wait wait = { .ctl = ctl, .err = err };
    const struct etcd_options options = { timeout_ms, ETCD_ANY };
    struct etcd_call *call = etcd_txn_send(ctl->etcd, txn, options, on_txn, &wait);
    loop_run(ctl->loop);
    etcd_call_free(call);
    etcd_txn_free(txn);
    if (wait.code == ERR_OK)
        *ret_succeeded = wait.succeeded;
    return wait.code;
}

int ctl_print_answer(const struct ctl_answer *answer)
{
    if (answer->code != ERR_OK)
        return ctl_fail("%s: %s", answer->url, answer->error);
    if (answer->status == 501)
        return ctl_fail("the leader runs a version without this command; finish the upgrade first");
    if (answer->status != 200)
        return ctl_fail("status %d: %s", answer->status, answer->body);
    printf("Success: %s\n", answer->body);
    return CTL_OK;
}
