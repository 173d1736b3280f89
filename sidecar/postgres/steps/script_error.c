#include "sidecar/postgres/steps/script_error.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/clean.h"
#include "base/mem.h"

/* Returns the last ERROR or FATAL line of `output`, or else its last line. Modifies `output`. */
static const char *error_line(char *output)
{
    const char *last = "no output", *error = NULL;
    char *rest = NULL;
    for (char *line = strtok_r(output, "\r\n", &rest); line != NULL;
         line = strtok_r(NULL, "\r\n", &rest)) {
        last = line;
        if (strstr(line, "ERROR: ") != NULL || strstr(line, "FATAL: ") != NULL)
            error = line;
    }
    return error != NULL ? error : last;
}

static bool is_preceded_by(const char *line, const char *at, const char *prefix)
{
    size_t len = strlen(prefix);
    return (size_t)(at - line) >= len && strncasecmp(at - len, prefix, len) == 0;
}

/* Returns whether an SQL string constant starts at `at`. An apostrophe inside a word does not
 * count. */
static bool opens_constant(const char *line, const char *at)
{
    if (*at == '$')
        return is_preceded_by(line, at, "\"") &&
               at[strspn(at + 1, "abcdefghijklmnopqrstuvwxyz_") + 1] == '$';
    return *at == '\'' &&
           (at == line || !isalpha((unsigned char)at[-1]) || is_preceded_by(line, at, "\"E"));
}

/* Returns the number of bytes to mask from `at`, or 0. A string constant may be unterminated, so
 * the rest of the line is masked. */
static size_t sensitive_length(const char *line, const char *at)
{
    if (opens_constant(line, at))
        return strlen(at);
    if (is_preceded_by(line, at, "password="))
        return *at == '"' ? strlen(at) : strcspn(at, " ");
    const char *host = is_preceded_by(line, at, "://") ? memrchr(at, '@', strcspn(at, " ")) : NULL;
    return host != NULL ? (size_t)(host - at) : 0;
}

void script_error(const char *output, const char *const *secrets, size_t n, struct text *to)
{
    auto_free char *copy = mem_strdup(output);
    const char *line = error_line(copy);
    for (const char *at = line; *at != '\0';) {
        size_t masked = sensitive_length(line, at);
        for (size_t i = 0; i < n; i++)
            if (secrets[i] != NULL && strlen(secrets[i]) > masked &&
                text_starts_with(at, secrets[i]))
                masked = strlen(secrets[i]);
        if (masked > 0)
            text_add(to, "***");
        else
            text_add_bytes(to, at, 1);
        at += masked > 0 ? masked : 1;
    }
}
