#include "etcd/watch.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/mem.h"
#include "etcd_internal.h"

struct etcd_watch {
    struct etcd *etcd;
    struct http_call *http;
    struct etcd_call *login; /* a read that is sent only to obtain a token */
    char *body;
    int64_t timeout_ms;
    struct source *timer; /* creation timeout; also reports a failure to start */
    etcd_watch_fn *fn;
    void *arg;
    int endpoint;
    bool created;
    bool ended;
    struct mono last_message_at;
    const char *start_error; /* error for the timer to report; NULL: none */
};

static void notify_watch_lost(struct etcd_watch *watch, const struct etcd_outcome *outcome,
                              const struct err *error)
{
    if (watch->ended)
        return;
    watch->ended = true;
    source_disarm(watch->timer);
    /* Discard a rejected token, so that the next watch logs in again. */
    if (outcome->failure == ETCD_FAIL_TOKEN || outcome->failure == ETCD_FAIL_LOGIN)
        login_discard_token(watch->etcd);
    else
        endpoint_failed(watch->etcd, watch->endpoint);
    watch->fn(watch->arg, &(struct etcd_notification){ .kind = ETCD_WATCH_LOST,
                                                       .code = outcome->code,
                                                       .failure = outcome->failure,
                                                       .reason = error->text });
}

static void fail_watch(struct etcd_watch *watch, enum etcd_failure failure, const char *reason)
{
    struct err error;
    struct etcd_outcome outcome = { .failure = failure, .code = codec_failure_code(failure) };
    err_set(&error, outcome.code, "%s", reason);
    notify_watch_lost(watch, &outcome, &error);
}

struct event_list {
    struct etcd_event *events;
    char *bytes;
    size_t n;
};

static void event_list_done(struct event_list *list)
{
    free(list->events);
    free(list->bytes);
}

static enum err_code decode_event(const json_t *json, char **at, struct etcd_event *ret_event,
                                  struct err *err)
{
    struct json_reader reader = { json, "event" };
    const char *type = "";
    enum err_code code = json_opt_string(reader, "type", "PUT", &type, err);
    if (code == ERR_OK)
        code = kv_decode(json_object_get(json, "kv"), at, &ret_event->kv, err);
    ret_event->deleted = type[0] == 'D';
    return code;
}

static enum err_code decode_events(const json_t *array, struct event_list *ret_list,
                                   struct err *err)
{
    size_t n = json_array_size(array);
    size_t room = 0;
    for (size_t i = 0; i < n; i++)
        room += kv_decoded_size(json_object_get(json_array_get(array, i), "kv"));
    ret_list->events = mem_array(n, sizeof(*ret_list->events));
    ret_list->bytes = mem_new(room);
    char *at = ret_list->bytes;
    for (size_t i = 0; i < n; i++) {
        enum err_code code = decode_event(json_array_get(array, i), &at, &ret_list->events[i], err);
        if (code != ERR_OK)
            return code;
    }
    ret_list->n = n;
    return ERR_OK;
}

static void notify_events(struct etcd_watch *watch, const json_t *array,
                          const struct etcd_header *header)
{
    __attribute__((cleanup(event_list_done))) struct event_list list = { 0 };
    struct err err;
    if (decode_events(array, &list, &err) != ERR_OK) {
        fail_watch(watch, ETCD_FAIL_PROTOCOL, err.text);
        return;
    }
    watch->fn(watch->arg, &(struct etcd_notification){ .kind = list.n > 0 ? ETCD_WATCH_EVENTS
                                                                          : ETCD_WATCH_PROGRESS,
                                                       .header = *header,
                                                       .events = list.events,
                                                       .n_events = list.n,
                                                       .reason = "" });
}

/* Handles {"canceled": true}, which carries either the compacted revision or a reason. */
static void handle_watch_cancelled(struct etcd_watch *watch, const json_t *reply,
                                   const struct etcd_header *header)
{
    int64_t compacted = 0;
    (void)codec_read_int((struct json_reader){ reply, "watch" }, "compact_revision", &compacted,
                         NULL);
    const char *reason = json_string_at(reply, "cancel_reason");
    if (compacted == 0) {
        reason = reason == NULL ? "cancelled by etcd" : reason;
        fail_watch(watch, codec_classify_failure(0, reason), reason);
        return;
    }
    watch->ended = true;
    watch->fn(watch->arg, &(struct etcd_notification){
                              .kind = ETCD_WATCH_COMPACTED, .header = *header, .reason = "" });
}

/* Handles one watch message. It may be both "created" and "canceled"; the latter wins. */
static void handle_watch_message(struct etcd_watch *watch, const json_t *reply,
                                 const struct etcd_header *header)
{
    if (json_true_at(reply, "canceled")) {
        handle_watch_cancelled(watch, reply, header);
        return;
    }
    if (json_true_at(reply, "created")) {
        watch->created = true;
        source_disarm(watch->timer);
        watch->fn(watch->arg, &(struct etcd_notification){
                                  .kind = ETCD_WATCH_CREATED, .header = *header, .reason = "" });
        return;
    }
    notify_events(watch, json_object_get(reply, "events"), header);
}

