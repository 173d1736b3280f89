#include "guard/log_scan.h"

#include <string.h>

struct message {
    const char *severity;
    const char *text;
};

/* FATAL messages that end one session or helper process while the server keeps running. */
static const char *const session_errors[] = { "the database system is ",
                                              "terminating ",
                                              "connect to the primary server",
                                              "WAL stream",
                                              "connection to client lost",
                                              "authentication failed",
                                              "pg_hba.conf entry",
                                              "pg_hba.conf rejects",
                                              "too many clients",
                                              "archive command",
                                              NULL };

/* FATAL messages whose cause is in the preceding LOG message. */
static const char *const summaries[] = { "could not load /", "could not load pg_",
                                         "contains errors", "could not create any ", NULL };

static bool contains_any(const char *text, const char *const *parts)
{
    for (; *parts != NULL; parts++)
        if (strstr(text, *parts) != NULL)
            return true;
    return false;
}

static void append_printable(char to[PROTO_FAILURE_MAX], const char *text)
{
    size_t len = strlen(to);
    for (; *text != 0 && len < PROTO_FAILURE_MAX - 1; text++)
        to[len++] = (char)(*text >= ' ' && *text <= '~' ? *text : '?');
    to[len] = 0;
}

static void append_message(char to[PROTO_FAILURE_MAX], const struct message *message)
{
    append_printable(to, to[0] != 0 ? "; " : "");
    append_printable(to, message->severity);
    append_printable(to, ": ");
    append_printable(to, message->text);
}

/* Cuts a quoted field at its closing quote and removes the escapes, in place. */
static char *unquote(char *field, char escape)
{
    char *to = field;
    for (const char *from = field; *from != 0; from++) {
        if (*from == escape && (from[1] == '"' || from[1] == escape))
            from++;
        else if (*from == '"')
            break;
        *to++ = *from;
    }
    *to = 0;
    return field;
}

/* Returns the upper-case word that ends at `end`, and terminates it there. */
static const char *word_before(const char *line, char *end)
{
    *end = 0;
    while (end > line && end[-1] >= 'A' && end[-1] <= 'Z')
        end--;
    return end;
}

static bool parse_json(char *line, struct message *ret_message)
{
    static const char severity_key[] = "\"error_severity\":\"", text_key[] = "\"message\":\"";
    char *severity = line[0] == '{' ? strstr(line, severity_key) : NULL;
    char *text = severity != NULL ? strstr(severity, text_key) : NULL;
    if (text == NULL)
        return false;
    ret_message->text = unquote(text + strlen(text_key), '\\');
    ret_message->severity = unquote(severity + strlen(severity_key), '\\');
    return true;
}

/* Parses a stderr line (`SEVERITY:  text`) or a csvlog line (`,SEVERITY,SQLSTATE,"text"`). Uses the
 * first match, because a logged statement may contain either pattern. */
static bool parse_text(char *line, struct message *ret_message)
{
    static const char sqlstate[] = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ";
    for (char *at = line; (at = strpbrk(at, ":,")) != NULL; at++) {
        if (strncmp(at, ":  ", 3) == 0)
            ret_message->text = at + 3;
        else if (at > line && at[-1] >= 'A' && at[-1] <= 'Z' && strspn(at + 1, sqlstate) == 5 &&
                 strncmp(at + 6, ",\"", 2) == 0)
            ret_message->text = unquote(at + 8, '"');
        else
            continue;
        ret_message->severity = word_before(line, at);
        return true;
    }
    return false;
}

static bool has_severity(const struct message *message, const char *severity)
{
    return strcmp(message->severity, severity) == 0;
}

static void handle_fatal_message(struct log_scan *scan, const struct message *message)
{
    if (scan->final || contains_any(message->text, session_errors))
        return;
    scan->failure[0] = 0;
    append_message(scan->failure, message);
    if (scan->previous[0] != 0 && contains_any(message->text, summaries)) {
        append_printable(scan->failure, "; ");
        append_printable(scan->failure, scan->previous);
    }
    scan->final = has_severity(message, "PANIC");
    scan->continued = scan->failure;
}

static void handle_log_message(struct log_scan *scan, const struct message *message)
{
    static const char *const startup_messages[] = { "starting PostgreSQL ", "is ready to accept",
                                                    NULL };
    if (contains_any(message->text, startup_messages)) {
        scan->failure[0] = 0;
        scan->final = false;
    }
    bool crash = strstr(message->text, ") was terminated by signal") != NULL;
    if (crash && !scan->final) {
        scan->failure[0] = 0;
        append_message(scan->failure, message);
    }
    scan->final |= strstr(message->text, "startup process (PID") != NULL;
    scan->previous[0] = 0;
    append_message(scan->previous, message);
    scan->continued = scan->previous;
}

/* True for a DETAIL, a HINT, or a CONTEXT that names a configuration line. Other CONTEXT messages
 * can quote SQL, which anonymous REST clients must not see. */
static bool is_detail_message(const struct message *message)
{
    return has_severity(message, "DETAIL") || has_severity(message, "HINT") ||
           (has_severity(message, "CONTEXT") && strncmp(message->text, "line ", 5) == 0);
}

static void process_line(struct log_scan *scan)
{
    struct message message;
    scan->line[scan->len] = 0;
    scan->len = 0;
    if (scan->line[0] == 0 || scan->line[0] == '\t')
        return;
    if (!parse_json(scan->line, &message) && !parse_text(scan->line, &message)) {
        if (strchr(scan->line, ':') != NULL) {
            scan->plain[0] = 0;
            append_printable(scan->plain, scan->line);
        }
        return;
    }
    scan->logging = true;
    if (scan->continued != NULL && is_detail_message(&message)) {
        append_message(scan->continued, &message);
        return;
    }
    scan->continued = NULL;
    if (has_severity(&message, "FATAL") || has_severity(&message, "PANIC"))
        handle_fatal_message(scan, &message);
    else if (has_severity(&message, "LOG"))
        handle_log_message(scan, &message);
}

void log_scan_feed(struct log_scan *scan, const char *bytes, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        if (bytes[i] == '\n')
            process_line(scan);
        else if (scan->len < sizeof(scan->line) - 1)
            scan->line[scan->len++] = bytes[i];
    }
}

const char *log_scan_finish(struct log_scan *scan)
{
    process_line(scan);
    return scan->logging ? scan->failure : scan->plain;
}

size_t log_scan_remove_lines(char *bytes, size_t len, const char *text)
{
    size_t kept = 0;
    for (size_t at = 0, size = 0; at < len; at += size) {
        const char *end = memchr(bytes + at, '\n', len - at);
        size = end != NULL ? (size_t)(end - bytes) + 1 - at : len - at;
        if (end != NULL && memmem(bytes + at, size, text, strlen(text)) != NULL)
            continue;
        memmove(bytes + kept, bytes + at, size);
        kept += size;
    }
    return kept;
}
