#include "config_scripts.h"

#include <stdlib.h>

#include "settings/command.h"

static enum err_code complete_script(const char *key, char **command, struct err *err)
{
    struct text_list words = { .n = 0 };
    if (*command == NULL)
        return ERR_OK;
    enum err_code code = command_split(*command, &words, err);
    if (code == ERR_OK && words.n == 0) {
        free(*command);
        *command = NULL;
    }
    text_list_done(&words);
    return code == ERR_OK ? ERR_OK : err_wrap(err, "postgresql.%s", key);
}

enum err_code config_complete_scripts(struct config_scripts *scripts, struct err *err)
{
    const struct {
        const char *key;
        char **command;
    } rows[] = {
        { "callbacks.on_start", &scripts->on_start },
        { "callbacks.on_stop", &scripts->on_stop },
        { "callbacks.on_restart", &scripts->on_restart },
        { "callbacks.on_reload", &scripts->on_reload },
        { "callbacks.on_role_change", &scripts->on_role_change },
        { "pre_promote", &scripts->pre_promote },
        { "before_stop", &scripts->before_stop },
    };
    enum err_code code = ERR_OK;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]) && code == ERR_OK; i++)
        code = complete_script(rows[i].key, rows[i].command, err);
    return code;
}
