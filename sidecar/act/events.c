#include "sidecar/act/events.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "cluster/keys.h"
#include "sidecar/act/dcs_txn.h"
#include "json/json.h"

enum {
    WRITE_DELAY_MS = 500, /* delay before writing, so that a takeover's writes go first */
    WRITE_MS = 2000,
    RETRY_MS = 500,
};

struct event {
    char at[CLOCK_ISO_MAX];
    char *kind;
    char *text;
};

struct events {
    struct loop *loop;
    struct etcd *etcd;
    struct cluster *cluster;
    struct source *retry_timer;
    struct dcs_txn *txn; /* writes the first queued event; NULL: no write in progress */
    int64_t sent_number; /* sequence number last sent for the first event; 0: not sent yet */
    size_t n;
    struct event queue[LIMIT_EVENTS]; /* oldest first */
};

static void write_next_event(void *arg);

struct events *events_new(struct loop *loop, struct etcd *etcd, struct cluster *cluster)
{
    struct events *events = mem_struct(struct events);
    events->loop = loop;
    events->etcd = etcd;
    events->cluster = cluster;
    events->retry_timer = loop_timer(loop, write_next_event, events);
    return events;
}

static void drop_oldest_event(struct events *events)
{
    free(events->queue[0].kind);
    free(events->queue[0].text);
    events->sent_number = 0;
    events->n--;
    memmove(&events->queue[0], &events->queue[1], events->n * sizeof(events->queue[0]));
}

struct events *events_free(struct events *events)
{
    if (events == NULL)
        return NULL;
    dcs_txn_free(events->txn);
    while (events->n > 0)
        drop_oldest_event(events);
    source_free(events->retry_timer);
    free(events);
    return NULL;
}

static int64_t last_event_number(const struct events *events)
{
    int64_t last = 0;
    struct cluster_key key = { .name = "" };
    while (cluster_next(events->cluster, KEY_EVENTS, key.name, &key)) {
        auto_json json_t *json = json_loadb(key.value, key.len, 0, NULL);
        int64_t number = json_int_at(json, "n");
        if (number > last)
            last = number;
    }
    return last;
}

static void on_event_written(void *arg, enum err_code code, const struct err *err, int64_t)
{
    struct events *events = arg;
    if (code == ERR_OK)
        drop_oldest_event(events);
    /* On a conflict, another member has used this ring slot; the next one is tried at once. */
    else if (code != ERR_CONFLICT)
        log_debug("events: could not write to etcd: %s", err->text);
    events->txn = dcs_txn_free(events->txn);
    if (code == ERR_OK || code == ERR_CONFLICT)
        write_next_event(events);
    else
        source_arm_in(events->retry_timer, RETRY_MS);
}

static void format_event(struct text *to, const struct event *event, int64_t number,
                         const char *member)
{
    text_addf(to, "{\"n\":%lld,\"at\":", (long long)number);
    json_write_string(to, event->at);
    text_add(to, ",\"member\":");
    json_write_string(to, member);
    text_add(to, ",\"kind\":");
    json_write_string(to, event->kind);
    text_add(to, ",\"text\":");
    json_write_string(to, event->text);
    text_add(to, "}");
}

enum { NAME_MAX_BYTES = sizeof(KEY_EVENTS) + 8 };

static void format_ring_slot_key(int64_t number, char name[NAME_MAX_BYTES])
{
    (void)snprintf(name, NAME_MAX_BYTES, KEY_EVENTS "%02d", (int)(number % LIMIT_EVENTS));
}

/* True if etcd already has the oldest queued event, as it may after a write that timed out. */
static bool oldest_event_is_written(const struct events *events)
{
    if (events->sent_number == 0)
        return false;
    char name[NAME_MAX_BYTES];
    format_ring_slot_key(events->sent_number, name);
    auto_text struct text sent = text_new(LIMIT_FILE);
    format_event(&sent, &events->queue[0], events->sent_number, cluster_self(events->cluster));
    return text_equal(cluster_value(events->cluster, name), text_str(&sent));
}

static void write_next_event(void *arg)
{
    struct events *events = arg;
    if (events->txn != NULL || source_armed(events->retry_timer))
        return;
    if (oldest_event_is_written(events))
        drop_oldest_event(events);
    if (events->n == 0)
        return;
    if (cluster_revision(events->cluster) == 0) {
        source_arm_in(events->retry_timer, RETRY_MS); /* the ring has not been read from etcd yet */
        return;
    }
    int64_t number = last_event_number(events) + 1;
    char name[NAME_MAX_BYTES];
    format_ring_slot_key(number, name);
    events->sent_number = number;
    auto_text struct text value = text_new(LIMIT_FILE);
    format_event(&value, &events->queue[0], number, cluster_self(events->cluster));
    struct cluster_key present;
    bool exists = cluster_get(events->cluster, name, &present);
    events->txn = dcs_txn_new(events->loop, events->etcd, events->cluster);
    dcs_txn_expect(events->txn, name, ETCD_MOD_REVISION, exists ? present.mod_revision : 0);
    dcs_txn_put(events->txn, name, text_str(&value), 0);
    dcs_txn_send(events->txn, mono_add(clock_mono(), WRITE_MS), on_event_written, events);
}

void events_add(struct events *events, const char *kind, const char *text)
{
    if (events->n == LIMIT_EVENTS) {
        events->txn = dcs_txn_free(events->txn); /* it may be writing the event to be dropped */
        drop_oldest_event(events);
    }
    struct event *event = &events->queue[events->n++];
    *event = (struct event){ .kind = mem_strdup(kind), .text = mem_strdup(text) };
    (void)clock_iso(clock_wall(), event->at);
    if (events->txn == NULL && !source_armed(events->retry_timer))
        source_arm_in(events->retry_timer, WRITE_DELAY_MS);
}
