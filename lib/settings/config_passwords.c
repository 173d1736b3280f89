/* The password_file keys of the local configuration. */
#include "config_sections.h"

#include <stdlib.h>

#include "settings/password.h"

static enum err_code load_password_file(const char *section, const char *path, char **password,
                                        struct err *err)
{
    char *content;
    if (path == NULL)
        return ERR_OK;
    if (password_read_file(path, &content, err) != ERR_OK) {
        err_wrap(err, "%s.password_file", section);
        return ERR_INVALID;
    }
    password_free(*password);
    *password = content;
    return ERR_OK;
}

enum err_code config_read_passwords(struct config *config, bool postgresql, struct err *err)
{
    struct config_postgresql *pg = &config->postgresql;
    const struct {
        const char *section, *path;
        char **password;
        bool wanted;
    } files[] = {
        { "restapi.authentication", config->restapi.password_file, &config->restapi.password,
          true },
        { "ctl.authentication", config->ctl.password_file, &config->ctl.password, true },
        { "postgresql.authentication.superuser", pg->superuser.password_file,
          &pg->superuser.password, postgresql },
        { "postgresql.authentication.replication", pg->replication.password_file,
          &pg->replication.password, postgresql },
        { "postgresql.authentication.rewind", pg->rewind.password_file, &pg->rewind.password,
          postgresql },
        { "postgresql.authentication.remote", pg->remote.password_file, &pg->remote.password,
          postgresql },
        { "postgresql.authentication.remote_rewind", pg->remote_rewind.password_file,
          &pg->remote_rewind.password, postgresql },
        { "pooler", config->pooler_password_file, &config->pooler_password, postgresql },
    };
    enum err_code code = ERR_OK;
    for (size_t i = 0; code == ERR_OK && i < sizeof(files) / sizeof(files[0]); i++)
        if (files[i].wanted)
            code = load_password_file(files[i].section, files[i].path, files[i].password, err);
    return code;
}
