#include "ctl/init/tree.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/limits.h"

static enum err_code write_file(const char *path, const json_t *content, struct err *err)
{
    const char *bytes = json_string_value(content);
    bool is_program = text_starts_with(bytes, "#!") || text_starts_with(bytes, "\177ELF");
    mode_t mode = text_equal(strrchr(path, '.'), ".crt") ? 0644 : is_program ? 0700 : 0600;
    return file_replace(path, bytes, json_string_length(content), mode, err);
}

static enum err_code write_entries(const char *directory, json_t *tree, struct err *err)
{
    char path[LIMIT_PATH];
    const char *name;
    json_t *entry;
    json_object_foreach (tree, name, entry) {
        path_join(path, directory, name);
        enum err_code code =
            json_is_string(entry) ? write_file(path, entry, err) : dir_make(path, 0700, err);
        if (code == ERR_OK && json_is_object(entry))
            code = write_entries(path, entry, err);
        if (code != ERR_OK)
            return code;
    }
    return ERR_OK;
}

/* rename() replaces nothing but an empty directory. */
enum err_code tree_create(const char *path, json_t *tree, struct err *err)
{
    auto_text struct text staging = text_newf(LIMIT_PATH, "%s.new-XXXXXX", path);
    if (mkdtemp(staging.data) == NULL)
        return err_errno(err, errno, "could not create %s", path);
    enum err_code code = write_entries(staging.data, tree, err);
    if (code == ERR_OK)
        code = dir_rename(staging.data, path, err);
    if (code != ERR_OK)
        (void)dir_remove(staging.data, NULL);
    return code;
}

enum err_code tree_update(const char *directory, json_t *folders, json_t *files, struct err *err)
{
    char path[LIMIT_PATH];
    enum err_code code = ERR_OK;
    size_t created = 0;
    const char *name;
    json_t *entry;
    json_object_foreach (folders, name, entry) {
        if (code == ERR_OK)
            code = tree_create(path_join(path, directory, name), entry, err);
        created += code == ERR_OK;
    }
    json_object_foreach (files, name, entry)
        if (code == ERR_OK)
            code = write_file(path_join(path, directory, name), entry, err);
    json_object_foreach (folders, name, entry)
        if (code != ERR_OK && created > 0) {
            (void)dir_remove(path_join(path, directory, name), NULL);
            created--;
        }
    return code;
}
