#include "sidecar/core/health/stall_tracker.h"

#include <stddef.h>

#include "sidecar/core/health/stall.h"

/* Detects a hung WAL sender or receiver. A working one exits when its peer is silent, so one that
 * outlives its timeout shows that the fault is on this member. */
static void track_hung_wal_stream(struct stall_tracker *tracker, struct stall_facts *facts,
                                  const struct stall_sample *sample, struct mono at, int64_t ttl_ms)
{
    bool same = sample->stream != 0 && sample->stream == tracker->last.stream;
    mono_track_since(&tracker->stream_since, same && sample->stream_timeout_ms > 0, at);
    bool outlived =
        mono_true_for(tracker->stream_since, at, sample->stream_timeout_ms + ttl_ms / 2);
    facts->stream_since = outlived ? tracker->stream_since : (struct mono){ 0 };
}

void stall_tracker_add_sample(struct stall_tracker *tracker, struct stall_facts *facts,
                              const struct stall_sample *sample, struct mono at, int64_t ttl_ms)
{
    bool unchanged = sample->position == tracker->last.position;
    mono_track_since(&facts->wal_since, unchanged && sample->wal_waits, at);
    mono_track_since(&facts->clients_since, unchanged && sample->clients_wait, at);
    mono_track_since(&tracker->io_since, unchanged && sample->io_waits, at);
    mono_track_since(&facts->checkpoint_ignored_since, sample->checkpoint_ignored, at);
    mono_track_since(&tracker->sync_since, sample->checkpoint_syncs, at);
    mono_track_since(&facts->shutdown_since, sample->shuts_down, at);
    track_hung_wal_stream(tracker, facts, sample, at, ttl_ms);
    facts->sampled_at = at;
    tracker->last = *sample;
}

void stall_tracker_reset(struct stall_tracker *tracker, struct stall_facts *facts)
{
    const struct stall_sample nothing = { .position = tracker->last.position };
    stall_tracker_add_sample(tracker, facts, &nothing, (struct mono){ 0 }, 0);
}

void stall_facts_restart_timing(struct stall_facts *facts, struct mono resumed_at)
{
    struct mono *const waits[] = {
        &facts->wal_since,
        &facts->connect_since,
        &facts->disk_since,
        &facts->fsync_since,
        &facts->clients_since,
        &facts->killed_since,
        &facts->checkpoint_ignored_since,
        &facts->shutdown_since,
        &facts->login_since,
    };
    for (size_t i = 0; i < sizeof(waits) / sizeof(waits[0]); i++)
        if (waits[i]->ms != 0)
            *waits[i] = mono_max(*waits[i], mono_add(resumed_at, -STALL_SUSPECT_MS));
}
