#include "pgbackrest/source.h"

#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "cluster/restored.h"
#include "json/json.h"

static enum err_code read_optional(const char *data, const char *name, struct text *to,
                                   struct err *err)
{
    char path[LIMIT_PATH];
    return file_is_absent(path_join(path, data, name)) ? ERR_OK : file_read(path, to, err);
}

enum err_code restore_source_read(const char *data, struct restore_source *ret_source,
                                  struct err *err)
{
    auto_text struct text manifest = text_new(LIMIT_PATH - 1), identity = text_new(LIMIT_NAME);
    char *rest;
    enum err_code code = read_optional(data, RESTORED_FILE, &manifest, err);
    if (code != ERR_OK || (code = read_optional(data, RESTORED_AS_FILE, &identity, err)) != ERR_OK)
        return code;
    (void)text_copy(ret_source->manifest, strcspn(text_str(&manifest), "\n") + 1,
                    text_str(&manifest));
    ret_source->system_id = strtoull(text_str(&identity), &rest, 10);
    ret_source->first_timeline = (uint32_t)strtoul(rest, NULL, 10);
    return ERR_OK;
}

static enum err_code refuse_repository(const json_t *item, struct err *err)
{
    int repo = (int)json_int_at_path(item, "database.repo-key");
    return err_set(
        err, ERR_CONFLICT,
        "repository %d belongs to the cluster that this one was restored from, so nothing "
        "is written to any. Choose another repo%d-path%s",
        repo, repo, repo == 1 ? " (the chart's backup.path)" : "");
}

enum err_code restore_source_check(const struct restore_source *source, const struct stanza *stanza,
                                   struct err *err)
{
    char first[sizeof("00000001")];
    const json_t *item;
    size_t i;
    json_array_foreach (stanza->backups, i, item) {
        auto_text struct text name =
            text_newf(LIMIT_PATH, "/%s.manifest", json_string_or_empty(item, "label"));
        if (strstr(source->manifest, text_str(&name)) != NULL)
            return refuse_repository(item, err);
    }
    (void)snprintf(first, sizeof(first), "%08X", source->first_timeline);
    json_array_foreach (json_object_get(stanza->json, "archive"), i, item) {
        const char *oldest = json_string_at(item, "min");
        if (stanza->repositories > 1 && oldest != NULL && strcmp(oldest, first) < 0 &&
            stanza_generation_of(stanza, item).system_id == source->system_id)
            return refuse_repository(item, err);
    }
    return ERR_OK;
}
