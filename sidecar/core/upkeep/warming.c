#include "sidecar/core/upkeep/warming.h"

#include <inttypes.h>
#include <stdio.h>

#include "sidecar/core/view/cluster_kind.h"

static const char *const fork_suffixes[] = { "", "_fsm", "_vm" };

enum { N_FORKS = sizeof(fork_suffixes) / sizeof(fork_suffixes[0]) };

/* A member that is never promoted keeps its cache for its own queries. */
static bool may_read(const struct view *view)
{
    return view->pg.in_recovery && view->pg.standby.streaming && view_leader_is_primary(view) &&
           !view_peer(view, view->dcs.leader)->member.stalled && !view->tags.nofailover &&
           !view_failover_due(view);
}

enum task_role warming_task_role(const struct view *view, int64_t size_bytes)
{
    if (size_bytes <= 0 || view->pg.state != PG_UP || !cluster_kind(view)->leader_is_primary ||
        view_is_told_to_stop(view) || upgrade_is_pending(&view->dcs.upgrade))
        return TASK_ROLE_NONE;
    if (password_task_role(view) == TASK_ROLE_LEAD)
        return view_just_promoted(view) ? TASK_ROLE_NONE : TASK_ROLE_LEAD;
    return may_read(view) ? TASK_ROLE_FOLLOW : TASK_ROLE_NONE;
}

size_t warming_chunk_limit(int64_t size_bytes)
{
    int64_t chunks = size_bytes / WARMING_CHUNK_BYTES;
    return chunks < WARMING_CHUNKS_MAX ? (size_t)chunks : WARMING_CHUNKS_MAX;
}

bool warming_track(struct warming *warming, const struct view *view, enum task_role role)
{
    if (view->pg.state == PG_DOWN)
        *warming = (struct warming){ .completed = false };
    if (role == TASK_ROLE_FOLLOW)
        mono_track_since(&warming->since, true, view->now);
    return view->pg.state == PG_DOWN;
}

/* Each retry waits as long as the failures have lasted, because the list costs the primary. */
struct mono warming_end_round(struct warming *warming, bool succeeded, struct mono now)
{
    mono_track_since(&warming->failing_since, !succeeded, warming->began);
    warming->completed |= succeeded;
    warming->failed = mono_true_for(warming->failing_since, now, WARMING_PATIENCE_MS);
    warming->has_failed |= warming->failed;
    struct mono regular = mono_add(now, WARMING_INTERVAL_MS);
    if (succeeded)
        return regular;
    struct mono doubled = mono_add(now, mono_diff(now, warming->failing_since));
    return mono_min(regular, mono_max(doubled, mono_add(now, WARMING_RETRY_MS)));
}

/* A long list that is interrupted again and again must not keep the primary busy. */
struct mono warming_due_after_interruption(const struct warming *warming, bool listing,
                                           struct mono now)
{
    enum { REST_FACTOR = 5 };
    int64_t wasted_ms = listing ? mono_diff(now, warming->began) : 0;
    return mono_add(now, WARMING_RETRY_MS + REST_FACTOR * wasted_ms);
}

bool warming_is_overdue(const struct warming *warming, struct mono now)
{
    return !warming->completed && mono_true_for(warming->since, now, WARMING_AWAITED_MS);
}

bool warming_is_awaited(const struct warming *warming, enum task_role role, struct mono now)
{
    return role == TASK_ROLE_FOLLOW && !warming->completed && !warming->has_failed &&
           !warming_is_overdue(warming, now);
}

static bool parse_number(const char **at, char end, uint32_t *ret_number)
{
    const char *digit = *at;
    uint64_t number = 0;
    for (; *digit >= '0' && *digit <= '9' && number <= UINT32_MAX; digit++)
        number = 10 * number + (uint64_t)(*digit - '0');
    if (digit == *at || *digit != end || number > UINT32_MAX)
        return false;
    *ret_number = (uint32_t)number;
    *at = digit + 1;
    return true;
}

bool warming_parse_chunk(const char *line, struct warming_chunk *ret_chunk)
{
    struct warming_chunk chunk;
    if (!parse_number(&line, '|', &chunk.database) || !parse_number(&line, '|', &chunk.relation) ||
        !parse_number(&line, '|', &chunk.fork) || !parse_number(&line, '|', &chunk.segment) ||
        !parse_number(&line, '\0', &chunk.megabyte) || chunk.fork >= N_FORKS)
        return false;
    *ret_chunk = chunk;
    return true;
}

void warming_chunk_path(const struct warming_chunk *chunk, char ret_path[WARMING_PATH_MAX])
{
    char segment[12] = "";
    if (chunk->segment > 0)
        (void)snprintf(segment, sizeof(segment), ".%" PRIu32, chunk->segment);
    (void)snprintf(ret_path, WARMING_PATH_MAX, "base/%" PRIu32 "/%" PRIu32 "%s%s", chunk->database,
                   chunk->relation, fork_suffixes[chunk->fork], segment);
}
