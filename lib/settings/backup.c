#include "settings/backup.h"

#include <string.h>

#include "base/clean.h"
#include "base/mem.h"

static bool is_valid_stanza_name(const char *name)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.";
    return name != NULL && name[0] != '\0' && name[0] != '.' && strlen(name) < LIMIT_NAME &&
           name[strspn(name, allowed)] == '\0';
}

static size_t length_without_trailing_slashes(const char *path)
{
    size_t len = strlen(path);
    while (len > 1 && path[len - 1] == '/')
        len--;
    return len;
}

enum err_code config_complete_backup(struct config *config, struct err *err)
{
    struct config_backup *backup = &config->backup;
    const char *data_dir = config->postgresql.data_dir;
    if (!backup->enabled)
        return ERR_OK;
    if (backup->stanza == NULL)
        backup->stanza = mem_strdup(config->scope);
    if (!is_valid_stanza_name(backup->stanza))
        return err_set(err, ERR_INVALID,
                       "backup.stanza: set it to a name of letters, digits, '_', '-' and '.'");
    if (backup->state_dir == NULL && data_dir != NULL) {
        struct text path = text_newf(2 * LIMIT_PATH, "%.*s.backup",
                                     (int)length_without_trailing_slashes(data_dir), data_dir);
        backup->state_dir = text_take(&path);
    }
    if (backup->state_dir == NULL || backup->state_dir[0] != '/' ||
        strlen(backup->state_dir) > LIMIT_PATH - LIMIT_NAME)
        return err_set(err, ERR_INVALID, "backup.state_dir: set it to an absolute path");
    if (backup->config_path != NULL && backup->config_path[0] != '/')
        return err_set(err, ERR_INVALID, "backup.config_path: must be an absolute path");
    return ERR_OK;
}

/* Appends a quoted shell word. Percent signs are doubled, because PostgreSQL expands them. */
static void add_shell_word(struct text *to, const char *prefix, const char *word, size_t len)
{
    text_addf(to, "%s'", prefix);
    for (size_t i = 0; i < len; i++)
        if (word[i] == '\'')
            text_add(to, "'\\''");
        else if (word[i] == '%')
            text_add(to, "%%");
        else
            text_add_bytes(to, word + i, 1);
    text_add(to, "'");
}

static struct text begin_command(const struct config *config, const char *subcommand)
{
    const struct config_backup *backup = &config->backup;
    const char *wrapper = backup->wrapper[0] != '\0' ? backup->wrapper : BACKUP_WRAPPER;
    const char *data_dir = config->postgresql.data_dir;
    struct text command = text_new(LIMIT_FILE);
    add_shell_word(&command, "", wrapper, strlen(wrapper));
    text_addf(&command, " %s", subcommand);
    add_shell_word(&command, " --bin=", backup->bin, strlen(backup->bin));
    if (backup->config_path != NULL)
        add_shell_word(&command, " --config-path=", backup->config_path,
                       length_without_trailing_slashes(backup->config_path));
    text_addf(&command, " --stanza=%s", backup->stanza);
    add_shell_word(&command, " --datadir=", data_dir, length_without_trailing_slashes(data_dir));
    return command;
}

/* archive_command and restore_command fail with 1; PostgreSQL treats over 125 as a crash. */
char *backup_archive_command(const struct config *config)
{
    struct text command = begin_command(config, "archive-push");
    text_add(&command, " --file=%f --path=\"%p\" || exit 1");
    return text_take(&command);
}

char *backup_list_archive_command(const struct config *config)
{
    struct text command = begin_command(config, "archive-list");
    return text_take(&command);
}

char *backup_restore_command(const struct config *config, bool for_recovery, uint32_t newest)
{
    struct text command = begin_command(config, "archive-get");
    if (!for_recovery)
        text_add(&command, " --no-recovery");
    else if (newest != 0)
        text_addf(&command, " --newest-timeline=%u", newest);
    text_add(&command, " --file=%f --path=\"%p\" || exit 1");
    return text_take(&command);
}
