#include "sidecar/core/operations/archive_end.h"

#include <stdio.h>

enum {
    /* Several earlier segments are tried, because a streaming standby can be ahead of the
     * archive. */
    EARLIER_SEGMENTS_MAX = 16,
    /* A primary can be lost before it has archived the files of the timelines that it skipped. */
    ABSENT_HISTORIES_MAX = 3,
    ABSENT_AFTER_SKIPPED_MAX = 32, /* more than a promotion skips (V3) */
    DISCARDED_SEGMENTS = 4,        /* a failover seldom discards as many */
    HISTORY_FILES_MAX = 64,        /* the most timelines to skip that do not continue this one */
};

/* Returns the WAL file for a segment. If a timeline switch lies inside the segment, that is the
 * later timeline's file, which has all of it. */
static struct wal_file segment_file(const struct archive_end *search, uint64_t segment)
{
    const struct timeline *timeline = &search->timeline;
    for (size_t i = 0; i < timeline->n; i++)
        if (timeline->entries[i].switch_at >= (segment + 1) * search->segment_size)
            return (struct wal_file){ .tli = timeline->entries[i].tli, .segment = segment };
    return (struct wal_file){ .tli = timeline->tli, .segment = segment };
}

static struct wal_file file_of_left_timeline(const struct archive_end *search)
{
    const struct timeline_entry *left = &search->timeline.entries[search->timeline.n - 1];
    uint64_t past_fork = left->switch_at / search->segment_size + DISCARDED_SEGMENTS;
    return (struct wal_file){ left->tli,
                              past_fork > search->missing ? past_fork : search->missing };
}

const char *archive_end_next_file(const struct archive_end *search, char ret_name[WAL_NAME_MAX])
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
    else if (search->stage == STAGE_AFTER_NEXT)
        file = segment_file(search, search->missing + 1);
    else if (search->stage == STAGE_CHILD_TIMELINE)
        file = (struct wal_file){ .tli = later, .segment = current };
    else if (search->stage == STAGE_LEFT_TIMELINE)
        file = file_of_left_timeline(search);
    else if (search->stage == STAGE_EARLIER_SEGMENT)
        file = segment_file(search, search->missing - 1 - search->tried);
    return wal_file_name(file, search->segment_size, ret_name);
}

static enum archive_verdict enter_stage(struct archive_end *search, enum archive_stage stage)
{
    search->stage = stage;
    search->tried = 0;
    return ARCHIVE_UNCHECKED;
}

static enum archive_verdict handle_segment_result(struct archive_end *search,
                                                  const struct fetch *fetch)
{
    if (search->stage == STAGE_CURRENT)
        search->missing = search->position / search->segment_size;
    if (fetch->outcome == FETCH_NOTHING) {
        search->status = fetch->status;
        return enter_stage(search, STAGE_AFTER_NEXT);
    }
    if (search->stage == STAGE_NEXT || (fetch->outcome == FETCH_NEW && !search->streams))
        return ARCHIVE_HAS_MORE;
    search->missing++;
    return enter_stage(search, STAGE_NEXT);
}

static enum archive_verdict try_next_history_file(struct archive_end *search)
{
    search->stage = STAGE_HISTORY;
    return ++search->tried < HISTORY_FILES_MAX ? ARCHIVE_UNCHECKED : ARCHIVE_UNPROVEN;
}

/* Recovery looks for a later timeline only up to the first history file that is missing. */
static enum archive_verdict verdict_for_later_timeline(const struct archive_end *search)
{
    return search->absent > 0 ? ARCHIVE_HAS_GAP : ARCHIVE_HAS_MORE;
}

/* A timeline that has a mark is dismissed, or in conflict already. */
static enum archive_stage stage_after_histories(const struct archive_end *search)
{
    const struct timeline *own = &search->timeline;
    if (own->n == 0 || search->remote_confirmed)
        return STAGE_EARLIER_SEGMENT;
    const struct branch_mark left = branch_left_by(own, own->entries[own->n - 1].tli);
    return branch_marks_find(&search->branches, &left) == NULL ? STAGE_LEFT_TIMELINE
                                                               : STAGE_EARLIER_SEGMENT;
}

/* Handles the fetch of a later timeline's history file. Skips a timeline that recovery does not follow:
 * one that is dismissed, or that forked before the current position (core/rejoin/conflict.h). */
static enum archive_verdict handle_history_result(struct archive_end *search,
                                                  const struct fetch *fetch)
{
    unsigned absent_max = search->after_skipped ? ABSENT_AFTER_SKIPPED_MAX : ABSENT_HISTORIES_MAX;
    if (fetch->outcome == FETCH_NOTHING)
        return search->remote_confirmed || ++search->absent >= absent_max
                   ? enter_stage(search, stage_after_histories(search))
                   : try_next_history_file(search);
    search->after_skipped = fetch->outcome == FETCH_SKIPPED;
    if (search->after_skipped)
        return try_next_history_file(search);
    if (fetch->history.n == 0)
        return ARCHIVE_FAILS;
    const struct timeline_entry *fork = &fetch->history.entries[fetch->history.n - 1];
    if (fork->tli != search->timeline.tli || fork->switch_at < search->position ||
        branch_marks_dismissal(&search->branches, &fetch->history, UINT64_MAX) != NULL)
        return try_next_history_file(search);
    if (fork->switch_at > search->position)
        return verdict_for_later_timeline(search);
    search->stage = STAGE_CHILD_TIMELINE;
    return ARCHIVE_UNCHECKED;
}

static enum archive_verdict handle_earlier_segment_result(struct archive_end *search, bool found)
{
    if (found)
        return enter_stage(search, STAGE_RECHECK);
    if (++search->tried < EARLIER_SEGMENTS_MAX && search->tried + 1 < search->missing &&
        !search->remote_confirmed)
        return ARCHIVE_UNCHECKED;
    return search->remote_confirmed ? ARCHIVE_ENDS : ARCHIVE_UNPROVEN;
}

enum archive_verdict archive_end_handle_fetch(struct archive_end *search, const struct fetch *fetch)
{
    bool found = fetch->outcome != FETCH_NOTHING;
    if (fetch->outcome == FETCH_BROKEN)
        return ARCHIVE_FAILS;
    switch (search->stage) { /* coverage: there is no other stage */
    case STAGE_CURRENT:
    case STAGE_NEXT:
        return handle_segment_result(search, fetch);
    case STAGE_AFTER_NEXT:
        if (found)
            return ARCHIVE_HAS_GAP;
        return fetch->status == search->status ? enter_stage(search, STAGE_HISTORY) : ARCHIVE_FAILS;
    case STAGE_HISTORY:
        return handle_history_result(search, fetch);
    case STAGE_CHILD_TIMELINE:
        return found ? verdict_for_later_timeline(search) : try_next_history_file(search);
    case STAGE_LEFT_TIMELINE:
        return fetch_has_data(fetch) ? ARCHIVE_HAS_MORE
                                     : enter_stage(search, STAGE_EARLIER_SEGMENT);
    case STAGE_EARLIER_SEGMENT:
        return handle_earlier_segment_result(search, found);
    case STAGE_RECHECK:
        break;
    }
    if (found)
        return ARCHIVE_HAS_MORE;
    return fetch->status == search->status ? ARCHIVE_ENDS : ARCHIVE_FAILS;
}
