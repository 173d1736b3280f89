#include "sidecar/report/timeline_skip.h"

#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "settings/slots.h"
#include "json/json.h"

/* The ID has the position too, because the numbers begin again after a major upgrade. */
static struct api_timeline_skip newest_skip(const struct timeline *timeline)
{
    struct api_timeline_skip skip = { .to = timeline->tli };
    char lsn[LSN_TEXT_MAX];
    for (uint32_t i = timeline->n; i-- > 0; skip.to = skip.from) {
        skip.from = timeline->entries[i].tli;
        if (skip.to - skip.from == 1)
            continue;
        (void)snprintf(skip.id, sizeof(skip.id), "%u@%s", skip.to,
                       lsn_format(timeline->entries[i].switch_at, lsn));
        return skip;
    }
    return (struct api_timeline_skip){ .id = "" };
}

/* Absent members count too. */
static bool is_slot_of_member(const struct view *view, const char *slot)
{
    char name[LIMIT_NAME];
    for (size_t i = 0; i <= view->dcs.n_peers; i++) {
        member_slot_name(i < view->dcs.n_peers ? view->dcs.peers[i].member.name : view->self, name);
        if (strcmp(name, slot) == 0)
            return true;
    }
    return false;
}

/* A base backup also streams WAL without replaying it, under its program's or a member's name. */
static const char *streaming_receiver(const struct view *view, const struct pg_facts *facts)
{
    char slot[LIMIT_NAME];
    for (size_t i = 0; i < facts->n_walsenders; i++) {
        const char *name = facts->walsenders[i].application_name;
        member_slot_name(name, slot);
        if (facts->walsenders[i].only_stores && strcmp(name, "pg_basebackup") != 0 &&
            !is_slot_of_member(view, slot))
            return name;
    }
    return NULL;
}

/* Nothing tells what will read it. On a standby, the copy of a permanent slot is always idle. */
static const char *idle_slot(const struct view *view, const struct pg_facts *facts)
{
    for (size_t i = 0; view_self_leads(view) && i < facts->n_slots; i++) {
        const struct pg_slot_fact *slot = &facts->slots[i];
        if (slot->physical && !slot->active && !is_slot_of_member(view, slot->name) &&
            !text_starts_with(slot->name, SLOT_RESERVED_PREFIX))
            return slot->name;
    }
    return NULL;
}

struct api_timeline_skip timeline_skip_find(const struct view *view, const struct pg_facts *facts,
                                            const char *record, const char *acknowledged)
{
    static const struct api_timeline_skip none;
    struct api_timeline_skip skip = newest_skip(&view->pg.timeline);
    if (skip.id[0] == '\0' || !view->dcs.loaded || text_equal(skip.id, acknowledged))
        return none;
    auto_json json_t *noted = record != NULL ? json_parse_or_null(record, strlen(record)) : NULL;
    const char *client = text_equal(json_string_at(noted, "skip"), skip.id)
                             ? json_string_or_empty(noted, "client")
                             : streaming_receiver(view, facts);
    const char *name = client != NULL ? client : idle_slot(view, facts);
    if (name == NULL)
        return none;
    skip.streamed = client != NULL;
    (void)text_copy(skip.name, sizeof(skip.name), name);
    return skip;
}

/* An idle slot is not noted, because that of a second site is idle after every promotion. */
void timeline_skip_write_record(struct text *to, const struct api_timeline_skip *skip)
{
    if (!skip->streamed)
        return;
    auto_json json_t *record = json_pack("{s:s,s:s}", "skip", skip->id, "client", skip->name);
    if (record != NULL)
        json_write(to, record);
}
