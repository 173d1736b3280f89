#include "sidecar/postgres/access/findings.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/text.h"
#include "sidecar/core/health/damage.h"

void findings_add(struct damage *damage, struct lost_file file)
{
    for (size_t i = 0; i < damage->n_lost; i++)
        if (damage->lost[i].database == file.database && damage->lost[i].filenode == file.filenode)
            return;
    if (damage->n_lost < LOST_FILES_MAX) {
        damage->lost[damage->n_lost++] = file;
        return;
    }
    damage->untracked = true;
    damage->inherited[0] = '\0';
}

static uint64_t digest_of_tracked(const struct damage *damage)
{
    uint64_t sum = damage->n_lost;
    for (const struct lost_file *file = damage->lost; file < damage->lost + damage->n_lost; file++)
        sum += (uint64_t)file->filenode * (uint64_t)file->filenode + (uint64_t)file->database;
    return sum;
}

uint64_t findings_digest(const struct damage *damage)
{
    return digest_of_tracked(damage) + damage->untracked;
}

static void list_tracked(const struct damage *damage, char ret_list[LIMIT_REASON])
{
    auto_text struct text list = text_new(LIMIT_FILE);
    for (const struct lost_file *file = damage->lost; file < damage->lost + damage->n_lost; file++)
        text_addf(&list, "(%" PRId64 "/%" PRId64 ")", file->database, file->filenode);
    if (!text_copy(ret_list, LIMIT_REASON, text_str(&list)))
        (void)snprintf(ret_list, LIMIT_REASON, "(%zu files, %" PRIx64 ")", damage->n_lost,
                       digest_of_tracked(damage));
}

void findings_list(const struct damage *damage, char ret_list[LIMIT_REASON])
{
    if (damage->untracked)
        (void)snprintf(ret_list, LIMIT_REASON, "(%zu files" DAMAGE_UNTRACKED ", %" PRIx64 ")",
                       damage->n_lost, digest_of_tracked(damage));
    else
        list_tracked(damage, ret_list);
}

void findings_inherit(struct damage *damage, const char *source_lost)
{
    (void)text_copy(damage->leader_lost, sizeof(damage->leader_lost), source_lost);
    for (char *at = damage->leader_lost; (at = strchr(at, '(')) != NULL;) {
        int64_t database = strtoll(at + 1, &at, 10);
        if (*at == '/') {
            findings_add(damage, (struct lost_file){ .database = database,
                                                     .filenode = strtoll(at + 1, &at, 10) });
        } else {
            damage->untracked = true;
            (void)text_copy(damage->inherited, sizeof(damage->inherited), source_lost);
        }
    }
}

bool findings_match_inherited(struct damage *damage)
{
    char list[LIMIT_REASON];
    list_tracked(damage, list);
    if (damage->inherited[0] == '\0' || !text_equal(list, damage->inherited))
        return false;
    damage->untracked = false;
    damage->inherited[0] = '\0';
    return true;
}
