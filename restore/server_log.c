#include "restore/server_log.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "restore/catalog.h"

static const char *strip_prefix(const char *line, const char *prefix)
{
    return line != NULL && text_starts_with(line, prefix) ? line + strlen(prefix) : NULL;
}

static void parse_fatal_message(struct server_log *log, const char *message)
{
    log->not_reached |= text_starts_with(message, "recovery ended before configured recovery");
    log->too_early |= text_starts_with(message, "requested recovery stop point is before");
    if (log->error[0] == '\0')
        (void)text_copy(log->error, sizeof(log->error), message);
}

static bool parse_log_message(struct server_log *log, const char *message)
{
    const char *rest = strip_prefix(message, "restored log file \"");
    if (rest != NULL) {
        if (segment_position(rest) > segment_position(log->segment))
            (void)text_copy(log->segment, strlen("000000010000000000000001") + 1, rest);
        return false;
    }
    if ((rest = strip_prefix(message, "redo done at ")) != NULL)
        (void)snprintf(log->end, sizeof(log->end), "%.*s", (int)strcspn(rest, " "), rest);
    if ((rest = strip_prefix(message, "last completed transaction was at log time ")) != NULL)
        (void)text_copy(log->committed, sizeof(log->committed), rest);
    if ((rest = strip_prefix(message, "selected new timeline ID: ")) != NULL)
        log->new_timeline = (uint32_t)strtoul(rest, NULL, 10);
    if (text_starts_with(message, "recovery stopping at restore point ") &&
        (rest = strip_prefix(strrchr(message, ','), ", time ")) != NULL)
        (void)text_copy(log->point_made, sizeof(log->point_made), rest);
    log->ready |= strcmp(message, "database system is ready to accept connections") == 0;
    return text_starts_with(message, "recovery stopping") || strstr(message, "invalid") != NULL ||
           strstr(message, "incorrect") != NULL || strstr(message, "terminated by") != NULL;
}

bool server_log_parse_line(struct server_log *log, const char *line)
{
    const char *own = strip_prefix(line, SERVER_LOG_PREFIX);
    const char *message = strip_prefix(own, "LOG:  ");
    if (message != NULL)
        return parse_log_message(log, message);
    /* Before its configuration is read, the server uses the default prefix. */
    if ((message = strstr(line, "FATAL:  ")) != NULL ||
        (message = strstr(line, "PANIC:  ")) != NULL)
        parse_fatal_message(log, message + strlen("FATAL:  "));
    else if (own == NULL && log->external[0] == '\0' && (message = strstr(line, "ERROR: ")) != NULL)
        (void)text_copy(log->external, sizeof(log->external), message + strlen("ERROR: "));
    return strstr(line, "skipping missing configuration file") == NULL &&
           strstr(line, "archiving is not configured") == NULL &&
           strstr(line, "archive_command is not set") == NULL;
}

void server_log_describe_stop(const struct server_log *log, struct text *to)
{
    if (log->end[0] != '\0')
        text_addf(to, "recovery stopped at LSN %s", log->end);
    else if (log->segment[0] != '\0')
        text_addf(to, "recovery stopped in WAL file %s", log->segment);
    if (log->point_made[0] != '\0')
        text_addf(to, ", at the first restore point of that name since the backup, made at %s",
                  log->point_made);
    else if (log->committed[0] != '\0')
        text_addf(to, ", after the transaction of %s", log->committed);
}
