#include "sidecar/postgres/datadir/bootstrap_trust.h"

#include <string.h>

#include "base/clean.h"
#include "base/file.h"

static const char comment[] = BOOTSTRAP_TRUST_COMMENT "\n";

static const char *trust_path(char buffer[LIMIT_PATH], const struct pg_paths *paths)
{
    return path_join(buffer, paths->state_dir, "bootstrap_trust");
}

char *bootstrap_trust_line(const struct pg_paths *paths, const struct config_login *superuser)
{
    if (superuser->password == NULL || text_equal(superuser->channel_binding, "require") ||
        strpbrk(superuser->username, "\"\r\n") != NULL)
        return NULL;
    bool socket = paths->local_host[0] == '/';
    struct text line = text_newf(LIMIT_PATH, "%s all \"%s\" %strust%s", socket ? "local" : "host",
                                 superuser->username, socket ? "" : "samehost ", comment);
    return text_take(&line);
}

enum err_code bootstrap_trust_begin(const struct pg_paths *paths, const char *line, struct err *err)
{
    char path[LIMIT_PATH];
    trust_path(path, paths);
    return line == NULL ? file_remove(path, err)
                        : file_replace(path, line, strlen(line), 0600, err);
}

bool bootstrap_trust_is_on(const struct pg_paths *paths)
{
    char path[LIMIT_PATH];
    return file_exists(trust_path(path, paths));
}

static enum err_code set_first_line(const struct pg_paths *paths, const char *line, struct err *err)
{
    char path[LIMIT_PATH];
    auto_text struct text old = text_new(LIMIT_FILE);
    auto_text struct text hba = text_new(LIMIT_FILE + LIMIT_PATH);
    enum err_code code = file_read(path_join(path, paths->conf_dir, "pg_hba.conf"), &old, err);
    if (code != ERR_OK)
        return code == ERR_NOT_FOUND ? ERR_OK : code;
    const char *rest = text_str(&old);
    const char *ours = strstr(rest, comment);
    if (ours != NULL && ours < strchr(rest, '\n'))
        rest = ours + strlen(comment);
    text_add(&hba, line);
    text_add(&hba, rest);
    return file_replace(path, text_str(&hba), hba.len, MODE_OF_PGDATA, err);
}

enum err_code bootstrap_trust_apply(const struct pg_paths *paths, struct err *err)
{
    char path[LIMIT_PATH];
    auto_text struct text line = text_new(LIMIT_PATH);
    if (!bootstrap_trust_is_on(paths))
        return ERR_OK;
    enum err_code code = file_read(trust_path(path, paths), &line, err);
    return code == ERR_OK ? set_first_line(paths, text_str(&line), err) : code;
}

enum err_code bootstrap_trust_end(const struct pg_paths *paths, struct err *err)
{
    if (!bootstrap_trust_is_on(paths))
        return ERR_OK;
    enum err_code code = set_first_line(paths, "", err);
    return code == ERR_OK ? bootstrap_trust_begin(paths, NULL, err) : code;
}
