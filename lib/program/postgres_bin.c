#include "program/postgres_bin.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "program/subprocess.h"

enum err_code postgres_bin_read_major(const char *bin, int *ret_major, struct err *err)
{
    auto_command struct command_line command = { .n = 0 };
    auto_text struct text output = text_new(LIMIT_PATH);
    command_add(&command, "%s%spostgres", bin, bin[0] != '\0' ? "/" : "");
    command_add(&command, "--version");
    enum err_code code = subprocess_run_checked(&command, NULL, &output, err);
    const char *printed = text_str(&output);
    if (code == ERR_OK)
        *ret_major = (int)strtol(printed + strcspn(printed, "0123456789"), NULL, 10);
    return code;
}

/* Appends the directories that the sidecar searches, separated by colons. */
static void list_directories(int major, struct text *list)
{
    const char *path = getenv("PATH");
    text_addf(list,
              "%s:/usr/lib/postgresql/%d/bin:/usr/pgsql-%d/bin:/usr/libexec/postgresql%d"
              ":/usr/lib/postgresql%d/bin:/usr/local/pgsql/bin:/opt/bitnami/postgresql/bin",
              path != NULL ? path : "", major, major, major, major);
}

enum err_code postgres_bin_find(int major, const char *given, char ret_bin[LIMIT_PATH],
                                struct err *err)
{
    auto_text struct text list = text_new(LIMIT_FILE);
    char path[LIMIT_PATH];
    struct err broken = { .code = ERR_OK };
    if (given != NULL)
        text_add(&list, given);
    else
        list_directories(major, &list);
    for (char *rest = list.data, *bin; (bin = strsep(&rest, ":")) != NULL;) {
        int found = 0;
        if (bin[0] != '/' || !file_exists(path_join(path, bin, "pg_controldata")))
            continue;
        enum err_code code = postgres_bin_read_major(bin, &found, err);
        if (code == ERR_CANCELLED || (code != ERR_OK && given != NULL))
            return code;
        if (code != ERR_OK && broken.code == ERR_OK)
            (void)err_set(&broken, ERR_REFUSED, "%s/postgres does not run: %s", bin, err->text);
        if (found == major && text_copy(ret_bin, LIMIT_PATH, bin))
            return ERR_OK;
    }
    if (broken.code != ERR_OK)
        return (*err = broken).code;
    return err_set(
        err, ERR_NOT_FOUND,
        "found no server programs of PostgreSQL %d in %s; install both versions on every "
        "data member, and run this on one of them (Helm: use the upgrade values instead)",
        major, given != NULL ? given : "PATH or the usual directories");
}