static void on_stream_line(void *arg, const char *line, size_t len)
{
    struct etcd_watch *watch = arg;
    if (watch->ended)
        return;
    watch->last_message_at = clock_mono();
    struct etcd_outcome outcome = { 0 };
    struct err error = { 0 };
    auto_json json_t *reply = NULL;
    reply_read_line(line, len, &outcome, &reply, &error);
    note_response_term(watch->etcd, outcome.header.raft_term);
    if (outcome.code == ERR_OK)
        handle_watch_message(watch, reply, &outcome.header);
    else
        notify_watch_lost(watch, &outcome, &error);
}

static void on_stream_end(void *arg, const struct http_result *result)
{
    struct etcd_watch *watch = arg;
    struct etcd_outcome outcome = { 0 };
    struct err error = { 0 };
    if (result->code == ERR_OK && result->status == 200) {
        fail_watch(watch, ETCD_FAIL_NO_ANSWER, "the stream has ended");
        return;
    }
    auto_json json_t *json = NULL;
    reply_read(result, &outcome, &json, &error);
    notify_watch_lost(watch, &outcome, &error);
}

static void on_start_timeout(void *arg)
{
    struct etcd_watch *watch = arg;
    bool started = watch->start_error == NULL;
    watch->http = http_call_free(watch->http);
    watch->login = etcd_call_free(watch->login);
    fail_watch(watch, ETCD_FAIL_NO_ANSWER,
               started ? "timed out creating the watch" : watch->start_error);
}

/* --- starting and freeing --- */

static void send_watch_request(struct etcd_watch *watch)
{
    const struct etcd *etcd = watch->etcd;
    auto_text struct text url =
        text_newf(2 * LIMIT_URL, "%s/v3/watch", etcd_endpoint_url(etcd, watch->endpoint));
    auto_text struct text authorization = text_new(LIMIT_HTTP_HEADER);
    if (etcd->token != NULL)
        text_addf(&authorization, "Authorization: %s", etcd->token);
    const char *headers[] = { "Content-Type: application/json", accept_header(etcd),
                              "Grpc-Metadata-hasleader: true",
                              authorization.len > 0 ? authorization.data : NULL, NULL };
    watch->http = http_start(etcd->http,
                             &(struct http_request){ .method = "POST",
                                                     .url = text_str(&url),
                                                     .headers = headers,
                                                     .body = watch->body,
                                                     .body_len = strlen(watch->body),
                                                     .connect_timeout_ms = watch->timeout_ms,
                                                     .tls = etcd->tls,
                                                     .line = on_stream_line },
                             on_stream_end, watch);
}

static void on_login(void *arg, const struct etcd_range_result *result)
{
    struct etcd_watch *watch = arg;
    watch->login = etcd_call_free(watch->login);
    struct err error;
    if (result->outcome.code == ERR_OK && etcd_endpoint_url(watch->etcd, watch->endpoint) != NULL) {
        send_watch_request(watch);
        return;
    }
    err_set(&error, result->outcome.code, "%s", result->outcome.error);
    notify_watch_lost(watch, &result->outcome, &error);
}

static void start_watch(struct etcd_watch *watch, const char *key)
{
    watch->etcd->requests++;
    if (etcd_endpoint_url(watch->etcd, watch->endpoint) == NULL) {
        watch->start_error = "no such endpoint";
        source_arm_in(watch->timer, 0);
    } else if (login_needed(watch->etcd)) {
        struct etcd_range range = {
            .key = key, .serializable = true, .keys_only = true, .limit = 1
        };
        struct etcd_options options = { .timeout_ms = watch->timeout_ms,
                                        .endpoint = watch->endpoint };
        watch->login = etcd_range(watch->etcd, &range, options, on_login, watch);
    } else {
        send_watch_request(watch);
    }
}

struct etcd_watch *etcd_watch_new(struct etcd *etcd, const struct etcd_watch_spec *spec)
{
    struct etcd_watch *watch = mem_struct(struct etcd_watch);
    watch->etcd = etcd;
    watch->fn = spec->fn;
    watch->arg = spec->arg;
    watch->timeout_ms = spec->timeout_ms;
    watch->last_message_at = clock_mono();
    watch->endpoint = spec->endpoint == ETCD_ANY ? etcd_endpoint_current(etcd) : spec->endpoint;
    watch->timer = loop_timer(etcd->loop, on_start_timeout, watch);
    source_arm_in(watch->timer, spec->timeout_ms);
    struct text body = text_new(LIMIT_HTTP_BODY);
    text_add(&body, "{\"create_request\":{");
    codec_add_key(&body, spec->key, spec->prefix);
    text_addf(&body, ",\"start_revision\":\"%lld\",\"progress_notify\":true,\"prev_kv\":false}}",
              (long long)spec->start_revision);
    watch->body = text_take(&body);
    start_watch(watch, spec->key);
    return watch;
}

struct etcd_watch *etcd_watch_free(struct etcd_watch *watch)
{
    if (watch == NULL)
        return NULL;
    http_call_free(watch->http);
    etcd_call_free(watch->login);
    source_free(watch->timer);
    free(watch->body);
    free(watch);
    return NULL;
}

struct mono etcd_watch_last_message_at(const struct etcd_watch *watch)
{
    return watch->last_message_at;
}
