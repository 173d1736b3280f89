#pragma once
/* Parses one line of a Kubernetes watch stream. No I/O. A watch reports errors either as an HTTP
 * status before the stream or as an ERROR event within it. */
#include "base/err.h"
#include "json/json.h"

enum kube_event_kind {
    KUBE_EVENT_PUT,      /* ADDED, MODIFIED */
    KUBE_EVENT_DELETED,  /* carries the last state of the object */
    KUBE_EVENT_BOOKMARK, /* no further changes up to `version` */
    KUBE_EVENT_EXPIRED,  /* 410 Gone: the resource version was compacted, so list again */
    KUBE_EVENT_ERROR,    /* any other error; the watch has ended */
};

enum { KUBE_VERSION_MAX = 64 };

struct kube_event {
    enum kube_event_kind kind;
    json_t *object;                 /* new reference; free with json_decref */
    char version[KUBE_VERSION_MAX]; /* metadata.resourceVersion; "" for the last two kinds */
};

/* Parses one watch event. Fails with ERR_PROTOCOL, or ERR_LIMIT for an overlong version. */
enum err_code kube_event_parse(const char *line, size_t len, struct kube_event *ret_event,
                               struct err *err);

/* Copies metadata.resourceVersion of an object or list. Fails with ERR_PROTOCOL or ERR_LIMIT. */
enum err_code kube_version_of(const json_t *object, char ret_version[KUBE_VERSION_MAX],
                              struct err *err);
