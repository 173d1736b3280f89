#include "settings/source.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/limits.h"
#include "settings/files.h"
#include "json/json.h"

enum { NAMES_BYTES = 1000 };

json_t *source_settings_read(const char *data, const char *name)
{
    static const char *const passing[] = {
        "pause",           "stopped_members",       "isolated",
        "standby_cluster", "archive_ignore_before", "acknowledged_timeline_skip"
    };
    char path[LIMIT_PATH];
    auto_json json_t *settings = json_load_file(path_join(path, data, name), 0, NULL);
    if (!json_is_object(settings))
        return NULL;
    for (size_t i = 0; i < sizeof(passing) / sizeof(passing[0]); i++)
        (void)json_object_del(settings, passing[i]);
    return take(settings);
}

enum err_code source_settings_keep(const char *data, const json_t *source, struct err *err)
{
    char path[LIMIT_PATH];
    path_join(path, data, DATADIR_SOURCE_SETTINGS);
    if (source == NULL)
        return file_remove(path, err);
    auto_free char *text = json_dumps(source, JSON_INDENT(2));
    if (text == NULL)
        return err_set(err, ERR_INVALID, "could not format %s", path);
    return file_replace(path, text, strlen(text), MODE_OF_PGDATA, err);
}

/* Compares as a PATCH does, for which "5" is 5. */
static bool is_same(const json_t *a, const json_t *b)
{
    if (b == NULL || json_is_string(a) == json_is_string(b))
        return json_equal(a, b) != 0;
    auto_text struct text other = json_to_text(json_is_string(a) ? b : a, LIMIT_FILE);
    return text_equal(json_string_value(json_is_string(a) ? a : b), text_str(&other));
}

struct differences {
    struct text names;
    size_t more;
};

/* Sections are compared by key, down to a parameter or a slot. */
static void compare(const json_t *source, const json_t *present, const char *above, int levels,
                    struct differences *found)
{
    const char *key;
    json_t *value;
    json_object_foreach ((json_t *)(uintptr_t)source, key, value) {
        const json_t *now = json_object_get(present, key);
        auto_text struct text path =
            text_newf(LIMIT_PATH, "%s%s%s", above, above[0] != '\0' ? "." : "", key);
        if (json_is_object(value) && levels > 1)
            compare(value, now, text_str(&path), text_equal(key, "slots") ? 1 : levels - 1, found);
        else if (is_same(value, now))
            continue;
        else if (found->names.len + path.len > NAMES_BYTES)
            found->more++;
        else
            text_addf(&found->names, "%s%s", found->names.len > 0 ? ", " : "", text_str(&path));
    }
}

void source_settings_warn(const json_t *source, const json_t *present, const char *data_dir,
                          struct text *warnings)
{
    struct differences found = { .names = text_new(LIMIT_FILE) };
    compare(source, present, "", 3, &found);
    if (found.more > 0)
        text_addf(&found.names, " and %zu more", found.more);
    if (found.names.len > 0) {
        text_make_printable(found.names.data);
        text_addf(
            warnings,
            "the backup's dynamic settings were not restored, and these differ: %s. To apply them, run "
            "\"pgvigilctl edit-config --apply %s/" DATADIR_SOURCE_SETTINGS "\" on the primary. "
            "If the source still runs, first remove from that file what names its archive\n",
            text_str(&found.names), data_dir);
    }
    text_done(&found.names);
}
