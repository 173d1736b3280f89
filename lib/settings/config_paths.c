#include "config_paths.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clean.h"

static bool is_relative(const char *path)
{
    return path != NULL && path[0] != '\0' && path[0] != '/';
}

/* The working directory has no symbolic links in it, so a leading ".." removes its last name. */
static char *joined(const char *directory, const char *path)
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

static enum err_code resolve(char **field, struct err *err)
{
    char directory[LIMIT_PATH];
    if (!is_relative(*field))
        return ERR_OK;
    if (getcwd(directory, sizeof(directory)) == NULL)
        return err_errno(err, errno, "%s: could not determine the working directory", *field);
    auto_free char *relative = *field;
    *field = joined(directory, relative);
    return ERR_OK;
}

/* A name without a slash is searched in PATH. */
static char **if_path(char **program)
{
    return *program != NULL && strchr(*program, '/') != NULL ? program : NULL;
}

/* PostgreSQL looks for any other in its own directories, and "system" is a word of libpq's. */
static char **if_here(char **file)
{
    return is_relative(*file) && strcmp(*file, "system") != 0 && access(*file, F_OK) == 0 ? file
                                                                                          : NULL;
}

/* An include is relative to the file that has it, so a file of that name there comes first. */
static char **if_not_beside_conf(struct config_postgresql *pg)
{
    const char *directory = pg->config_dir != NULL ? pg->config_dir : pg->data_dir;
    auto_text struct text path = text_new(2 * LIMIT_PATH);
    if (directory == NULL || if_here(&pg->custom_conf) == NULL)
        return NULL;
    text_addf(&path, "%s/%s", directory, pg->custom_conf);
    return access(text_str(&path), F_OK) == 0 ? NULL : &pg->custom_conf;
}

static enum err_code resolve_each(char **const *fields, size_t n, struct err *err)
{
    enum err_code code = ERR_OK;
    for (size_t i = 0; i < n && code == ERR_OK; i++)
        if (fields[i] != NULL)
            code = resolve(fields[i], err);
    return code;
}

static enum err_code resolve_login(struct config_login *login, struct err *err)
{
    char **const fields[] = { if_here(&login->sslkey), if_here(&login->sslcert),
                              if_here(&login->sslrootcert), if_here(&login->sslcrl),
                              if_here(&login->sslcrldir) };
    return resolve_each(fields, sizeof(fields) / sizeof(fields[0]), err);
}

/* Templates write an empty string for what is not set. */
static char **unless_empty(char **field)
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
        unless_empty(&pg->config_dir),
        unless_empty(&pg->bin_dir),
        unless_empty(&pg->pgpass),
        &config->state_dir,
        &config->managed.data_dir,
        &config->managed.cert,
        &config->managed.key,
        &config->managed.ca,
        if_path(&config->managed.bin),
        &config->tls.cert,
        &config->tls.key,
        &config->tls.ca,
        &config->backup.state_dir,
        &config->backup.config_path,
        if_path(&config->backup.bin),
    };
    enum err_code code = resolve_each(fields, sizeof(fields) / sizeof(fields[0]), err);
    if (code == ERR_OK && if_not_beside_conf(pg) != NULL)
        code = resolve(&pg->custom_conf, err);
    if (code == ERR_OK)
        code = resolve_login(&pg->superuser, err);
    if (code == ERR_OK)
        code = resolve_login(&pg->replication, err);
    return code == ERR_OK ? resolve_login(&pg->rewind, err) : code;
}
