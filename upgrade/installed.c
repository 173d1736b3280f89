#include "upgrade/installed.h"

#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/mem.h"
#include "upgrade/servers.h"
#include "upgrade/tool.h"

static enum err_code find_directory(const char *bin, const char *option,
                                    char ret_directory[LIMIT_PATH], struct err *err)
{
    auto_command struct command_line command = { .n = 0 };
    auto_text struct text output = text_new(LIMIT_PATH - 1);
    command_add(&command, "%s/pg_config", bin);
    command_add(&command, "%s", option);
    enum err_code code = subprocess_run_checked(&command, NULL, &output, err);
    (void)text_copy(ret_directory, strcspn(text_str(&output), "\n") + 1, text_str(&output));
    return code == ERR_NOT_FOUND ? err_set(err, code, "missing: %s", command.args[0]) : code;
}

static enum err_code check_directory(const struct upgrade_options *options, const char *prefix,
                                     const char *option, struct err *err)
{
    char old[LIMIT_PATH], new[LIMIT_PATH], path[LIMIT_PATH];
    auto_free char *lines = mem_strdup(getenv("USED_FILES"));
    if (find_directory(options->old_bin, option, old, err) != ERR_OK ||
        find_directory(options->new_bin, option, new, err) != ERR_OK)
        return err->code;
    for (char *rest = lines, *line; (line = strsep(&rest, "\n")) != NULL;)
        if (text_starts_with(line, prefix) &&
            file_exists(path_join(path, old, line + strlen(prefix))) &&
            !file_exists(path_join(path, new, line + strlen(prefix))))
            return err_set(err, ERR_NOT_FOUND, "missing: %s", path);
    return ERR_OK;
}

enum err_code installed_check(const struct upgrade_options *options, struct err *err)
{
    enum err_code code = check_directory(options, "share/", "--sharedir", err);
    char file[LIMIT_PATH];
    if (code == ERR_OK)
        code = check_directory(options, "lib/", "--pkglibdir", err);
    /* A separate config_dir is an obstacle of its own. */
    if (code != ERR_OK || file_is_absent(path_join(file, options->old_data, "postgresql.conf")))
        return code;
    code = servers_check_parameters(options->new_bin, options->old_data, file, "port", err);
    return code == ERR_REFUSED ? err_wrap(err, "rejected") : code;
}
