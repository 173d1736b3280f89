#pragma once
/* Parses a recovering server's log, which must be in English and use SERVER_LOG_PREFIX. */

#include "base/err.h"
#include "base/limits.h"
#include "base/text.h"
#include "cluster/archive.h"
#include "cluster/lsn.h"

#define SERVER_LOG_PREFIX "postgres: "

struct server_log {
    bool ready;                  /* recovery has ended and the server accepts connections */
    bool not_reached;            /* the WAL ended before the target */
    bool too_early;              /* the target precedes the end of the backup */
    uint32_t new_timeline;       /* the timeline of the recovered server */
    char segment[WAL_NAME_MAX];  /* the furthest WAL file fetched from the archive */
    char end[LSN_TEXT_MAX];      /* LSN of the last replayed record */
    char committed[LIMIT_NAME];  /* time of the last replayed transaction */
    char point_made[LIMIT_NAME]; /* time of the restore point at which recovery stopped */
    char error[ERR_TEXT_MAX];    /* the first FATAL or PANIC */
    char external[ERR_TEXT_MAX]; /* the first error of restore_command */
};

/* Updates `log` from one line of the server log. Returns true if the line is worth printing. */
bool server_log_parse_line(struct server_log *log, const char *line);
/* Appends where recovery stopped, as a clause; nothing if it did not begin. */
void server_log_describe_stop(const struct server_log *log, struct text *to);
