#pragma once
/* Watches a key or a prefix, and delivers its events from a given revision, in order and without
 * gaps. The watch ends with ETCD_WATCH_COMPACTED or ETCD_WATCH_LOST. The owner decides whether to
 * start another, and when to treat silence as a failure; by default etcd sends progress
 * notifications only every ten minutes. "Require leader" is set, so a member that loses its quorum
 * ends the watch. */
#include "base/instant.h"
#include "etcd/kv.h"

struct etcd_watch;

enum etcd_notification_kind {
    ETCD_WATCH_CREATED, /* etcd accepted the watch; all events from start_revision follow */
    ETCD_WATCH_EVENTS,
    ETCD_WATCH_PROGRESS,  /* nothing happened up to header.revision */
    ETCD_WATCH_COMPACTED, /* final: start_revision is compacted, so read all keys again */
    ETCD_WATCH_LOST,      /* final: disconnected, refused or timed out; see code and reason */
};

struct etcd_event {
    bool deleted;      /* false for a put; the value of a deleted key is "" */
    struct etcd_kv kv; /* for a deletion, mod_revision is its revision */
};

struct etcd_notification {
    enum etcd_notification_kind kind;
    struct etcd_header header;
    const struct etcd_event *events;
    size_t n_events;
    enum err_code code; /* set only for ETCD_WATCH_LOST */
    enum etcd_failure failure;
    const char *reason; /* "" except for ETCD_WATCH_LOST */
};
/* The notification is valid only during the callback, which may free the watch. */
typedef void etcd_watch_fn(void *arg, const struct etcd_notification *notification);

struct etcd_watch_spec {
    const char *key;
    bool prefix;
    int64_t start_revision; /* 0: from now */
    int64_t timeout_ms;     /* limit for creating the watch */
    int endpoint;           /* ETCD_ANY: the current endpoint */
    etcd_watch_fn *fn;
    void *arg;
};

/* Starts a watch. Always returns a handle; errors are reported as ETCD_WATCH_LOST. */
struct etcd_watch *etcd_watch_new(struct etcd *etcd, const struct etcd_watch_spec *spec);
/* No callback runs afterwards. Accepts NULL and returns NULL. Call it before freeing the client. */
struct etcd_watch *etcd_watch_free(struct etcd_watch *watch);

/* Returns when the last message arrived, or when the watch was started if none has. */
struct mono etcd_watch_last_message_at(const struct etcd_watch *watch);
