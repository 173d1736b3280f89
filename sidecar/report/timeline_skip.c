#include "sidecar/report/timeline_skip.h"

#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "settings/slots.h"
#include "json/json.h"

/* Returns the newest skip before the history's entry `*end`, and moves `*end` to it. The ID has the
 * position too, because the numbers begin again after a major upgrade. */
static struct api_timeline_skip previous_skip(const struct timeline *timeline, size_t *end)
{
    char lsn[LSN_TEXT_MAX];
    while (*end > 0) {
        uint32_t to = *end < timeline->n ? timeline->entries[*end].tli : timeline->tli;
        const struct timeline_entry *entry = &timeline->entries[--*end];
        struct api_timeline_skip skip = { .from = entry->tli, .to = to };
        (void)snprintf(skip.id, sizeof(skip.id), "%u@%s", to, lsn_format(entry->switch_at, lsn));
        if (to - entry->tli > 1)
            return skip;
    }
    return (struct api_timeline_skip){ .id = "" };
}

/* An acknowledgement covers the earlier skips too. */
static bool is_unacknowledged_skip(const struct timeline *timeline, const char *id,
                                   const char *acknowledged)
{
    for (size_t end = timeline->n;;) {
        struct api_timeline_skip skip = previous_skip(timeline, &end);
        if (skip.id[0] == '\0' || text_equal(skip.id, acknowledged))
            return false;
        if (text_equal(skip.id, id))
            return true;
    }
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

/* A base backup also streams WAL without replaying it. That of a clone is named pgvigil_clone. */
static const char *streaming_receiver(const struct pg_facts *facts)
{
    for (size_t i = 0; i < facts->n_walsenders; i++) {
        const char *name = facts->walsenders[i].application_name;
        if (facts->walsenders[i].only_stores && strcmp(name, "pg_basebackup") != 0 &&
            !text_starts_with(name, "pgvigil_"))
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
    size_t end = view->pg.timeline.n;
    struct api_timeline_skip skip = previous_skip(&view->pg.timeline, &end);
    if (skip.id[0] == '\0' || !view->dcs.loaded || text_equal(skip.id, acknowledged))
        return none;
    auto_json json_t *noted = record != NULL ? json_parse_or_null(record, strlen(record)) : NULL;
    skip.noted =
        is_unacknowledged_skip(&view->pg.timeline, json_string_at(noted, "skip"), acknowledged);
    const char *client =
        skip.noted ? json_string_or_empty(noted, "client") : streaming_receiver(facts);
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
    if (!skip->streamed || skip->noted)
        return;
    auto_json json_t *record = json_pack("{s:s,s:s}", "skip", skip->id, "client", skip->name);
    if (record != NULL)
        json_write(to, record);
}
