#include "pgbackrest/window.h"

#include <string.h>

#include "base/clock.h"
#include "json/json.h"

int64_t window_backup_end_s(const json_t *backup)
{
    return json_int_at_path(backup, "timestamp.stop") + 1;
}

/* The retention may have removed the WAL that follows an old backup. */
int64_t window_add_backup(int64_t from_s, const json_t *backup, const struct generation *generation,
                          bool usable)
{
    const char *oldest = json_string_or_empty(generation->archive, "min");
    if (stanza_annotation(backup, BACKUP_OVERDUE_ANNOTATION)[0] != '\0')
        return 0;
    bool has_wal =
        oldest[0] != '\0' && strcmp(oldest, json_text_at_path(backup, "archive.start")) <= 0;
    return from_s == 0 && usable && has_wal ? window_backup_end_s(backup) : from_s;
}

void window_add_time(struct text *to, const char *words, int64_t time_s)
{
    char iso[CLOCK_ISO_MAX];
    (void)clock_iso((struct wall){ time_s * 1000 }, iso);
    text_addf(to, "%s%.10s %.8s+00", words, iso, iso + strlen("2026-01-31T"));
}

void window_describe(int64_t from_s, int64_t until_s, struct text *to)
{
    window_add_time(to, WINDOW_WORDS, from_s);
    window_add_time(to, " to ", until_s > from_s ? until_s : from_s);
}
