#include "sidecar/postgres/upgrade/own_files.h"

#include <stdio.h>

#include "base/clean.h"
#include "base/file.h"
#include "postgres/carry.h"

static const char *saved_path(char buffer[LIMIT_PATH], const struct pg_paths *paths)
{
    (void)snprintf(buffer, LIMIT_PATH, "%.*s.upgrade-own", PG_PATHS_MAX_LEN, paths->data);
    return buffer;
}

/* Empty if it cannot be read. */
static struct text read_version(const char *directory)
{
    char path[LIMIT_PATH];
    struct text version = text_new(LIMIT_NAME);
    (void)file_read(path_join(path, directory, "PG_VERSION"), &version, NULL);
    return version;
}

static enum err_code carry_durably(const char *from, const char *to, bool all, struct err *err)
{
    if ((all ? carry_other_files(from, to, err) : carry_configuration(from, to, err)) != ERR_OK)
        return err_wrap(err, "could not keep this member's own files; correct or remove the file");
    return dir_sync_filesystem(to, err);
}

enum err_code own_files_save(const struct pg_paths *paths, struct err *err)
{
    char saved[LIMIT_PATH], path[LIMIT_PATH];
    auto_text struct text version = read_version(paths->data);
    enum err_code code = own_files_forget(paths, err);
    if (code == ERR_OK)
        code = dir_make(saved_path(saved, paths), 0700, err);
    if (code == ERR_OK)
        code = file_replace_unsynced(path_join(path, saved, "PG_VERSION"), text_str(&version),
                                     version.len, 0600, err);
    return code == ERR_OK ? carry_durably(paths->data, saved, true, err) : code;
}

enum err_code own_files_restore(const struct pg_paths *paths, const char *clone, struct err *err)
{
    char saved[LIMIT_PATH];
    if (!file_exists(saved_path(saved, paths)))
        return ERR_OK;
    auto_text struct text before = read_version(saved), after = read_version(clone);
    bool upgraded = before.len > 0 && !text_equal(text_str(&before), text_str(&after));
    return carry_durably(saved, clone, upgraded, err);
}

enum err_code own_files_forget(const struct pg_paths *paths, struct err *err)
{
    char saved[LIMIT_PATH];
    return file_exists(saved_path(saved, paths)) ? dir_remove(saved, err) : ERR_OK;
}
