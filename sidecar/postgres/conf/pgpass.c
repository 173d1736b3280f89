#include "sidecar/postgres/conf/pgpass.h"

#include <errno.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/clean.h"
#include "base/file.h"

#define BEGIN "# pgvigil rewrites the lines from here on\n"
#define END "# pgvigil keeps the lines from here on\n"

enum { PRIVATE_FILE = 0600, PUBLIC_DIR = 0755 };

const char *pgpass_file_for(const struct pg_paths *paths, const struct config_login *login)
{
    if (login->password != NULL || login->shares_password)
        return paths->pgpass;
    const char *users = getenv("PGPASSFILE"); /* which child processes do not inherit */
    return users != NULL && users[0] != '\0' ? users : NULL;
}

char *pgpass_variable(const struct pg_paths *paths, const struct config_login *login)
{
    const char *file = pgpass_file_for(paths, login);
    struct text variable = text_newf(2 * LIMIT_PATH, "PGPASSFILE=%s", file != NULL ? file : "");
    return text_take(&variable); /* libpq ignores an empty value */
}

static bool is_default_file(const struct pg_paths *paths)
{
    char path[LIMIT_PATH];
    return text_equal(paths->pgpass, path_join(path, paths->state_dir, "pgpass"));
}

static void add_users_lines(const char *present, struct text *to)
{
    const char *begin = strstr(present, BEGIN);
    const char *end = begin != NULL ? strstr(begin, END) : NULL;
    if (end != NULL)
        text_add_bytes(to, present, (size_t)(begin - present));
    text_add(to, end != NULL ? end + strlen(END) : present);
}

/* Fails if the file cannot be kept. Without lines, such a file has none of pgvigil's. */
static enum err_code compose(const struct pg_paths *paths, const char *lines, struct text *present,
                             struct text *wanted, struct err *err)
{
    struct stat st;
    enum err_code code = ERR_OK;
    bool exists = stat(paths->pgpass, &st) == 0;
    if (exists && !S_ISREG(st.st_mode))
        code = err_set(err, ERR_INVALID, "%s is not a regular file", paths->pgpass);
    else if (exists)
        code = file_read(paths->pgpass, present, err);
    if (is_default_file(paths)) {
        text_add(wanted, lines);
        return ERR_OK;
    }
    if (code != ERR_OK && lines[0] != '\0')
        return err_wrap(err, "postgresql.pgpass: name another file, or remove that key");
    if (code != ERR_OK)
        text_clear(present);
    if (lines[0] != '\0')
        text_addf(wanted, BEGIN "%s" END, lines);
    add_users_lines(text_str(present), wanted);
    return ERR_OK;
}

enum err_code pgpass_write(const struct pg_paths *paths, const char *lines, struct err *err)
{
    char directory[LIMIT_PATH]; /* may be under /run */
    auto_text struct text present = text_new(LIMIT_FILE), wanted = text_new(3 * LIMIT_FILE);
    enum err_code code = compose(paths, lines, &present, &wanted, err);
    if (code != ERR_OK || (lines[0] == '\0' && wanted.len == present.len))
        return code;
    (void)text_copy(directory, sizeof(directory), paths->pgpass);
    (void)dir_make_all(dirname(directory), PUBLIC_DIR, NULL);
    auto_free char *target = realpath(paths->pgpass, NULL); /* a symbolic link stays one */
    return file_replace(target != NULL ? target : paths->pgpass, text_str(&wanted), wanted.len,
                        PRIVATE_FILE, err);
}

bool pgpass_differs(const struct pg_paths *paths, const char *lines)
{
    struct err err;
    auto_text struct text present = text_new(LIMIT_FILE), wanted = text_new(3 * LIMIT_FILE);
    return compose(paths, lines, &present, &wanted, &err) != ERR_OK ||
           !text_equal(text_str(&present), text_str(&wanted));
}

bool pgpass_check(const struct pg_paths *paths, const char *lines)
{
    struct stat st;
    if (lines[0] == '\0')
        return true;
    if (stat(paths->pgpass, &st) != 0)
        return errno != ENOENT;
    if (S_ISREG(st.st_mode) && (st.st_mode & 0777) != PRIVATE_FILE)
        (void)chmod(paths->pgpass, PRIVATE_FILE);
    return true;
}
