#include "postgres/carry.h"

#include <errno.h>
#include <fnmatch.h>
#include <fts.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/limits.h"
#include "postgres/files.h"

/* Entries that are valid only for the old database system. */
static const char *const left_behind[] = {
    "PG_VERSION",
    "base",
    "global",
    "pg_commit_ts",
    "pg_dynshmem",
    "pg_logical",
    "pg_multixact",
    "pg_notify",
    "pg_replslot",
    "pg_serial",
    "pg_snapshots",
    "pg_stat",
    "pg_stat_tmp",
    "pg_subtrans",
    "pg_tblspc",
    "pg_twophase",
    "pg_wal",
    "pg_xact",
    "pg_upgrade_output.d",
    "postmaster.*",
    "*.signal",
    "backup_label*",
    "backup_manifest",
    "tablespace_map*",
    "current_logfiles",
    "pgsql_tmp*",
    "lost+found",
    NULL,
};

static bool is_left_behind(const FTSENT *entry, const char *new_data)
{
    for (const char *const *pattern = left_behind; *pattern != NULL; pattern++)
        if (fnmatch(*pattern, entry->fts_name, 0) == 0)
            return true;
    /* The new directory is inside an old one that is a mount point. */
    auto_text struct text inner = text_newf(LIMIT_FILE, "%s/", new_data);
    auto_text struct text outer = text_newf(LIMIT_FILE, "%s/", entry->fts_path);
    return text_starts_with(text_str(&inner), text_str(&outer));
}

/* For what cannot be linked: another user's files, and those on another file system. */
static enum err_code copy_entry(const FTSENT *entry, const char *to, struct err *err)
{
    auto_text struct text content = text_new(CONF_FILE_MAX);
    char target[PATH_MAX + 1] = "";
    if (entry->fts_info != FTS_F)
        return readlink(entry->fts_path, target, PATH_MAX) > 0 && symlink(target, to) == 0
                   ? ERR_OK
                   : err_errno(err, errno, "could not copy the link %s", entry->fts_path);
    enum err_code code = file_read(entry->fts_path, &content, err);
    /* PostgreSQL refuses a private key of its own user that the group can read. */
    mode_t mode = 0600 | (entry->fts_statp->st_mode & S_IXUSR);
    return code == ERR_OK ? file_replace_unsynced(to, text_str(&content), content.len, mode, err)
                          : code;
}

static enum err_code carry_entry(const FTSENT *entry, const char *to, struct err *err)
{
    if (entry->fts_info == FTS_DP || entry->fts_info == FTS_DEFAULT) /* the latter: a socket */
        return ERR_OK;
    if (entry->fts_info == FTS_D)
        return dir_make(to, MODE_OF_PGDATA, err);
    if (entry->fts_info != FTS_F && entry->fts_info != FTS_SL)
        return err_errno(err, entry->fts_errno, "could not read %s", entry->fts_path);
    if (unlink(to) != 0 && errno != ENOENT && (errno != EISDIR || dir_remove(to, NULL) != ERR_OK))
        return err_errno(err, errno, "could not replace %s", to);
    return link(entry->fts_path, to) == 0 ? ERR_OK : copy_entry(entry, to, err);
}

enum err_code carry_other_files(const char *old_data, const char *new_data, struct err *err)
{
    char from[PATH_MAX], to[PATH_MAX], path[LIMIT_PATH];
    if (realpath(old_data, from) == NULL || realpath(new_data, to) == NULL)
        return err_errno(err, errno, "could not resolve %s and %s", old_data, new_data);
    FTS *tree = fts_open((char *[]){ from, NULL }, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
    if (tree == NULL)
        return err_errno(err, errno, "could not read %s", from);
    enum err_code code = ERR_OK;
    for (FTSENT *entry; code == ERR_OK && (entry = fts_read(tree)) != NULL;) {
        if (entry->fts_level == 1 && is_left_behind(entry, to))
            (void)fts_set(tree, entry, FTS_SKIP);
        else if (entry->fts_level > 0)
            code = carry_entry(entry, path_join(path, to, entry->fts_path + strlen(from) + 1), err);
    }
    (void)fts_close(tree);
    return code;
}

static bool can_carry(const FTSENT *entry)
{
    if (entry->fts_info != FTS_F)
        return entry->fts_errno == 0 || entry->fts_errno == ENOENT;
    return entry->fts_statp->st_uid == geteuid() ||
           (access(entry->fts_path, R_OK) == 0 && entry->fts_statp->st_size <= CONF_FILE_MAX);
}

typedef enum err_code visit_fn(const FTSENT *entry, struct err *err);

static enum err_code visit_other_files(const char *data, visit_fn *visit, struct err *err)
{
    char from[LIMIT_PATH];
    (void)text_copy(from, sizeof(from), data);
    FTS *tree = fts_open((char *[]){ from, NULL }, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
    if (tree == NULL)
        return err_errno(err, errno, "%s", from);
    enum err_code code = ERR_OK;
    for (FTSENT *entry; code == ERR_OK && (entry = fts_read(tree)) != NULL;) {
        if (entry->fts_level == 1 && is_left_behind(entry, ""))
            (void)fts_set(tree, entry, FTS_SKIP);
        else
            code = visit(entry, err);
    }
    (void)fts_close(tree);
    return code;
}

static enum err_code check_entry(const FTSENT *entry, struct err *err)
{
    return can_carry(entry) ? ERR_OK : err_set(err, ERR_REFUSED, "%s", entry->fts_path);
}

enum err_code carry_check(const char *old_data, struct err *err)
{
    return visit_other_files(old_data, check_entry, err);
}

static enum err_code remove_conf_file(const FTSENT *entry, struct err *err)
{
    bool matches = entry->fts_info == FTS_F && fnmatch("*.conf", entry->fts_name, 0) == 0;
    return matches ? file_remove(entry->fts_path, err) : ERR_OK;
}

enum err_code carry_remove_conf_files(const char *new_data, struct err *err)
{
    return visit_other_files(new_data, remove_conf_file, err);
}
