#include "sidecar/core/archive_end.h"

#include <stdio.h>

enum {
    CONTROLS_MAX = 16,  /* a streaming standby can be ahead of the archive */
    HISTORIES_MAX = 64, /* of timelines that do not continue this one */
};

/* Of two timelines that share a segment, the later one's file holds all of it. */
static struct wal_file segment_file(const struct archive_end *search, uint64_t segment)
{
    const struct timeline *timeline = &search->timeline;
    for (size_t i = 0; i < timeline->n; i++)
        if (timeline->entries[i].switch_at >= (segment + 1) * search->segment_size)
            return (struct wal_file){ .tli = timeline->entries[i].tli, .segment = segment };
    return (struct wal_file){ .tli = timeline->tli, .segment = segment };
}

const char *archive_end_file(const struct archive_end *search, char ret_name[WAL_NAME_MAX])
{
    uint64_t current = search->position / search->segment_size;
    uint32_t later = search->timeline.tli + 1 + search->tried;
    struct wal_file file = segment_file(search, search->missing);
    if (search->stage == STAGE_HISTORY) {
        (void)snprintf(ret_name, WAL_NAME_MAX, "%08X.history", later);
        return ret_name;
    }
    if (search->stage == STAGE_CURRENT)
        file = segment_file(search, current);
    else if (search->stage == STAGE_BEYOND)
        file = segment_file(search, search->missing + 1);
    else if (search->stage == STAGE_CHILD)
        file = (struct wal_file){ .tli = later, .segment = current };
    else if (search->stage == STAGE_CONTROL)
        file = segment_file(search, search->missing - 1 - search->tried);
    return wal_file_name(file, search->segment_size, ret_name);
}

static enum archive_verdict go_to(struct archive_end *search, enum archive_stage stage)
{
    search->stage = stage;
    search->tried = 0;
    return ARCHIVE_UNCHECKED;
}

static enum archive_verdict after_segment(struct archive_end *search, const struct fetch *fetch)
{
    if (search->stage == STAGE_CURRENT)
        search->missing = search->position / search->segment_size;
    if (fetch->outcome == FETCH_NOTHING) {
        search->status = fetch->status;
        return go_to(search, STAGE_BEYOND);
    }
    if (search->stage == STAGE_NEXT || (fetch->outcome == FETCH_NEW && !search->streams))
        return ARCHIVE_HAS_MORE;
    search->missing++;
    return go_to(search, STAGE_NEXT);
}

static enum archive_verdict next_history(struct archive_end *search)
{
    search->stage = STAGE_HISTORY;
    return ++search->tried < HISTORIES_MAX ? ARCHIVE_UNCHECKED : ARCHIVE_UNPROVEN;
}

/* Recovery cannot follow a timeline that forked before its position, such as that of an earlier drill. */
static enum archive_verdict after_history(struct archive_end *search, const struct fetch *fetch)
{
    const struct timeline_entry *fork = &fetch->fork;
    if (fetch->outcome == FETCH_NOTHING)
        return go_to(search, STAGE_CONTROL);
    if (fork->tli == 0)
        return ARCHIVE_FAILS;
    if (fork->tli != search->timeline.tli || fork->switch_at < search->position)
        return next_history(search);
    if (fork->switch_at > search->position)
        return ARCHIVE_HAS_MORE;
    search->stage = STAGE_CHILD;
    return ARCHIVE_UNCHECKED;
}

static enum archive_verdict after_control(struct archive_end *search, bool found)
{
    if (found)
        return go_to(search, STAGE_AGAIN);
    if (++search->tried < CONTROLS_MAX && search->tried + 1 < search->missing && !search->vouched)
        return ARCHIVE_UNCHECKED;
    return search->vouched ? ARCHIVE_ENDS : ARCHIVE_UNPROVEN;
}

enum archive_verdict archive_end_step(struct archive_end *search, const struct fetch *fetch)
{
    bool found = fetch->outcome != FETCH_NOTHING;
    if (fetch->outcome == FETCH_BROKEN)
        return ARCHIVE_FAILS;
    switch (search->stage) {
    case STAGE_CURRENT:
    case STAGE_NEXT:
        return after_segment(search, fetch);
    case STAGE_BEYOND:
        if (found)
            return ARCHIVE_HAS_GAP;
        return fetch->status == search->status ? go_to(search, STAGE_HISTORY) : ARCHIVE_FAILS;
    case STAGE_HISTORY:
        return after_history(search, fetch);
    case STAGE_CHILD:
        return found ? ARCHIVE_HAS_MORE : next_history(search);
    case STAGE_CONTROL:
        return after_control(search, found);
    case STAGE_AGAIN:
        break;
    }
    if (found)
        return ARCHIVE_HAS_MORE;
    return fetch->status == search->status ? ARCHIVE_ENDS : ARCHIVE_FAILS;
}
