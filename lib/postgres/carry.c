#include "postgres/carry.h"

#include <errno.h>
#include <fnmatch.h>
#include <fts.h>
#include <libgen.h>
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

static bool matches(const char *const *patterns, const char *text, int flags)
{
    for (; *patterns != NULL; patterns++)
        if (fnmatch(*patterns, text, flags) == 0)
            return true;
    return false;
}

static bool is_left_behind(const FTSENT *entry, const char *new_data)
{
    if (matches(left_behind, entry->fts_name, 0))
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

struct walk {
    char from[PATH_MAX], to[PATH_MAX];
    struct text
        *references; /* the lines of the configuration that name files, and its links' targets */
};

typedef enum err_code visit_fn(const struct walk *walk, const FTSENT *entry, struct err *err);

/* `new_data` may be NULL. */
static enum err_code visit_other_files(const char *data, const char *new_data,
                                       struct text *references, visit_fn *visit, struct err *err)
{
    struct walk walk = { .references = references };
    if (realpath(data, walk.from) == NULL)
        return err_errno(err, errno, "could not resolve %s", data);
    if (new_data != NULL && realpath(new_data, walk.to) == NULL)
        return err_errno(err, errno, "could not resolve %s", new_data);
    FTS *tree = fts_open((char *[]){ walk.from, NULL }, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
    if (tree == NULL)
        return err_errno(err, errno, "could not read %s", walk.from);
    enum err_code code = ERR_OK;
    for (FTSENT *entry; code == ERR_OK && (entry = fts_read(tree)) != NULL;) {
        if (entry->fts_level == 1 && is_left_behind(entry, walk.to))
            (void)fts_set(tree, entry, FTS_SKIP);
        else if (entry->fts_level > 0)
            code = visit(&walk, entry, err);
    }
    (void)fts_close(tree);
    return code;
}

static const char *destination(char path[LIMIT_PATH], const struct walk *walk, const FTSENT *entry)
{
    return path_join(path, walk->to, entry->fts_path + strlen(walk->from) + 1);
}

static enum err_code carry_any(const struct walk *walk, const FTSENT *entry, struct err *err)
{
    char path[LIMIT_PATH];
    return carry_entry(entry, destination(path, walk, entry), err);
}

enum err_code carry_other_files(const char *old_data, const char *new_data, struct err *err)
{
    return visit_other_files(old_data, new_data, NULL, carry_any, err);
}

static bool can_carry(const FTSENT *entry)
{
    if (entry->fts_info != FTS_F)
        return entry->fts_errno == 0 || entry->fts_errno == ENOENT;
    return entry->fts_statp->st_uid == geteuid() ||
           (access(entry->fts_path, R_OK) == 0 && entry->fts_statp->st_size <= CONF_FILE_MAX);
}

static enum err_code check_entry(const struct walk *, const FTSENT *entry, struct err *err)
{
    return can_carry(entry) ? ERR_OK : err_set(err, ERR_REFUSED, "%s", entry->fts_path);
}

enum err_code carry_check(const char *old_data, struct err *err)
{
    return file_is_absent(old_data) ? ERR_OK
                                    : visit_other_files(old_data, NULL, NULL, check_entry, err);
}

/* ---- configuration only ---- */

static bool is_in_include_line(const char *references, const char *at)
{
    while (at > references && at[-1] != '\n')
        at--;
    return fnmatch("include*", at + strspn(at, " \t"), FNM_CASEFOLD) == 0;
}

/* True if a path ends in the entry's name, or leads through a link of that name. Below the top
 * level, a bare word such as the 5 of a timeout is no path. */
static bool is_referenced(const char *references, const FTSENT *entry)
{
    bool may_be_bare = entry->fts_level == 1 || strchr(entry->fts_name, '.') != NULL;
    for (const char *at = references; (at = strstr(at + 1, entry->fts_name)) != NULL;) {
        const char *end = at + entry->fts_namelen;
        bool bare = may_be_bare || is_in_include_line(references, at);
        if (strchr(bare ? "/'\"=@ \t\n" : "/@\n", at[-1]) != NULL &&
            (strchr("'\", \t\n", end[strspn(end, "/")]) != NULL ||
             (*end == '/' && entry->fts_info == FTS_SL)))
            return true;
    }
    return false;
}

static bool is_configuration(const struct walk *walk, const FTSENT *entry)
{
    static const char *const usual[] = { "*.conf", "*.conf.*",   "*.crt",     "*.crl",
                                         "*.pem",  "server.key", "pgvigil.*", DATADIR_DYNAMIC,
                                         "log",    NULL };
    for (; entry->fts_level > 0; entry = entry->fts_parent)
        if (is_referenced(text_str(walk->references), entry) ||
            (entry->fts_level == 1 && matches(usual, entry->fts_name, 0)))
            return true;
    return false;
}

static void add_reference(struct text *references, const char *line)
{
    auto_text struct text whole = text_newf(LIMIT_FILE, "\n%s\n", line);
    if (strstr(text_str(references), text_str(&whole)) == NULL)
        text_addf(references, "%s\n", line);
}

/* A file that cannot be read fails when it is carried, or when PostgreSQL needs it. */
static enum err_code collect_references(const struct walk *walk, const FTSENT *entry,
                                        struct err *err)
{
    static const char *const naming[] = { "include*",
                                          "ssl_*",
                                          "hba_file*",
                                          "ident_file*",
                                          "krb_server_keyfile*",
                                          "log_directory*",
                                          "archive_command*",
                                          "restore_command*",
                                          "primary_conninfo*",
                                          "host*@*",
                                          "local*@*",
                                          NULL };
    auto_text struct text content = text_new(CONF_FILE_MAX);
    char target[PATH_MAX + 1] = "", *rest;
    if ((entry->fts_info != FTS_F && entry->fts_info != FTS_SL) || !is_configuration(walk, entry))
        return ERR_OK;
    if (readlink(entry->fts_path, target, PATH_MAX) > 0)
        add_reference(walk->references, target);
    bool is_read = fnmatch("*.conf", entry->fts_name, 0) == 0 ||
                   is_referenced(text_str(walk->references), entry);
    if (is_read && file_read(entry->fts_path, &content, NULL) == ERR_OK && content.len > 0)
        for (char *line = strtok_r(content.data, "\r\n", &rest); line != NULL;
             line = strtok_r(NULL, "\r\n", &rest)) {
            char *quote = strrchr(line, '\''), *tail = quote != NULL ? quote : line;
            tail[strcspn(tail, "#")] = '\0';
            if (matches(naming, line + strspn(line, " \t"), FNM_CASEFOLD))
                add_reference(walk->references, line);
        }
    return walk->references->overflow
               ? err_set(err, ERR_LIMIT, "%s names too many files", entry->fts_path)
               : ERR_OK;
}

static enum err_code remove_conf_file(const struct walk *walk, const FTSENT *entry, struct err *err)
{
    bool included = entry->fts_info == FTS_F && fnmatch("*.conf", entry->fts_name, 0) == 0 &&
                    is_configuration(walk, entry);
    return included ? file_remove(entry->fts_path, err) : ERR_OK;
}

static enum err_code carry_if_configuration(const struct walk *walk, const FTSENT *entry,
                                            struct err *err)
{
    char path[LIMIT_PATH];
    (void)destination(path, walk, entry);
    bool lacking = entry->fts_level == 1 && entry->fts_info != FTS_D && file_is_absent(path);
    if (!lacking && !is_configuration(walk, entry))
        return ERR_OK;
    enum err_code code = dir_make_all(dirname(path), MODE_OF_PGDATA, err);
    return code == ERR_OK ? carry_any(walk, entry, err) : code;
}

enum err_code carry_configuration(const char *old_data, const char *new_data, struct err *err)
{
    char path[LIMIT_PATH];
    auto_text struct text references = text_newf(CONF_FILE_MAX, "\n");
    enum err_code code = ERR_OK;
    /* An included file can name further ones. */
    for (size_t known = 0; code == ERR_OK && known < references.len;) {
        known = references.len;
        code = visit_other_files(old_data, new_data, &references, collect_references, err);
    }
    if (code == ERR_OK && file_exists(path_join(path, old_data, "postgresql.conf")))
        code = visit_other_files(new_data, NULL, &references, remove_conf_file, err);
    return code == ERR_OK
               ? visit_other_files(old_data, new_data, &references, carry_if_configuration, err)
               : code;
}
