#pragma once
/* Decisions of standby_warm_size: a standby reads each megabyte of which the primary has a page in
 * its buffers, so that the operating system has it cached after a promotion. */
#include "sidecar/core/upkeep/upkeep.h"

enum {
    WARMING_CHUNK_BYTES = 1 << 20,
    WARMING_CHUNKS_MAX = 65536,
    WARMING_BATCH_CHUNKS = 8,
    WARMING_AWAITED_MS = 120000, /* the chart adds it to the time of its rollout hook */
    WARMING_INTERVAL_MS = 300000,
    WARMING_RETRY_MS = 2000,
    WARMING_PATIENCE_MS = 3000, /* the primary may be creating the extension */
    WARMING_PATH_MAX = 64,
};

/* TASK_ROLE_LEAD provides the list of buffers, and TASK_ROLE_FOLLOW reads. A standby stops as soon
 * as it may have to take over or to stop. */
enum task_role warming_task_role(const struct view *view, int64_t size_bytes);
size_t warming_chunk_limit(int64_t size_bytes);

/* The rounds since the server's start, or since the setting has changed. It begins as zeros. */
struct warming {
    struct mono since;         /* when the member could first have read; 0: not yet */
    struct mono began;         /* the latest round; set by the caller */
    struct mono failing_since; /* the begin of the first round in a series of failures, or 0 */
    bool completed;            /* a round has been read to its end */
    bool failed;               /* the series has lasted long enough to be reported */
    bool has_failed;           /* this or an earlier one */
};

/* Call in every cycle. Returns true if the next round is a first one again. */
bool warming_track(struct warming *warming, const struct view *view, enum task_role role);
/* Returns when the next round is due. */
struct mono warming_end_round(struct warming *warming, bool succeeded, struct mono now);
/* The same for a round that gave way to something else, while `listing` the buffers or later. */
struct mono warming_due_after_interruption(const struct warming *warming, bool listing,
                                           struct mono now);
/* True if no round has been completed in the time that a rollout waits for. */
bool warming_is_overdue(const struct warming *warming, struct mono now);
/* True while a rollout should postpone its switchover to this standby. */
bool warming_is_awaited(const struct warming *warming, enum task_role role, struct mono now);

/* A megabyte of a relation in the default tablespace. */
struct warming_chunk {
    uint32_t database, relation, fork, segment, megabyte;
};

/* Parses the five numbers, separated by '|'. Nothing else from the primary gets into a path. */
bool warming_parse_chunk(const char *line, struct warming_chunk *ret_chunk);
/* The file's path in the data directory. */
void warming_chunk_path(const struct warming_chunk *chunk, char ret_path[WARMING_PATH_MAX]);
