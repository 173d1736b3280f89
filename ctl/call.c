/* Requests that are waited for. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
#include "base/url.h"
#include "ctl/ctl.h"

enum { ORDER_TIMEOUT_MS = 10000 };

struct waiting {
    struct loop *loop;
    struct ctl_answer answer;
};

static void on_done(void *arg, const struct http_result *result)
{
    struct waiting *waiting = arg;
    waiting->answer.code = result->code;
    waiting->answer.status = result->status;
    waiting->answer.body = mem_strdup(result->body != NULL ? result->body : "");
    text_copy(waiting->answer.error, sizeof(waiting->answer.error), result->error);
    loop_stop(waiting->loop);
}

struct ctl_answer ctl_rest(struct ctl *ctl, const char *method, const char *url, const char *body,
                           int64_t timeout_ms)
{
    struct waiting waiting = { .loop = ctl->loop };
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
    struct http_call *call = http_start(ctl->http, &request, on_done, &waiting);
    loop_run(ctl->loop);
    http_call_free(call);
    return waiting.answer;
}

static bool ask(struct ctl *ctl, const json_t *member, const char *method, const char *path,
                const char *body, struct text *said)
{
    auto_free char *url = ctl_url(ctl_text(member, "api_url"), path);
    struct ctl_answer answer = ctl_rest(ctl, method, url, body, ORDER_TIMEOUT_MS);
    bool good = answer.code == ERR_OK && answer.status == 200;
    text_clear(said);
    if (good)
        text_add(said, answer.body);
    else if (answer.code != ERR_OK)
        text_addf(said, "%s: %s", url, answer.error);
    else
        text_addf(said, "status code=%d, (%s)", answer.status, answer.body);
    ctl_answer_done(&answer);
    return good;
}

bool ctl_rest_any(struct ctl *ctl, const struct ctl_cluster *cluster, const char *method,
                  const char *path, const char *body, struct text *said)
{
    const json_t *leader =
        cluster->leader != NULL ? ctl_cluster_member(cluster, cluster->leader) : NULL;
    text_add(said, "the cluster has no registered members");
    if (leader != NULL && ask(ctl, leader, method, path, body, said))
        return true;
    size_t i;
    json_t *member;
    json_array_foreach (json_object_get(cluster->cluster, "members"), i, member) {
        if (member != leader && ask(ctl, member, method, path, body, said))
            return true;
    }
    return false;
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

static void end_pause(void *arg)
{
    loop_stop(arg);
}

void ctl_pause(struct ctl *ctl, int64_t ms)
{
    auto_source struct source *timer = loop_timer(ctl->loop, end_pause, ctl->loop);
    source_arm_in(timer, ms);
    loop_run(ctl->loop);
}
