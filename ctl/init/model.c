#include "ctl/init/model.h"

#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/mem.h"
#include "ctl/init/configs.h"
#include "ctl/init/derive.h"
#include "settings/password.h"
#include "settings/yaml.h"
#include "json/json.h"

#define FETCH "remove it, and copy a data member's " INSTALL_DIR " again"

/* ---- loading ---- */

static enum err_code read_config(struct model *model, struct err *err)
{
    char path[LIMIT_PATH];
    auto_text struct text yaml = text_new(LIMIT_FILE);
    /* That is where scp puts a second copy, beside the outdated first one. */
    if (file_exists(path_join(path, model->directory, "pgvigil/" FILE_MEMBER_CONFIG)))
        return err_set(err, ERR_INVALID, "%s has a further copy inside; " FETCH, model->directory);
    if (file_read(path_join(path, model->directory, FILE_MEMBER_CONFIG), &yaml, err) != ERR_OK)
        return err_wrap(err, "--from takes a copy of a data member's " INSTALL_DIR);
    return yaml_parse_hand_edited(text_str(&yaml), yaml.len, path, &model->config, NULL, err);
}

static bool has_certificate_of_init(const json_t *config)
{
    return text_equal(json_text_at_path(config, "pgvigil.tls.cert"), MEMBER_FILE(FILE_CERT)) &&
           text_equal(json_text_at_path(config, "pgvigil.tls.key"), MEMBER_FILE(FILE_KEY)) &&
           text_equal(json_text_at_path(config, "pgvigil.tls.ca"), MEMBER_FILE(INVENTORY_CA));
}

enum err_code model_load(struct model *model, const char *directory, const char *scope,
                         struct err *err)
{
    char path[LIMIT_PATH];
    auto_text struct text ca = text_new(LIMIT_FILE);
    *model = (struct model){ .directory = directory };
    enum err_code code = read_config(model, err);
    if (code != ERR_OK)
        return code;
    if (!text_equal(json_string_at(model->config, "scope"), scope))
        return err_set(err, ERR_INVALID, "%s is not from cluster %s; " FETCH, directory, scope);
    if (!json_is_object(json_object_get(model->config, "postgresql")))
        return err_set(err, ERR_INVALID, "%s is from a witness; " FETCH, directory);
    if (!has_certificate_of_init(model->config))
        return err_set(err, ERR_INVALID,
                       "the member in %s does not use init's certificate in " MEMBER_FILE(
                           "") ", so write the new member's files by hand",
                       directory);
    if (file_read(path_join(path, directory, MEMBER_SECRETS "/" INVENTORY_CA), &ca, err) != ERR_OK)
        return err_wrap(err, "the copy is incomplete; " FETCH);
    model->ca = text_take(&ca);
    return ERR_OK;
}

void model_done(struct model *model)
{
    json_decref(model->config);
    free(model->ca);
    *model = (struct model){ 0 };
}

/* ---- the files that a configuration names ---- */

struct file_search {
    const struct model *model;
    json_t *folder, *lacking;
    struct err err;
};

static bool ends_with(const char *text, const char *end)
{
    return strlen(text) >= strlen(end) && text_equal(text + strlen(text) - strlen(end), end);
}

/* The member creates these itself, or they are no files. */
static bool needs_no_file(const char *key)
{
    static const char *const ends[] = { "dir",    "directory", "directories",
                                        "socket", "pgpass",    "namespace" };
    for (size_t i = 0; i < sizeof(ends) / sizeof(ends[0]); i++)
        if (ends_with(key, ends[i]))
            return true;
    return ends_with(key, "password") || ends_with(key, "auth");
}

/* Such a path stays within the folder, and is safe in the command that installs it. */
static bool is_plain_path(const char *path)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./";
    return path[0] != '\0' && path[strspn(path, plain)] == '\0' && strchr("-./", path[0]) == NULL &&
           strstr(path, "/.") == NULL && strstr(path, "//") == NULL && !ends_with(path, "/");
}

/* Returns the object for the directory of `*path`, and advances that to the file's name. */
static json_t *find_directory(json_t *folder, const char **path, bool create)
{
    for (const char *slash; (slash = strchr(*path, '/')) != NULL; *path = slash + 1) {
        size_t len = (size_t)(slash - *path);
        if (create && json_object_getn(folder, *path, len) == NULL)
            json_object_setn_new(folder, *path, len, json_object());
        folder = json_object_getn(folder, *path, len);
    }
    return folder;
}

/* Returns false if the folder does not have the file afterwards. */
static bool copy_file(struct file_search *search, const char *key, const char *relative)
{
    char path[LIMIT_PATH], *password = NULL;
    auto_text struct text content = text_new(LIMIT_FILE);
    const char *name = relative;
    const json_t *present = find_directory(search->folder, &name, false);
    if (json_object_get(present, name) != NULL)
        return true;
    path_join(path, search->model->directory, relative);
    if (ends_with(key, "password_file") &&
        password_read_file(path, &password, &search->err) != ERR_OK)
        err_wrap(&search->err, "%s", key);
    password_free(password);
    if (file_read(path, &content, NULL) != ERR_OK ||
        strstr(text_str(&content), "PRIVATE KEY") != NULL)
        return false;
    name = relative;
    json_t *directory = find_directory(search->folder, &name, true);
    return json_object_set_new(directory, name,
                               json_stringn_nocheck(text_str(&content), content.len)) == 0;
}

/* Of a command, only the program and the files in INSTALL_DIR count. Other arguments may be secret. */
static void note_files(void *arg, const char *key, const char *value)
{
    static const char prefix[] = INSTALL_DIR "/";
    struct file_search *search = arg;
    if (needs_no_file(key) || text_starts_with(key, "bootstrap."))
        return;
    auto_free char *words = mem_strdup(value);
    for (char *rest = words, *path; (path = strsep(&rest, " \t\n\"';=")) != NULL;) {
        bool is_ours = text_starts_with(path, prefix);
        if (!is_ours && (path != words || path[0] != '/'))
            continue;
        /* The folder's files will belong to the member's user, who must not change what root runs. */
        const char *relative =
            is_ours && strstr(value, "sudo") == NULL ? path + strlen(prefix) : "";
        if (!is_plain_path(relative) || !copy_file(search, key, relative))
            json_object_set_new(search->lacking, path, json_string(key));
    }
}

enum err_code model_copy_files(const struct model *model, json_t *config, json_t *folder,
                               json_t *lacking, struct err *err)
{
    struct file_search search = { .model = model, .folder = folder, .lacking = lacking };
    derive_visit_strings(config, note_files, &search);
    return search.err.code == ERR_OK
               ? ERR_OK
               : err_set(err, ERR_INVALID,
                         "%s. Correct that on the member, or copy its " INSTALL_DIR " again",
                         search.err.text);
}
