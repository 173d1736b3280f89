#include "sidecar/postgres/storage/reserved_timelines.h"

#include <dirent.h>
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/text.h"
#include "cluster/archive.h"
#include "sidecar/postgres/storage/tree.h"

static const char reserved[] =
    "# Reserved by pgvigil: another server has archived this timeline.\n";

static const char *history_path(char path[LIMIT_PATH], const char *data, uint32_t tli)
{
    char name[WAL_NAME_MAX];
    (void)snprintf(name, sizeof(name), "pg_wal/%08X.history", tli);
    return path_join(path, data, name);
}

/* Reserves nothing if `foreign` is more than LIMIT_TIMELINES ahead of `own`, because the new
 * timeline ID will be far below it. */
enum err_code timelines_reserve(const char *data, uint32_t own, uint32_t foreign, struct err *err)
{
    char path[LIMIT_PATH];
    enum err_code code = ERR_OK;
    if (foreign <= own || foreign - own > LIMIT_TIMELINES)
        return ERR_OK;
    for (uint32_t tli = foreign; tli > own && code == ERR_OK; tli--)
        if (!file_exists(history_path(path, data, tli)))
            code = file_replace(path, reserved, strlen(reserved), 0600, err);
    return code;
}

static uint32_t newest_history(const char *data)
{
    char path[LIMIT_PATH];
    struct wal_file file;
    uint32_t newest = 0;
    auto_dir DIR *dir = opendir(path_join(path, data, "pg_wal"));
    for (const char *name; (name = dir_next(dir)) != NULL;)
        if (strstr(name, ".history") != NULL && wal_file_parse(name, 1, &file) && file.tli > newest)
            newest = file.tli;
    return newest;
}

static bool is_reserved(const char *path)
{
    auto_text struct text text = text_new(2 * sizeof(reserved));
    return file_read(path, &text, NULL) == ERR_OK && strcmp(text_str(&text), reserved) == 0;
}

enum err_code timelines_release_unused(const char *data, struct err *err)
{
    char path[LIMIT_PATH];
    enum err_code code = ERR_OK;
    uint32_t tli = newest_history(data);
    for (; code == ERR_OK && tli > 1 && is_reserved(history_path(path, data, tli)); tli--)
        code = file_remove(path, err);
    return code;
}
