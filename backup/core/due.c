#include "backup/core/due.h"

enum { RETRY_FIRST_S = 10, RETRY_MAX_S = 1800, STAMP_LEN = sizeof("20300105-030000") - 1 };

/* The start time of the newest backup of this type or a more complete one; 0: none. */
static int64_t last_backup_start(const struct due_input *input, enum backup_type type)
{
    int64_t last = 0;
    for (; type < BACKUP_TYPES; type++)
        if (input->started_s[type] > last)
            last = input->started_s[type];
    return last;
}

static struct due next_backup_of_type(const struct due_input *input, enum backup_type type)
{
    int64_t at_s = cron_next(&input->schedule[type], last_backup_start(input, type));
    if (at_s <= input->now_s)
        return (struct due){ type, at_s, "it is scheduled" };
    if (type == input->interrupted)
        return (struct due){ type, input->now_s, "the last one was interrupted or is gone" };
    if (type == BACKUP_INCR && !input->continuous)
        return (struct due){ type, input->now_s,
                             "the archive lacks WAL that follows the last one" };
    return (struct due){ type, at_s, "it is scheduled" };
}

struct due due_next_backup(const struct due_input *input)
{
    struct due next = { BACKUP_NONE, CRON_NEVER, "nothing is scheduled" };
    if (input->started_s[BACKUP_FULL] == 0)
        return (struct due){ BACKUP_FULL, input->now_s, "the repository has none" };
    for (enum backup_type type = BACKUP_FULL; type > BACKUP_NONE && next.at_s > input->now_s;
         type--) {
        struct due due = next_backup_of_type(input, type);
        if (due.at_s < next.at_s)
            next = due;
    }
    return next;
}

int64_t backup_retry_delay_s(int64_t failures)
{
    int64_t wait_s = RETRY_FIRST_S;
    for (; failures > 1 && wait_s < RETRY_MAX_S; failures--)
        wait_s *= 2;
    return wait_s < RETRY_MAX_S ? wait_s : RETRY_MAX_S;
}

/* Returns the last part of a backup label, which is the backup's start time and type letter:
 * 20300106-030000I in 20300105-030000F_20300106-030000I. */
static const char *label_timestamp(const char *label)
{
    const char *last = strrchr(label, '_');
    return last != NULL ? last + 1 : label;
}

enum backup_type unfinished_backup_type(const char *name, const char *newest)
{
    const char *stamp = label_timestamp(name);
    if (strspn(stamp, "0123456789-") != STAMP_LEN || strlen(stamp) != STAMP_LEN + 1 ||
        strncmp(stamp, label_timestamp(newest), STAMP_LEN) <= 0)
        return BACKUP_NONE;
    char letter = stamp[STAMP_LEN];
    return letter == 'F' ? BACKUP_FULL : letter == 'D' ? BACKUP_DIFF : BACKUP_INCR;
}
