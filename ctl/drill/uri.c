#include "ctl/drill/uri.h"

#include <ctype.h>
#include <errno.h>
#include <libpq-fe.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/text.h"

enum { URI_MAX = 8192, EMPTY_LINES_MAX = 100 };

#define BYTE_ORDER_MARK "\xef\xbb\xbf"

static char *skip_padding(char *line)
{
    if (text_starts_with(line, BYTE_ORDER_MARK))
        line += strlen(BYTE_ORDER_MARK);
    return line + strspn(line, " \t\r\n");
}

static char *trim(char *line)
{
    char *uri = skip_padding(line);
    size_t len = strcspn(uri, "\r\n");
    while (len > 1 && isblank((unsigned char)uri[len - 1]) && uri[len - 2] != '\\')
        len--;
    uri[len] = '\0';
    return uri;
}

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
    for (int n = 0; n <= EMPTY_LINES_MAX && skip_padding(line)[0] == '\0'; n++)
        if (fgets(line, URI_MAX, file) == NULL)
            break;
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
    if (code == ERR_OK && strcspn(line, "\r\n") == URI_MAX - 1)
        code = err_set(err, ERR_LIMIT, "--uri-file: the URI exceeds %d bytes", URI_MAX - 2);
    if (code == ERR_OK &&
        (text_starts_with(line, "\xff\xfe") || text_starts_with(line, "\xfe\xff")))
        code = err_set(err, ERR_INVALID, "--uri-file: the file is in UTF-16; save it as UTF-8");
    const char *uri = trim(line);
    if (code == ERR_OK && !is_well_formed(uri))
        code = err_set(
            err, ERR_INVALID,
            "--uri-file: the first line must be a URI for libpq, such as "
            "postgresql://USER:PASSWORD@HOST:PORT/DATABASE, in whose values @, / and %% are "
            "written as %%40, %%2F and %%25");
    if (code == ERR_OK)
        *ret_uri = mem_strdup(uri);
    explicit_bzero(line, sizeof(line));
    return code;
}
