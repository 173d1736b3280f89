#include "sidecar/postgres/datadir/held_subscriptions.h"

#include "base/file.h"

static const char *marker_path(char buffer[LIMIT_PATH], const struct pg_paths *paths)
{
    return path_join(buffer, paths->state_dir, "held_subscriptions");
}

enum err_code held_subscriptions_begin(const struct pg_paths *paths, struct err *err)
{
    char path[LIMIT_PATH];
    return file_replace(marker_path(path, paths), "", 0, 0600, err);
}

bool held_subscriptions_exist(const struct pg_paths *paths)
{
    char path[LIMIT_PATH];
    return file_exists(marker_path(path, paths));
}

enum err_code held_subscriptions_release(const struct pg_paths *paths, struct err *err)
{
    char path[LIMIT_PATH];
    return held_subscriptions_exist(paths) ? file_remove(marker_path(path, paths), err) : ERR_OK;
}
