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

static bool is_default_file(const struct pg_paths *paths)
{
    return paths->own_pgpass[0] == '\0';
}

const char *pgpass_file_for(const struct pg_paths *paths, const struct config_login *login)
{
    if (login->password != NULL || login->shares_password)
        return is_default_file(paths) ? paths->pgpass : paths->own_pgpass;
    const char *users = getenv("PGPASSFILE"); /* which child processes do not inherit */
    return users != NULL && users[0] != '\0' ? users : NULL;
}

char *pgpass_variable(const struct pg_paths *paths, const struct config_login *login)
{
    const char *file = pgpass_file_for(paths, login);
    struct text variable = text_newf(2 * LIMIT_PATH, "PGPASSFILE=%s", file != NULL ? file : "");
    return text_take(&variable); /* libpq ignores an empty value */
}

static void add_users_lines(const char *present, struct text *to)
{
    const char *begin = strstr(present, BEGIN);
    const char *end = begin != NULL ? strstr(begin, END) : NULL;
    if (end != NULL)
        text_add_bytes(to, present, (size_t)(begin - present));
    text_add(to, end != NULL ? end + strlen(END) : present);
}

/* libpq uses the first line that matches, so `lines` go after the last one that names a host. */
static void add_both(const char *users, const char *lines, struct text *to)
{
    const char *split = users;
    for (const char *line = users, *next; *line != '\0'; line = next) {
        next = line + strcspn(line, "\n");
        next += *next == '\n';
        if (strchr("#\r\n", *line) == NULL && !text_starts_with(line, "*:"))
            split = next;
    }
    text_add_bytes(to, users, (size_t)(split - users));
    if (lines[0] != '\0')
        text_addf(to, "%s" BEGIN "%s" END, split > users && split[-1] != '\n' ? "\n" : "", lines);
    text_add(to, split);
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
    auto_text struct text users = text_new(LIMIT_FILE);
    add_users_lines(text_str(present), &users);
    add_both(text_str(&users), lines, wanted);
    return ERR_OK;
}

static bool own_file_differs(const struct pg_paths *paths, const char *lines)
{
    if (is_default_file(paths))
        return false;
    if (lines[0] == '\0')
        return file_exists(paths->own_pgpass);
    auto_text struct text present = text_new(LIMIT_FILE);
    return file_read(paths->own_pgpass, &present, NULL) != ERR_OK ||
           !text_equal(text_str(&present), lines);
}

static enum err_code write_own_file(const struct pg_paths *paths, const char *lines,
                                    struct err *err)
{
    if (is_default_file(paths))
        return ERR_OK;
    if (lines[0] != '\0')
        return file_replace(paths->own_pgpass, lines, strlen(lines), PRIVATE_FILE, err);
    return file_exists(paths->own_pgpass) ? file_remove(paths->own_pgpass, err) : ERR_OK;
}

enum err_code pgpass_write(const struct pg_paths *paths, const char *lines, struct err *err)
{
    char directory[LIMIT_PATH]; /* may be under /run */
    auto_text struct text present = text_new(LIMIT_FILE), wanted = text_new(3 * LIMIT_FILE);
    enum err_code code = compose(paths, lines, &present, &wanted, err);
    if (code != ERR_OK)
        return code;
    (void)text_copy(directory, sizeof(directory), paths->pgpass);
    if (lines[0] != '\0')
        (void)dir_make_all(dirname(directory), PUBLIC_DIR, NULL);
    code = write_own_file(paths, lines, err);
    if (code != ERR_OK || (lines[0] == '\0' && wanted.len == present.len))
        return code;
    auto_free char *target = realpath(paths->pgpass, NULL); /* a symbolic link stays one */
    return file_replace(target != NULL ? target : paths->pgpass, text_str(&wanted), wanted.len,
                        PRIVATE_FILE, err);
}

bool pgpass_differs(const struct pg_paths *paths, const char *lines)
{
    struct err err;
    auto_text struct text present = text_new(LIMIT_FILE), wanted = text_new(3 * LIMIT_FILE);
    return compose(paths, lines, &present, &wanted, &err) != ERR_OK ||
           !text_equal(text_str(&present), text_str(&wanted)) || own_file_differs(paths, lines);
}

static bool check_file(const char *path)
{
    struct stat st;
    if (stat(path, &st) != 0)
        return errno != ENOENT;
    if (S_ISREG(st.st_mode) && (st.st_mode & 0777) != PRIVATE_FILE)
        (void)chmod(path, PRIVATE_FILE);
    return true;
}

bool pgpass_check(const struct pg_paths *paths, const char *lines)
{
    return lines[0] == '\0' ||
           (check_file(paths->pgpass) && (is_default_file(paths) || check_file(paths->own_pgpass)));
}
