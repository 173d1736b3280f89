#pragma once
/* Polls files that other programs replace, such as renewed certificates, in the thread pool. A
 * change is reported once two consecutive polls agree, because a certificate and its key may be
 * written one after the other. Creating or deleting a file counts as a change. */
#include "loop/loop.h"

enum { FILE_WATCH_MAX = 16 };

struct file_watch;

struct file_watch_spec {
    struct loop *loop;
    const char *const *paths; /* NULL-terminated; copied; at most FILE_WATCH_MAX are watched */
    int64_t interval_ms;
    /* also report the first stable state, because the owner read the files earlier */
    bool report_first;
    loop_fn *changed; /* called from the loop */
    void *arg;
};

struct file_watch *file_watch_new(const struct file_watch_spec *spec);
/* Stops watching; `changed` is not called afterwards. Accepts NULL; returns NULL. */
struct file_watch *file_watch_free(struct file_watch *watch);
