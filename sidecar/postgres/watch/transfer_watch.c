#include "sidecar/postgres/watch/transfer_watch.h"

#include <stdlib.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/mem.h"
#include "sidecar/postgres/storage/tree.h"

enum { MEASURE_EVERY_MS = 10000 };

struct measurement {
    struct transfer_watch *watch;
    char directory[LIMIT_PATH];
    uint64_t bytes;
};

static void measure(void *arg)
{
    struct measurement *job = arg;
    job->bytes = tree_size(job->directory);
}

static void on_measured(void *arg)
{
    auto_free struct measurement *job = arg;
    struct transfer_watch *watch = job->watch;
    watch->upkeep.work = source_free(watch->upkeep.work);
    upkeep_schedule_in(&watch->upkeep, MEASURE_EVERY_MS);
    if (job->bytes != watch->bytes)
        watch->activity->progress_at = loop_now(watch->upkeep.server->loop);
    watch->bytes = job->bytes;
}

void transfer_watch_update(struct transfer_watch *watch, struct mono now)
{
    const struct pg_server *server = watch->upkeep.server;
    const struct pg_activity *activity = watch->activity;
    int64_t silent_ms = mono_diff(now, activity->progress_at);
    if (activity->transfer.silent && upkeep_is_due(&watch->upkeep, now)) {
        struct measurement *job = mem_struct(struct measurement);
        job->watch = watch;
        path_join(job->directory, server->paths.data, "."); /* it may be a symbolic link */
        watch->upkeep.work = loop_work(server->loop, measure, on_measured, free, job);
    }
    if (activity->transfer.program == NULL || silent_ms < activity->transfer.patience_ms) {
        alarm_clear(server->alarms, ALARM_TRANSFER_STALLED);
        return;
    }
    alarm_raise(server->alarms, ALARM_TRANSFER_STALLED,
                "%s has made no progress for %d s, so this member is no usable copy. Check the "
                "source, the network and this member's disk; restarting the sidecar abandons the "
                "attempt",
                activity->transfer.program, (int)(silent_ms / 1000));
}
