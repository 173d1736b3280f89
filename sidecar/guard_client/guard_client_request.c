#include <stdlib.h>
#include <sys/socket.h>

#include "base/mem.h"
#include "sidecar/guard_client/guard_client_internal.h"

struct request *requests_pop_completed(struct requests *requests)
{
    struct request **at = &requests->first;
    while (*at != NULL && !(*at)->ended)
        at = &(*at)->next;
    struct request *ended = *at;
    if (ended != NULL)
        *at = ended->next;
    return ended;
}

void requests_free_all(struct requests *requests)
{
    while (requests->first != NULL) {
        struct request *request = requests->first;
        requests->first = request->next;
        if (request->is_run && request->run.done != NULL)
            request->run.done(request->run.arg, ERR_CANCELLED, 0);
        free(request);
    }
}

struct request *requests_find(struct requests *requests, uint32_t id)
{
    struct request *request = requests->first;
    while (request != NULL && (request->ended || request->id != id))
        request = request->next;
    return request;
}

/* Arms the timer for the earliest request or handshake timeout. */
void client_arm_timeout(struct guard_client *client)
{
    struct mono next = MONO_NEVER;
    for (const struct request *request = client->requests.first; request; request = request->next)
        if (!request->ended)
            next = mono_min(next, request->by);
    if (client->fd >= 0 && !client->status.connected)
        next = mono_min(next, client->handshake_deadline);
    if (mono_is_never(next))
        source_disarm(client->timeout);
    else
        source_arm_at(client->timeout, next);
}

bool requests_time_out(struct requests *requests, struct mono now)
{
    bool some = false;
    for (struct request *request = requests->first; request; request = request->next) {
        if (request->ended || mono_before(now, request->by))
            continue;
        request_complete(request, ERR_TIMEOUT, "the request to the guard timed out");
        some = true;
    }
    return some;
}

/* Runs the callback of a completed request. The callback may free the client. */
void request_run_callback(const struct request *ended)
{
    if (ended->is_run) {
        const char *text = ended->err.text;
        if (text[0] != 0 && ended->run.output != NULL)
            ended->run.output(ended->run.arg, text, strlen(text));
        if (ended->run.done != NULL)
            ended->run.done(ended->run.arg, ended->err.code, ended->wait_status);
    } else if (ended->done != NULL) {
        ended->done(ended->arg, ended->err.code, &ended->err);
    }
}

void request_complete(struct request *request, enum err_code code, const char *text)
{
    request->ended = true;
    (void)err_set(&request->err, code, "%s", text);
}

enum err_code request_err_from_proto(int32_t proto_code)
{
    switch (proto_code) {
    case PROTO_OK:
        return ERR_OK;
    case PROTO_REFUSED:
        return ERR_REFUSED;
    case PROTO_INVALID:
        return ERR_INVALID;
    case PROTO_SYSTEM:
        return ERR_SYSTEM;
    default:
        return ERR_PROTOCOL;
    }
}

/* Appends a new request to the list. If it cannot be sent, it is already marked as failed. */
static struct request *requests_add(struct guard_client *client, guard_done_fn *done, void *arg)
{
    unsigned waiting = 0;
    struct request **at = &client->requests.first;
    for (; *at != NULL; at = &(*at)->next)
        waiting += (*at)->ended ? 0 : 1;
    struct request *request = mem_struct(struct request);
    request->id = ++client->requests.last_id;
    request->by = mono_add(loop_now(client->loop), REQUEST_MS);
    request->done = done;
    request->arg = arg;
    *at = request;
    if (!client->status.connected)
        request_complete(request, ERR_UNREACHABLE, "no guard is connected");
    else if (waiting >= REQUESTS_MAX)
        request_complete(request, ERR_LIMIT, "too many pending requests to the guard");
    return request;
}

static struct frame_out request_frame(struct guard_client *client, enum proto_type type,
                                      const struct request *request)
{
    return frame_begin(client->outgoing, sizeof(client->outgoing), client->version, type,
                       request->id);
}

/* Sends the request without blocking, or fails it. A stalled guard can make send() fail. */
static void request_send(struct guard_client *client, struct request *request,
                         struct frame_out *frame)
{
    size_t len = frame_end(frame);
    if (request->ended)
        len = 0;
    else if (len == 0)
        request_complete(request, ERR_LIMIT,
                         "the command and its environment are too large to send to the guard");
    else if (send(client->fd, client->outgoing, len, MSG_DONTWAIT | MSG_NOSIGNAL) != (ssize_t)len)
        request_complete(request, ERR_UNREACHABLE, "could not send the request to the guard");
    if (request->ended)
        source_trigger(client->dispatch);
    client_arm_timeout(client);
}

static void send_simple_request(struct guard_client *client, enum proto_type type, const void *body,
                                size_t len, guard_done_fn *done, void *arg)
{
    struct request *request = requests_add(client, done, arg);
    struct frame_out frame = request_frame(client, type, request);
    frame_put(&frame, body, len);
    request_send(client, request, &frame);
}

