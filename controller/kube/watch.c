#include "controller/kube/watch.h"

#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "base/clean.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/url.h"
#include "controller/kube/event_line.h"

enum {
    PAGE = 20,               /* objects per page; a pod is about 10 kB */
    PAGE_TIMEOUT_MS = 10000, /* for one page */
    WATCH_MIN_S = 240,       /* the server ends a watch after at least this long */
    WATCH_SPREAD_S = 60,     /* maximum random addition to WATCH_MIN_S */
    SILENCE_MS = 90000,      /* default silence timeout; bookmarks arrive every minute */
    BACKOFF_MIN_MS = 100,    /* first retry delay; doubles up to the maximum */
    BACKOFF_MAX_MS = 2000,
    STALE_MS = 5000,          /* the objects are not current during a longer wait for a retry */
    REPORT_MS = 10000,        /* failures that last this long are reported */
    BACKOFF_RESET_MS = 10000, /* a request that lasted this long resets the backoff */
    REOPEN_AT_ONCE_MS =
        1000, /* a watch that lasted this long and had events is reopened without delay */
};

struct kube_watch {
    struct kube_watch_spec spec;
    char *path;
    char *query;
    struct http_call *call;
    struct source *timer;           /* the next retry, or the silence timeout */
    char version[KUBE_VERSION_MAX]; /* resource version to watch from; "" if a list is needed */
    char *cursor; /* continue token for the list's next page; NULL for the first */
    int64_t backoff_ms;
    struct mono begun;         /* when the current or last request was sent */
    bool got_event;            /* this watch has delivered an event */
    struct mono failing_since; /* 0 once a watch has worked again */
    bool open;                 /* a list was completed, and no later one has failed */
};

static void start_request(struct kube_watch *watch);

static int64_t request_age_ms(const struct kube_watch *watch)
{
    return mono_diff(loop_now(watch->spec.loop), watch->begun);
}

static uint32_t random_below(uint32_t below)
{
    uint32_t number = 0;
    (void)!getrandom(&number, sizeof(number), GRND_NONBLOCK);
    return number % below;
}

/* Schedules a retry after Retry-After plus an exponential backoff with a jitter of ±50%. */
static void schedule_retry(struct kube_watch *watch, int64_t retry_after_ms)
{
    bool first = watch->backoff_ms == 0 || request_age_ms(watch) > BACKOFF_RESET_MS;
    int64_t backoff_ms = first ? BACKOFF_MIN_MS : watch->backoff_ms * 2;
    watch->backoff_ms = backoff_ms > BACKOFF_MAX_MS ? BACKOFF_MAX_MS : backoff_ms;
    watch->call = http_call_free(watch->call);
    source_arm_in(watch->timer, retry_after_ms + watch->backoff_ms / 2 +
                                    random_below((uint32_t)watch->backoff_ms));
}

/* Only the first failure resumes the watch. A list follows each further one, so the objects are
 * polled for as long as only watches fail. */
static void request_failed(struct kube_watch *watch, const char *why, int64_t retry_after_ms)
{
    struct mono now = loop_now(watch->spec.loop);
    watch->open = watch->open && watch->version[0] != '\0' && retry_after_ms <= STALE_MS;
    if (watch->failing_since.ms == 0)
        log_warn("kubernetes: %s: %s; retrying", watch->spec.what, why);
    if (watch->failing_since.ms != 0 || !watch->open)
        watch->version[0] = '\0';
    mono_track_since(&watch->failing_since, true, now);
    if (mono_true_for(watch->failing_since, now, REPORT_MS))
        kube_note_watch_failure(watch->spec.kube, watch->spec.what, why,
                                REPORT_MS + retry_after_ms);
    schedule_retry(watch, retry_after_ms);
}

static void clear_failure(struct kube_watch *watch)
{
    if (watch->failing_since.ms != 0)
        log_info("kubernetes: %s: the API is responding again", watch->spec.what);
    watch->failing_since = (struct mono){ 0 };
}

/* The resource version has been compacted, so start again with a list. */
static void restart_with_list(struct kube_watch *watch)
{
    log_debug("kubernetes: %s: resource version %s has expired; listing again", watch->spec.what,
              watch->version);
    watch->version[0] = '\0';
    free(take(watch->cursor));
    schedule_retry(watch, 0);
}

/* ---- watching -------------------------------------------------------------------------------- */

