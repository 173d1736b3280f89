#include "settings/backup.h"

#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
#include "cluster/restored.h"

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

static void add_pgbackrest_base_command(struct text *to, const struct config_backup *backup)
{
    add_shell_word(to, "", backup->bin, strlen(backup->bin));
    if (backup->config_path != NULL)
        add_shell_word(to, " --config-path=", backup->config_path,
                       length_without_trailing_slashes(backup->config_path));
    text_addf(to, " --stanza=%s", backup->stanza);
}

static void add_pgbackrest_with_pg_path(struct text *to, const struct config *config)
{
    const char *data_dir = config->postgresql.data_dir;
    add_pgbackrest_base_command(to, &config->backup);
    add_shell_word(to, " --pg1-path=", data_dir, length_without_trailing_slashes(data_dir));
}

/* Appends shell code that fails if the cluster was restored from this repository. The cluster has
 * its source's system identifier, so pgBackRest would accept its WAL. */
static void add_restored_repository_check(struct text *to, const struct config *config)
{
    const char *data_dir = config->postgresql.data_dir;
    add_shell_word(to, "f=", data_dir, length_without_trailing_slashes(data_dir));
    text_add(to, "/" RESTORED_FILE "; if [ -e \"$f\" ]; then found=$(");
    add_pgbackrest_base_command(to, &config->backup);
    text_addf(
        to,
        " repo-ls \"backup/%s/$(cat \"$f\")\") || exit 1; [ -z \"$found\" ] || { echo 'ERROR: "
        "this cluster was restored from this repository; archive to another path' >&2; "
        "exit 1; }; fi; ",
        config->backup.stanza);
}

/* Appends shell code that keeps an archived history file, which pgBackRest would overwrite. A file
 * that begins with a comment only reserves a number, and yields to a real one. */
static void add_history_check(struct text *to, const struct config *config)
{
    text_add(to, "case %f in *.history) h=pg_wal/pgvigil_history$$; ");
    add_pgbackrest_with_pg_path(to, config);
    text_add(to, " --no-archive-async archive-get %f $h; case $? in 0) old=$(cat $h); rm $h; "
                 "case $(cat \"%p\") in \"$old\") ;; '#'*) exit 0;; *) case $old in '#'*) ;; "
                 "*) echo 'ERROR: the archive has another %f' >&2; exit 1;; esac;; esac;; "
                 "1) ;; *) exit 1;; esac;; esac; ");
}

/* archive_command and restore_command fail with 1; PostgreSQL treats over 125 as a crash. Error 45
 * is a name with other contents. Two promotions can end in one .partial file, which no recovery
 * reads. */
char *backup_archive_command(const struct config *config)
{
    struct text command = text_new(LIMIT_FILE);
    add_restored_repository_check(&command, config);
    add_history_check(&command, config);
    add_pgbackrest_with_pg_path(&command, config);
    text_add(&command, " archive-push \"%p\" || case $?:%f in 45:*.partial) ;; *) exit 1;; esac");
    return text_take(&command);
}

char *backup_list_archive_command(const struct config *config, bool segments)
{
    auto_text struct text list = text_new(LIMIT_FILE);
    struct text command = text_newf(LIMIT_FILE, "list() { ");
    add_pgbackrest_base_command(&list, &config->backup);
    for (const char *c = text_str(&list); *c != '\0'; c += *c == '%' ? 2 : 1) /* %% is one % */
        text_add_bytes(&command, c, 1);
    text_addf(&command,
              " --log-level-console=off --log-level-stderr=error repo-ls \"archive/%s$1\"; }; "
              "ids=$(list) || exit 1; newest=0; directory=; for id in $ids; do "
              "case $id in \"$(cat PG_VERSION)\"-*) ;; *) continue;; esac; "
              "names=$(list \"/$id\") || exit 1; last=; for name in $names; do echo \"$name\"; "
              "case $name in *[!0-9A-F]*) ;; *) last=$name;; esac; done; "
              "if [ \"${id#*-}\" -gt $newest ] 2>/dev/null; then "
              "newest=${id#*-}; directory=${last:+/$id/$last}; fi; done",
              config->backup.stanza);
    /* An older archive ID can be that of a reverted upgrade, with the same segment names. */
    if (segments)
        text_add(&command, "; [ -z \"$directory\" ] || list \"$directory\" || exit 1");
    return text_take(&command);
}

char *backup_restore_command(const struct config *config, bool for_recovery, uint32_t newest)
{
    struct text command = text_new(LIMIT_FILE);
    if (!for_recovery)
        text_add(&command, "case \"%p\" in pg_wal/RECOVERY*) exit 1;; esac; ");
    else if (newest != 0)
        text_addf(&command,
                  "f=%%f; case $f in *.history) [ $((0x${f%%%%.*})) -le %u ] || exit 1;; esac; ",
                  newest);
    add_pgbackrest_with_pg_path(&command, config);
    text_add(&command, " --no-archive-async archive-get %f \"%p\" || exit 1");
    return text_take(&command);
}
