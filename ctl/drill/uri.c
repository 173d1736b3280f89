#include "ctl/drill/uri.h"

#include <errno.h>
#include <libpq-fe.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/text.h"

enum { URI_MAX = 8192 };

static enum err_code read_first_line(const char *path, char line[URI_MAX], struct err *err)
{
    bool from_input = text_equal(path, "-");
    if (from_input && isatty(STDIN_FILENO)) {
        const char *typed = getpass("URI (not shown): ");
        (void)text_copy(line, URI_MAX, typed != NULL ? typed : "");
        return ERR_OK;
    }
    FILE *file = from_input ? stdin : fopen(path, "re");
    if (file == NULL)
        return err_errno(err, errno, "--uri-file: cannot open %s", path);
    if (fgets(line, URI_MAX, file) == NULL)
        line[0] = '\0';
    if (!from_input)
        (void)fclose(file);
    return ERR_OK;
}

/* libpq takes the rest of a password with a bare @ or / for a host or port, which its errors quote. */
static bool is_well_formed(const char *uri)
{
    if (text_starts_with(uri, "postgresql://") || text_starts_with(uri, "postgres://")) {
        const char *login = strchr(uri, '/') + 2, *at = strrchr(uri, '@');
        if (at != NULL && at != login + strcspn(login, "@/"))
            return false;
    }
    PQconninfoOption *options = PQconninfoParse(uri, NULL);
    bool parsed = options != NULL && strpbrk(uri, "=:") != NULL;
    PQconninfoFree(options);
    return parsed;
}

enum err_code drill_uri_read(const char *path, char **ret_uri, struct err *err)
{
    char line[URI_MAX] = "";
    enum err_code code = read_first_line(path, line, err);
    line[strcspn(line, "\r\n")] = '\0';
    if (code == ERR_OK && strlen(line) == URI_MAX - 1)
        code = err_set(err, ERR_LIMIT, "--uri-file: the URI exceeds %d bytes", URI_MAX - 2);
    if (code == ERR_OK && !is_well_formed(line))
        code = err_set(
            err, ERR_INVALID,
            "--uri-file: the first line must be a URI for libpq, such as "
            "postgresql://USER:PASSWORD@HOST:PORT/DATABASE, in whose values @, / and %% are "
            "written as %%40, %%2F and %%25");
    if (code == ERR_OK)
        *ret_uri = mem_strdup(line);
    explicit_bzero(line, sizeof(line));
    return code;
}