static void on_event(struct kube_watch *watch, const struct kube_event *event)
{
    switch (event->kind) {
    case KUBE_EVENT_PUT:
        watch->spec.fn(watch->spec.arg, KUBE_CHANGE_PUT, event->object);
        break;
    case KUBE_EVENT_DELETED:
        watch->spec.fn(watch->spec.arg, KUBE_CHANGE_DELETED, event->object);
        break;
    case KUBE_EVENT_BOOKMARK:
        break;
    case KUBE_EVENT_EXPIRED:
        restart_with_list(watch);
        return;
    case KUBE_EVENT_ERROR:
        request_failed(watch, "the watch ended with an error", kube_status_retry_ms(event->object));
        return;
    }
    clear_failure(watch);
    memcpy(watch->version, event->version, sizeof(watch->version));
}

static void on_line(void *arg, const char *line, size_t len)
{
    struct kube_watch *watch = arg;
    struct kube_event event;
    struct err err;
    if (kube_event_parse(line, len, &event, &err) != ERR_OK) {
        request_failed(watch, err.text, 0);
        return;
    }
    watch->got_event = true;
    source_arm_in(watch->timer, watch->spec.silence_ms);
    on_event(watch, &event);
    json_decref(event.object);
}

static void on_watch_end(void *arg, const struct http_result *result)
{
    struct kube_watch *watch = arg;
    struct err err;
    if (result->code == ERR_OK && result->status == 410) {
        restart_with_list(watch);
        return;
    }
    bool good = kube_response_to_err_code(watch->spec.kube, result, &err) == ERR_OK;
    if (result->status != 200 || !(watch->got_event || request_age_ms(watch) > BACKOFF_RESET_MS)) {
        request_failed(watch, good ? "the watch ended at once" : err.text,
                       kube_retry_ms(result, 0));
        return;
    }
    clear_failure(watch);
    if (!watch->got_event) /* a proxy may have held the events back */
        watch->version[0] = '\0';
    /* The watch timed out, or a working connection broke. Resume from the same version. */
    if (watch->got_event && request_age_ms(watch) > REOPEN_AT_ONCE_MS) {
        watch->call = http_call_free(watch->call);
        start_request(watch);
    } else {
        schedule_retry(watch, 0);
    }
}

static void send_watch_request(struct kube_watch *watch)
{
    auto_text struct text path = text_new(LIMIT_HTTP_HEADER);
    text_addf(&path,
              "%s?watch=1&allowWatchBookmarks=true&timeoutSeconds=%u&resourceVersion=", watch->path,
              WATCH_MIN_S + random_below(WATCH_SPREAD_S));
    url_add_encoded(&path, watch->version);
    if (watch->query[0] != '\0')
        text_addf(&path, "&%s", watch->query);
    watch->got_event = false;
    const struct kube_request request = { .path = text_str(&path), .line = on_line };
    watch->call = kube_send(watch->spec.kube, &request, on_watch_end, watch);
    source_arm_in(watch->timer, watch->spec.silence_ms);
}

/* ---- listing --------------------------------------------------------------------------------- */

/* Reports the objects of one page of the list. Sets `ret_last` if it was the last page. */
static enum err_code process_page(struct kube_watch *watch, const struct http_result *result,
                                  bool *ret_last, struct err *err)
{
    auto_json json_t *list = NULL;
    const json_t *items;
    char version[KUBE_VERSION_MAX];
    enum err_code code = kube_parse_response(watch->spec.kube, result, "list", &list, err);
    struct json_reader reader = { .object = list, .name = "list" };
    if (code == ERR_OK)
        code = json_opt_array(reader, "items", &items, err);
    if (code == ERR_OK)
        code = kube_version_of(list, version, err);
    if (code != ERR_OK)
        return code;
    if (watch->cursor == NULL)
        watch->spec.fn(watch->spec.arg, KUBE_CHANGE_LIST_BEGIN, NULL);
    size_t at;
    const json_t *item;
    json_array_foreach (items, at, item)
        watch->spec.fn(watch->spec.arg, KUBE_CHANGE_PUT, item);
    const char *next = json_string_at(json_object_get(list, "metadata"), "continue");
    free(watch->cursor);
    watch->cursor = next != NULL && next[0] != '\0' ? mem_strdup(next) : NULL;
    *ret_last = watch->cursor == NULL;
    if (*ret_last)
        memcpy(watch->version, version, sizeof(version));
    return ERR_OK;
}