void guard_deadline(struct guard_client *client, struct mono deadline, struct guard_cookie cookie,
                    struct guard_halt halt, guard_done_fn *done, void *arg)
{
    const struct proto_deadline offer = { .at_ms = deadline.ms,
                                          .lease_id = cookie.lease_id,
                                          .create_revision = cookie.create_revision,
                                          .halt_revision = halt.revision,
                                          .halt_at_ms = halt.at.ms };
    send_simple_request(client, PROTO_DEADLINE, &offer, sizeof(offer), done, arg);
}

void guard_suspend_deadline(struct guard_client *client, struct guard_cookie cookie,
                            guard_done_fn *done, void *arg)
{
    const struct proto_suspend body = { .lease_id = cookie.lease_id,
                                        .create_revision = cookie.create_revision };
    send_simple_request(client, PROTO_SUSPEND, &body, sizeof(body), done, arg);
}

void request_send_watchdog_settings(struct guard_client *client,
                                    const struct proto_watchdog *settings, guard_done_fn *done,
                                    void *arg)
{
    send_simple_request(client, PROTO_WATCHDOG, settings, sizeof(*settings), done, arg);
}

/* Appends argv, env and cwd to the frame. Too many entries count as a frame overflow. */
static void put_program(struct frame_out *frame, const char *const *argv, const char *const *env,
                        const char *cwd)
{
    uint32_t argc = frame_count_strings(argv, PROTO_ARGV_MAX);
    uint32_t envc = frame_count_strings(env, PROTO_ENV_MAX);
    if (argc > PROTO_ARGV_MAX || envc > PROTO_ENV_MAX) {
        frame->overflow = true;
        return;
    }
    for (uint32_t i = 0; i < argc; i++)
        frame_put_string(frame, argv[i]);
    for (uint32_t i = 0; i < envc; i++)
        frame_put_string(frame, env[i]);
    frame_put_string(frame, cwd != NULL ? cwd : "/");
}

void guard_start(struct guard_client *client, const struct guard_start *start, guard_done_fn *done,
                 void *arg)
{
    struct request *request = requests_add(client, done, arg);
    const struct proto_start body = { .lease_id = start->cookie.lease_id,
                                      .create_revision = start->cookie.create_revision,
                                      .primary = start->primary ? 1 : 0,
                                      .argc = frame_count_strings(start->argv, PROTO_ARGV_MAX),
                                      .envc = frame_count_strings(start->env, PROTO_ENV_MAX) };
    struct frame_out frame = request_frame(client, PROTO_START, request);
    frame_put(&frame, &body, sizeof(body));
    put_program(&frame, start->argv, start->env, start->cwd);
    request_send(client, request, &frame);
}

void guard_signal(struct guard_client *client, int signum, guard_done_fn *done, void *arg)
{
    const struct proto_signal body = { .signum = signum };
    send_simple_request(client, PROTO_SIGNAL, &body, sizeof(body), done, arg);
}

void guard_kill(struct guard_client *client, guard_done_fn *done, void *arg)
{
    send_simple_request(client, PROTO_KILL, NULL, 0, done, arg);
}

void guard_report_handover(struct guard_client *client, guard_done_fn *done, void *arg)
{
    send_simple_request(client, PROTO_HANDED_OVER, NULL, 0, done, arg);
}

void guard_stop(struct guard_client *client, guard_done_fn *done, void *arg)
{
    send_simple_request(client, PROTO_STOP, NULL, 0, done, arg);
}

void guard_acquire_lock(struct guard_client *client, guard_done_fn *done, void *arg)
{
    send_simple_request(client, PROTO_LOCK, NULL, 0, done, arg);
}

static struct request *running_tool(struct guard_client *client)
{
    struct request *request = client->requests.first;
    while (request != NULL && (request->ended || !request->is_run))
        request = request->next;
    return request;
}

void guard_run(struct guard_client *client, const struct guard_run *run)
{
    bool busy = running_tool(client) != NULL;
    struct request *request = requests_add(client, NULL, NULL);
    request->is_run = true;
    request->run = *run;
    /* These are borrowed from the caller and must not be used after this call. */
    request->run.argv = NULL;
    request->run.env = NULL;
    request->run.cwd = NULL;
    if (busy && !request->ended)
        request_complete(request, ERR_REFUSED, "another command is already running");
    const struct proto_run body = { .deadline_ms = run->deadline.ms,
                                    .argc = frame_count_strings(run->argv, PROTO_ARGV_MAX),
                                    .envc = frame_count_strings(run->env, PROTO_ENV_MAX) };
    struct frame_out frame = request_frame(client, PROTO_RUN, request);
    frame_put(&frame, &body, sizeof(body));
    put_program(&frame, run->argv, run->env, run->cwd);
    request_send(client, request, &frame);
}

void guard_run_cancel(struct guard_client *client)
{
    if (running_tool(client) != NULL)
        send_simple_request(client, PROTO_RUN_CANCEL, NULL, 0, NULL, NULL);
}
