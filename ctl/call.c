/* Blocking REST requests. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
#include "base/url.h"
#include "ctl/ctl.h"

struct blocking_call {
    struct loop *loop;
    struct ctl_answer answer;
};

static void on_done(void *arg, const struct http_result *result)
{
    struct blocking_call *blocking_call = arg;
    blocking_call->answer.code = result->code;
    blocking_call->answer.status = result->status;
    blocking_call->answer.body = mem_strdup(result->body != NULL ? result->body : "");
    text_copy(blocking_call->answer.error, sizeof(blocking_call->answer.error), result->error);
    loop_stop(blocking_call->loop);
}

struct ctl_answer ctl_rest(struct ctl *ctl, const char *method, const char *url, const char *body,
                           int64_t timeout_ms)
{
    struct blocking_call blocking_call = { .loop = ctl->loop };
    static const char *const headers[] = { "Content-Type: application/json", NULL };
    bool unsafe = strcmp(method, "GET") != 0;
    struct http_request request = {
        .method = method,
        .url = url,
        .headers = headers,
        .body = body != NULL ? body
                : unsafe     ? ""
                             : NULL,
        .body_len = body != NULL ? strlen(body) : 0,
        .timeout_ms = timeout_ms,
        .connect_timeout_ms = timeout_ms < 5000 ? timeout_ms : 5000,
        .tls = ctl->tls,
        .user = ctl->username,
        .password = ctl->password,
    };
    struct http_call *call = http_start(ctl->http, &request, on_done, &blocking_call);
    loop_run(ctl->loop);
    http_call_free(call);
    return blocking_call.answer;
}

void ctl_answer_done(struct ctl_answer *answer)
{
    free(answer->body);
    answer->body = NULL;
}

char *ctl_url(const char *api_url, const char *path)
{
    struct text url = text_new(LIMIT_PATH);
    (void)url_with_path(&url, api_url, path);
    return text_take(&url);
}

static void stop_loop(void *arg)
{
    loop_stop(arg);
}

void ctl_sleep(struct ctl *ctl, int64_t ms)
{
    auto_source struct source *timer = loop_timer(ctl->loop, stop_loop, ctl->loop);
    source_arm_in(timer, ms);
    loop_run(ctl->loop);
}
