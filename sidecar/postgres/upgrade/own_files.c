#include "sidecar/postgres/upgrade/own_files.h"

#include <stdio.h>

#include "base/file.h"
#include "postgres/carry.h"

static const char *saved_path(char buffer[LIMIT_PATH], const struct pg_paths *paths)
{
    (void)snprintf(buffer, LIMIT_PATH, "%.*s.upgrade-own", PG_PATHS_MAX_LEN, paths->data);
    return buffer;
}

static enum err_code carry_durably(const char *from, const char *to, struct err *err)
{
    if (carry_other_files(from, to, err) != ERR_OK)
        return err_wrap(err, "could not keep this member's own files; correct or remove the file");
    return dir_sync_filesystem(to, err);
}

enum err_code own_files_save(const struct pg_paths *paths, struct err *err)
{
    char saved[LIMIT_PATH];
    enum err_code code = own_files_forget(paths, err);
    if (code == ERR_OK)
        code = dir_make(saved_path(saved, paths), 0700, err);
    return code == ERR_OK ? carry_durably(paths->data, saved, err) : code;
}

enum err_code own_files_restore(const struct pg_paths *paths, const char *clone, struct err *err)
{
    char saved[LIMIT_PATH];
    return file_exists(saved_path(saved, paths)) ? carry_durably(saved, clone, err) : ERR_OK;
}

enum err_code own_files_forget(const struct pg_paths *paths, struct err *err)
{
    char saved[LIMIT_PATH];
    return file_exists(saved_path(saved, paths)) ? dir_remove(saved, err) : ERR_OK;
}
