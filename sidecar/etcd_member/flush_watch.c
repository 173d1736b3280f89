#include "sidecar/etcd_member/flush_watch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"

enum {
    REQUEST_MS = 1000,
    IDLE_MS = 30000,
    QUICK_MS = 250,
    HURRY_MS = 4000,   /* how long QUICK_MS applies */
    CURRENT_MS = 1000, /* how long a reading may justify a transfer of raft leadership */
    SLOW_MS = 3000,    /* how long a member counts as slow after a slow flush */
    WAS_SLOW_MS = 60000,
};

/* Bounds of etcd's histogram. A flush over the middle one is slow. But a single such flush may
 * only be the first on storage that all members share, so it takes two, or one over the last bound. */
enum { BOUNDS = 3, SLOW_BOUND = 1 };
static const int bounds_ms[BOUNDS] = { 256, 512, 1024 };

struct reading {
    bool valid, leads;
    double over[BOUNDS]; /* the flushes over each bound since etcd started */
};

struct watched {
    struct flush_watch *watch;
    struct http_call *call;
    struct reading received, last;
    double over[BOUNDS];                                        /* of the last valid reading */
    struct mono read_at, over_at[BOUNDS], slow_at, was_slow_at; /* MONO_NEVER: never */
};

struct flush_watch {
    const struct member_io *io;
    struct source *timer;
    struct mono hurried_at, read_at; /* MONO_NEVER: never */
    size_t pending;
    struct watched members[LIMIT_MEMBERS];
};

static bool is_within(struct mono at, struct mono now, int64_t ms)
{
    return !mono_is_never(at) && mono_diff(now, at) < ms;
}

/* Returns the number after `prefix`, or -1. */
static double find_sample(const char *metrics, const char *prefix)
{
    const char *line = strstr(metrics, prefix);
    return line != NULL ? strtod(line + strlen(prefix), NULL) : -1;
}

static struct reading parse_reading(const char *metrics)
{
    double all = find_sample(metrics, "\netcd_disk_wal_fsync_duration_seconds_count ");
    struct reading reading = { .valid = all >= 0,
                               .leads = find_sample(metrics, "\netcd_server_is_leader ") > 0 };
    for (size_t at = 0; at < BOUNDS; at++) {
        char prefix[80];
        (void)snprintf(prefix, sizeof(prefix),
                       "\netcd_disk_wal_fsync_duration_seconds_bucket{le=\"%d.%03d\"} ",
                       bounds_ms[at] / 1000, bounds_ms[at] % 1000);
        double within = find_sample(metrics, prefix);
        reading.valid &= within >= 0;
        reading.over[at] = all - within;
    }
    return reading;
}

static void apply_reading(struct watched *member, struct mono now)
{
    for (size_t at = 0; at < BOUNDS; at++) {
        bool more = !mono_is_never(member->read_at) && member->last.over[at] > member->over[at];
        if (more && at == SLOW_BOUND)
            member->was_slow_at = now;
        more &= is_within(member->read_at, now, SLOW_MS); /* otherwise it may be long over */
        bool again = member->last.over[at] > member->over[at] + 1 ||
                     is_within(member->over_at[at], now, SLOW_MS);
        if (more && (at > SLOW_BOUND || (at == SLOW_BOUND && again)))
            member->slow_at = now;
        if (more)
            member->over_at[at] = now;
        member->over[at] = member->last.over[at];
    }
    member->read_at = now;
}

/* All readings take effect together. With shared storage, the first to arrive would otherwise make
 * one member seem slower than the others. */
static void finish_round(struct flush_watch *watch)
{
    struct mono now = loop_now(watch->io->loop);
    for (size_t at = 0; at < watch->io->view->n; at++) {
        struct watched *member = &watch->members[at];
        member->last = member->received;
        if (member->last.valid)
            apply_reading(member, now);
    }
    watch->read_at = now;
    source_arm_in(watch->timer, is_within(watch->hurried_at, now, HURRY_MS) ? QUICK_MS : IDLE_MS);
    source_trigger(watch->io->cycle);
}

static void on_metrics(void *arg, const struct http_result *result)
{
    struct watched *member = arg;
    bool answered = result->code == ERR_OK && result->status == 200;
    member->received = parse_reading(answered ? result->body : "");
    member->call = http_call_free(member->call);
    if (--member->watch->pending == 0)
        finish_round(member->watch);
}

static void start_round(void *arg)
{
    struct flush_watch *watch = arg;
    const struct member_io *io = watch->io;
    /* Only the holder of the leader key acts on them, and its successor needs etcd's time. */
    if (!io->view->holds_leader_key && is_within(watch->hurried_at, loop_now(io->loop), HURRY_MS)) {
        watch->hurried_at = MONO_NEVER;
        source_arm_in(watch->timer, IDLE_MS);
        return;
    }
    watch->pending = io->view->n;
    for (size_t at = 0; at < io->view->n; at++) {
        char url[LIMIT_URL + 16];
        (void)snprintf(url, sizeof(url), "%s/metrics", io->config->managed.members[at].client_url);
        const struct http_request request = { .url = url,
                                              .timeout_ms = REQUEST_MS,
                                              .tls = io->etcd_tls };
        watch->members[at].call = http_start(io->http, &request, on_metrics, &watch->members[at]);
    }
}

void flush_watch_hurry(struct flush_watch *watch)
{
    struct mono now = loop_now(watch->io->loop);
    if (watch->pending == 0 && !is_within(watch->hurried_at, now, HURRY_MS))
        source_arm_in(watch->timer, 0);
    watch->hurried_at = now;
}

static int find_worst_ms(const struct watched *member, struct mono now)
{
    for (size_t at = BOUNDS; at-- > 0;)
        if (is_within(member->over_at[at], now, SLOW_MS))
            return bounds_ms[at];
    return 0;
}

void flush_watch_fill_view(const struct flush_watch *watch, struct member_view *view)
{
    bool current = is_within(watch->hurried_at, view->now, HURRY_MS) &&
                   is_within(watch->read_at, view->now, CURRENT_MS);
    for (size_t at = 0; at < view->n; at++) {
        const struct watched *member = &watch->members[at];
        view->peers[at].flushes = (struct member_flushes){
            .current = current && member->last.valid,
            .leads = member->last.leads,
            .worst_ms = find_worst_ms(member, view->now),
            .slow = is_within(member->slow_at, view->now, SLOW_MS),
            .was_slow = is_within(member->was_slow_at, view->now, WAS_SLOW_MS),
        };
    }
}

struct flush_watch *flush_watch_new(const struct member_io *io)
{
    struct flush_watch *watch = mem_struct(struct flush_watch);
    watch->io = io;
    watch->timer = loop_timer(io->loop, start_round, watch);
    watch->hurried_at = watch->read_at = MONO_NEVER;
    for (size_t at = 0; at < LIMIT_MEMBERS; at++)
        watch->members[at] = (struct watched){ .watch = watch,
                                               .read_at = MONO_NEVER,
                                               .over_at = { MONO_NEVER, MONO_NEVER, MONO_NEVER },
                                               .slow_at = MONO_NEVER,
                                               .was_slow_at = MONO_NEVER };
    if (io->config->postgresql.data_dir != NULL)
        source_arm_in(watch->timer, IDLE_MS);
    return watch;
}

void flush_watch_free(struct flush_watch *watch)
{
    for (size_t at = 0; at < LIMIT_MEMBERS; at++)
        http_call_free(watch->members[at].call);
    source_free(watch->timer);
    free(watch);
}
