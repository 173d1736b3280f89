#include "config_sections.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clean.h"

static bool is_relative(const char *path)
{
    return path != NULL && path[0] != '\0' && path[0] != '/';
}

/* Joins the working directory and a relative path, resolving "." and leading "..". That is safe
 * because the directory comes from getcwd and has no symbolic links. */
static char *join_paths(const char *directory, const char *path)
{
    struct text text = text_new(4 * LIMIT_PATH);
    size_t kept = strcmp(directory, "/") == 0 ? 0 : strlen(directory);
    auto_text struct text rest = text_new(3 * LIMIT_PATH);
    for (size_t len; *(path += strspn(path, "/")) != '\0'; path += len) {
        len = strcspn(path, "/");
        if (len == 2 && text_starts_with(path, "..") && rest.len == 0) {
            while (kept > 0 && directory[--kept] != '/')
                continue;
        } else if (len != 1 || path[0] != '.') {
            text_addf(&rest, "/%.*s", (int)len, path);
        }
    }
    text_addf(&text, "%.*s%s", (int)kept, directory, kept + rest.len > 0 ? text_str(&rest) : "/");
    return text_take(&text);
}

static enum err_code make_absolute(char **field, struct err *err)
{
    char directory[LIMIT_PATH];
    if (!is_relative(*field))
        return ERR_OK;
    if (getcwd(directory, sizeof(directory)) == NULL)
        return err_errno(err, errno, "%s: could not determine the working directory", *field);
    auto_free char *relative = *field;
    *field = join_paths(directory, relative);
    return ERR_OK;
}

/* Returns `program` if it is a path, or NULL for a bare name, which is searched in PATH. */
static char **field_if_has_slash(char **program)
{
    return *program != NULL && strchr(*program, '/') != NULL ? program : NULL;
}

/* Returns `file` if it is a relative path that exists in the working directory, else NULL, which
 * leaves the path to PostgreSQL. "system" is a special value of libpq's sslrootcert. */
static char **field_if_exists_in_cwd(char **file)
{
    return is_relative(*file) && strcmp(*file, "system") != 0 && access(*file, F_OK) == 0 ? file
                                                                                          : NULL;
}

/* Returns the custom_conf field if that file is in the working directory and not beside
 * postgresql.conf, where PostgreSQL would find it. Otherwise returns NULL. */
static char **custom_conf_if_only_in_cwd(struct config_postgresql *pg)
{
    const char *directory = pg->config_dir != NULL ? pg->config_dir : pg->data_dir;
    auto_text struct text path = text_new(2 * LIMIT_PATH);
    if (directory == NULL || field_if_exists_in_cwd(&pg->custom_conf) == NULL)
        return NULL;
    text_addf(&path, "%s/%s", directory, pg->custom_conf);
    return access(text_str(&path), F_OK) == 0 ? NULL : &pg->custom_conf;
}

static enum err_code make_each_absolute(char **const *fields, size_t n, struct err *err)
{
    enum err_code code = ERR_OK;
    for (size_t i = 0; i < n && code == ERR_OK; i++)
        if (fields[i] != NULL)
            code = make_absolute(fields[i], err);
    return code;
}

static enum err_code make_login_paths_absolute(struct config_login *login, struct err *err)
{
    char **const fields[] = { field_if_exists_in_cwd(&login->sslkey),
                              field_if_exists_in_cwd(&login->sslcert),
                              field_if_exists_in_cwd(&login->sslrootcert),
                              field_if_exists_in_cwd(&login->sslcrl),
                              field_if_exists_in_cwd(&login->sslcrldir) };
    return make_each_absolute(fields, sizeof(fields) / sizeof(fields[0]), err);
}

/* Sets an empty string to NULL, as templates often write "" for unset. Returns `field`. */
static char **clear_if_empty(char **field)
{
    if (*field != NULL && (*field)[0] == '\0')
        free(take(*field));
    return field;
}

enum err_code config_resolve_paths(struct config *config, struct err *err)
{
    struct config_postgresql *pg = &config->postgresql;
    char **const fields[] = {
        &pg->data_dir,
        clear_if_empty(&pg->config_dir),
        clear_if_empty(&pg->bin_dir),
        clear_if_empty(&pg->pgpass),
        &config->state_dir,
        &config->managed.data_dir,
        &config->managed.cert,
        &config->managed.key,
        &config->managed.ca,
        field_if_has_slash(&config->managed.bin),
        &config->tls.cert,
        &config->tls.key,
        &config->tls.ca,
        &config->backup.state_dir,
        &config->backup.config_path,
        field_if_has_slash(&config->backup.bin),
    };
    enum err_code code = make_each_absolute(fields, sizeof(fields) / sizeof(fields[0]), err);
    if (code == ERR_OK && custom_conf_if_only_in_cwd(pg) != NULL)
        code = make_absolute(&pg->custom_conf, err);
    if (code == ERR_OK)
        code = make_login_paths_absolute(&pg->superuser, err);
    if (code == ERR_OK)
        code = make_login_paths_absolute(&pg->replication, err);
    return code == ERR_OK ? make_login_paths_absolute(&pg->rewind, err) : code;
}
