#include "sidecar/config/password_watch.h"

#include <stdlib.h>

#include "base/mem.h"
#include "settings/password.h"
#include "sidecar/config/file_watch.h"

enum { FILES = 8, INTERVAL_MS = 2000 };

struct password_watch {
    const char *paths[FILES + 1];
    const char *passwords[FILES];
    struct file_watch *files;
    loop_fn *changed;
    void *arg;
};

/* True if the file no longer holds `password`, or is unreadable, which the reload then reports. */
static bool password_differs(const char *path, const char *password)
{
    char *content = NULL;
    struct err err;
    bool same = password_read_file(path, &content, &err) == ERR_OK && text_equal(content, password);
    password_free(content);
    return !same;
}

static void on_files_changed(void *arg)
{
    struct password_watch *watch = arg;
    for (size_t i = 0; watch->paths[i] != NULL; i++) {
        if (password_differs(watch->paths[i], watch->passwords[i])) {
            watch->changed(watch->arg);
            return;
        }
    }
}

struct password_watch *password_watch_new(struct loop *loop, const struct config *config,
                                          loop_fn *changed, void *arg)
{
    const struct config_postgresql *pg = &config->postgresql;
    const char *const all[FILES][2] = {
        { config->restapi.password_file, config->restapi.password },
        { config->ctl.password_file, config->ctl.password },
        { pg->superuser.password_file, pg->superuser.password },
        { pg->replication.password_file, pg->replication.password },
        { pg->rewind.password_file, pg->rewind.password },
        { pg->remote.password_file, pg->remote.password },
        { pg->remote_rewind.password_file, pg->remote_rewind.password },
        { config->pooler_password_file, config->pooler_password },
    };
    struct password_watch *watch = mem_struct(struct password_watch);
    size_t n = 0;
    for (size_t i = 0; i < FILES; i++) {
        /* a witness does not read PostgreSQL's passwords */
        if (all[i][0] == NULL || all[i][1] == NULL)
            continue;
        watch->paths[n] = all[i][0];
        watch->passwords[n++] = all[i][1];
    }
    if (n == 0)
        return password_watch_free(watch);
    watch->changed = changed;
    watch->arg = arg;
    watch->files = file_watch_new(&(struct file_watch_spec){ .loop = loop,
                                                             .paths = watch->paths,
                                                             .interval_ms = INTERVAL_MS,
                                                             .report_first = true,
                                                             .changed = on_files_changed,
                                                             .arg = watch });
    return watch;
}

struct password_watch *password_watch_free(struct password_watch *watch)
{
    if (watch == NULL)
        return NULL;
    file_watch_free(watch->files);
    free(watch);
    return NULL;
}
