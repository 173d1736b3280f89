#include "sidecar/relocation/json_file.h"

#include "base/clean.h"
#include "base/file.h"
#include "base/limits.h"

json_t *json_file_read(const char *dir, const char *name)
{
    char path[LIMIT_PATH];
    auto_text struct text text = text_new(LIMIT_FILE);
    auto_json json_t *json = NULL;
    if (file_read(path_join(path, dir, name), &text, NULL) != ERR_OK ||
        json_parse(text_str(&text), text.len, name, &json, NULL) != ERR_OK || !json_is_object(json))
        return NULL;
    return take(json);
}

enum err_code json_file_write(const char *dir, const char *name, const json_t *json,
                              struct err *err)
{
    char path[LIMIT_PATH];
    auto_text struct text text = json_to_text(json, LIMIT_FILE);
    text_add(&text, "\n");
    if (json == NULL || text.overflow)
        return err_set(err, ERR_LIMIT, "could not write %s/%s: it is too large or not UTF-8", dir,
                       name);
    enum err_code code = dir_make_all(dir, 0700, err);
    if (code != ERR_OK)
        return code;
    return file_replace(path_join(path, dir, name), text_str(&text), text.len, 0600, err);
}
