#include "pgbackrest/messages.h"

#include <string.h>

#include "base/clean.h"
#include "base/limits.h"

enum { CAUSE_MAX = 300 };

int pgbackrest_parse_percent(const char *line)
{
    const char *end = strstr(line, "%)");
    if (end == NULL || strstr(line, "DETAIL: ") == NULL)
        return -1;
    const char *begin = end;
    while (begin > line && strchr("0123456789.", begin[-1]) != NULL)
        begin--;
    long percent = strtol(begin, NULL, 10);
    return begin < end && percent <= 100 ? (int)percent : -1;
}

static bool is_end_of_message(const char *line)
{
    return line[0] == '\0' || text_starts_with(line, "***") || text_starts_with(line, "HINT:") ||
           text_starts_with(line, "P0") || line[0] == '[' || text_starts_with(line, "---");
}

/* Removes a configuration line that pgBackRest quotes in its error; it may hold a credential. */
static void cut_quoted_line(struct text *cause)
{
    const char *location = strstr(text_str(cause), " at line ");
    if (location == NULL)
        return;
    cause->len = (size_t)(location - cause->data) + strcspn(location, ":");
    cause->data[cause->len] = '\0';
}

enum err_code pgbackrest_parse_error(const char *output, struct err *err)
{
    auto_text struct text cause = text_new(LIMIT_PROCESS_OUTPUT);
    const char *line = strstr(output, "ERROR: ");
    line = line != NULL ? line + strlen("ERROR: ") : output;
    const char *code = strstr(line, "<Code>");
    do {
        size_t len = strcspn(line, "\n");
        text_addf(&cause, "%s%.*s", cause.len > 0 ? " " : "", (int)len, line);
        line += len + strspn(line + len, "\n ");
    } while (!is_end_of_message(line) && cause.len < CAUSE_MAX);
    cut_quoted_line(&cause);
    while (cause.len > 0 && strchr(":. ", cause.data[cause.len - 1]) != NULL)
        cause.data[--cause.len] = '\0';
    code = code != NULL ? code + strlen("<Code>") : "";
    int len = (int)strcspn(code, "<\n");
    err_set(err, ERR_REFUSED, "%.*s%s%.*s", CAUSE_MAX, text_str(&cause), len > 0 ? ": " : "",
            len < LIMIT_NAME ? len : LIMIT_NAME, code);
    text_make_printable(err->text);
    return ERR_REFUSED;
}

bool pgbackrest_is_unreachable(const char *error)
{
    return strstr(error, "unable to connect to ") != NULL ||
           strstr(error, "timeout connecting to ") != NULL ||
           strstr(error, "unable to get address for ") != NULL;
}