static void on_page(void *arg, const struct http_result *result)
{
    struct kube_watch *watch = arg;
    struct err err;
    bool last;
    watch->call = http_call_free(watch->call);
    if (result->code == ERR_OK && result->status == 410) {
        restart_with_list(watch); /* the continue token has expired */
        return;
    }
    enum err_code code = process_page(watch, result, &last, &err);
    if (code != ERR_OK) {
        free(take(watch->cursor));
        request_failed(watch, err.text, kube_retry_ms(result, 0));
        return;
    }
    if (last) {
        watch->open = true;
        watch->spec.fn(watch->spec.arg, KUBE_CHANGE_LIST_END, NULL);
    }
    start_request(watch);
}

static void send_list_request(struct kube_watch *watch)
{
    auto_text struct text path = text_new(LIMIT_HTTP_HEADER);
    text_addf(&path, "%s?limit=%d", watch->path, PAGE);
    if (watch->query[0] != '\0')
        text_addf(&path, "&%s", watch->query);
    if (watch->cursor != NULL) {
        text_add(&path, "&continue=");
        url_add_encoded(&path, watch->cursor);
    }
    source_disarm(watch->timer);
    const struct kube_request request = { .path = text_str(&path), .timeout_ms = PAGE_TIMEOUT_MS };
    watch->call = kube_send(watch->spec.kube, &request, on_page, watch);
}

/* ---- setup and teardown ---------------------------------------------------------------------- */

static void start_request(struct kube_watch *watch)
{
    watch->begun = loop_now(watch->spec.loop);
    if (watch->version[0] == '\0')
        send_list_request(watch);
    else
        send_watch_request(watch);
}

static void on_retry_or_silence_timer(void *arg)
{
    struct kube_watch *watch = arg;
    if (watch->call != NULL) {
        log_debug("kubernetes: %s: the watch timed out; listing again", watch->spec.what);
        watch->version[0] = '\0'; /* it may be in the future, if the API's etcd was restored */
    }
    watch->call = http_call_free(watch->call);
    start_request(watch);
}

struct kube_watch *kube_watch_new(const struct kube_watch_spec *spec)
{
    struct kube_watch *watch = mem_struct(struct kube_watch);
    watch->spec = *spec;
    if (watch->spec.silence_ms == 0)
        watch->spec.silence_ms = SILENCE_MS;
    watch->path = mem_strdup(spec->path);
    struct text query = text_newf(LIMIT_HTTP_HEADER, "%s", spec->query != NULL ? spec->query : "");
    if (spec->name != NULL) {
        text_add(&query, "fieldSelector=metadata.name%3D"); /* required by RBAC resourceNames */
        url_add_encoded(&query, spec->name);
    }
    watch->query = text_take(&query);
    watch->timer = loop_timer(spec->loop, on_retry_or_silence_timer, watch);
    start_request(watch);
    return watch;
}

struct kube_watch *kube_watch_free(struct kube_watch *watch)
{
    if (watch == NULL)
        return NULL;
    http_call_free(watch->call);
    source_free(watch->timer);
    free(watch->path);
    free(watch->query);
    free(watch->cursor);
    free(watch);
    return NULL;
}

void kube_watch_doubt(struct kube_watch *watch)
{
    if (watch->call == NULL || watch->version[0] == '\0' || request_age_ms(watch) < BACKOFF_MAX_MS)
        return;
    watch->version[0] = '\0';
    schedule_retry(watch, 0);
}

bool kube_watch_is_current(const struct kube_watch *watch)
{
    return watch->open;
}

static void on_single_object(void *arg, enum kube_change change, const json_t *object)
{
    struct kube_object *single = arg;
    if (change == KUBE_CHANGE_LIST_BEGIN || change == KUBE_CHANGE_PUT)
        single->seen = change == KUBE_CHANGE_PUT;
    single->listed |= change == KUBE_CHANGE_LIST_END;
    if (change == KUBE_CHANGE_PUT)
        single->fn(single->arg, object);
    else if (change == KUBE_CHANGE_DELETED || (change == KUBE_CHANGE_LIST_END && !single->seen))
        single->fn(single->arg, NULL);
}

void kube_object_watch(struct kube_object *object, struct kube_watch_spec spec)
{
    spec.fn = on_single_object;
    spec.arg = object;
    object->watch = kube_watch_new(&spec);
}

void kube_config_map_watch(struct kube_object *map, struct loop *loop, struct kube *kube,
                           const char *ns, const char *release, const char *what)
{
    auto_text struct text path = text_newf(LIMIT_PATH, "/api/v1/namespaces/%s/configmaps", ns);
    auto_text struct text name = text_newf(LIMIT_PATH, "%s-%s", release, what);
    const struct kube_watch_spec spec = {
        .loop = loop, .kube = kube, .what = what, .path = text_str(&path), .name = text_str(&name)
    };
    kube_object_watch(map, spec);
}
