#include "sidecar/core/remote/archive_end.h"

enum {
    /* Several earlier segments are tried, because a streaming standby can be ahead of the
     * archive. */
    EARLIER_SEGMENTS_MAX = 16,
    /* A primary can be lost before it has archived the files of the timelines that it skipped. */
    ABSENT_HISTORIES_MAX = 3,
    ABSENT_AFTER_SKIPPED_MAX = 32, /* more than a promotion skips (V3) */
    HISTORY_FILES_MAX = 64,        /* the most timelines to skip that do not continue this one */
};

static struct wal_file segment_file(const struct archive_end *search, uint64_t segment)
{
    return fetch_segment_file(&search->timeline, segment, search->segment_size);
}

struct fetch_request archive_end_next_file(const struct archive_end *search)
{
    uint64_t current = search->position / search->segment_size;
    uint32_t later = search->timeline.tli + 1 + search->tried;
    struct wal_file file = segment_file(search, search->missing);
    if (search->stage == STAGE_BRANCHES)
        return branches_next_file(&search->branches);
    if (search->stage == STAGE_HISTORY)
        file = (struct wal_file){ .tli = later, .segment = WAL_HISTORY };
    else if (search->stage == STAGE_CURRENT)
        file = segment_file(search, current);
    else if (search->stage == STAGE_AFTER_NEXT)
        file = segment_file(search, search->missing + 1);
    else if (search->stage == STAGE_CHILD_TIMELINE)
        file = (struct wal_file){ .tli = later, .segment = current };
    else if (search->stage == STAGE_EARLIER_SEGMENT)
        file = segment_file(search, search->missing - 1 - search->tried);
    return (struct fetch_request){ .file = file };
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

static enum archive_verdict continue_with_branches(struct archive_end *search)
{
    if (!branches_pass_is_over(&search->branches))
        return enter_stage(search, STAGE_BRANCHES);
    if (!search->delivers)
        return enter_stage(search, STAGE_EARLIER_SEGMENT);
    return branches_unexplained(&search->branches).tli != 0 ? ARCHIVE_HAS_MORE
                                                            : enter_stage(search, STAGE_RECHECK);
}

static enum archive_verdict begin_branches(struct archive_end *search)
{
    branches_begin_pass(&search->branches, true, search->position);
    return continue_with_branches(search);
}

static enum archive_verdict handle_branch_result(struct archive_end *search,
                                                 const struct fetch *fetch)
{
    bool of_segment = branches_next_file(&search->branches).file.segment != WAL_HISTORY;
    if (of_segment && fetch->outcome == FETCH_NOTHING && fetch->status != search->status)
        return ARCHIVE_FAILS;
    branches_handle_fetch(&search->branches, fetch, (struct mono){ 0 });
    return continue_with_branches(search);
}

/* A remote that has confirmed the position is on this member's timeline. */
static enum archive_verdict end_histories(struct archive_end *search)
{
    static const struct timeline without_branches = { .n = 0 };
    branches_init(&search->branches,
                  search->remote_confirmed ? &without_branches : &search->timeline, &search->marks,
                  search->segment_size, (struct wall){ 0 });
    if (search->surveyed != NULL)
        branches_recall_successors(&search->branches, search->surveyed);
    return begin_branches(search);
}

/* Handles the fetch of a later timeline's history file. Skips a timeline that recovery does not follow:
 * one that is dismissed, or that forked before the current position (core/remote/conflict.h). */
static enum archive_verdict handle_history_result(struct archive_end *search,
                                                  const struct fetch *fetch)
{
    unsigned absent_max = search->after_skipped ? ABSENT_AFTER_SKIPPED_MAX : ABSENT_HISTORIES_MAX;
    if (fetch->outcome == FETCH_NOTHING)
        return search->remote_confirmed || ++search->absent >= absent_max
                   ? end_histories(search)
                   : try_next_history_file(search);
    search->after_skipped = fetch->outcome == FETCH_SKIPPED;
    if (search->after_skipped)
        return try_next_history_file(search);
    if (fetch->history.n == 0)
        return ARCHIVE_FAILS;
    if (!timeline_contains(&fetch->history, &search->timeline, search->position) ||
        branch_marks_dismissal(&search->marks, &fetch->history, UINT64_MAX) != NULL)
        return try_next_history_file(search);
    if (fetch->history.entries[fetch->history.n - 1].switch_at > search->position)
        return verdict_for_later_timeline(search);
    search->stage = STAGE_CHILD_TIMELINE;
    return ARCHIVE_UNCHECKED;
}

static enum archive_verdict handle_earlier_segment_result(struct archive_end *search, bool found)
{
    search->delivers = found;
    if (found)
        return begin_branches(search);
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
    case STAGE_BRANCHES:
        return handle_branch_result(search, fetch);
    case STAGE_EARLIER_SEGMENT:
        return handle_earlier_segment_result(search, found);
    case STAGE_RECHECK:
        break;
    }
    if (found)
        return ARCHIVE_HAS_MORE;
    return fetch->status == search->status ? ARCHIVE_ENDS : ARCHIVE_FAILS;
}
