#include "sidecar/report/volume_meter.h"

#include <stdlib.h>

#include "base/mem.h"
#include "base/text.h"

enum { RETRY_MS = 1000, PERIOD_MS = 15000, SLACK_MS = 5000, VALID_MS = 60000 };

struct volume_meter {
    struct loop *loop;
    char path[LIMIT_PATH];
    struct source *timer, *work;
    struct volume volume;
    struct mono measured_at;
};

struct job {
    struct volume_meter *meter;
    char path[LIMIT_PATH];
    struct volume volume;
};

static void measure(void *arg)
{
    struct job *job = arg;
    job->volume = volume_measure(job->path);
}

static void on_measured(void *arg)
{
    struct job *job = arg;
    struct volume_meter *meter = job->meter;
    meter->volume = job->volume;
    meter->measured_at = loop_now(meter->loop);
    meter->work = source_free(meter->work);
    free(job);
    /* The directory does not exist before etcd's first start. */
    if (meter->volume.size == 0)
        source_arm_with_slack(meter->timer, RETRY_MS, RETRY_MS);
    else
        source_arm_with_slack(meter->timer, PERIOD_MS, SLACK_MS);
}

static void on_timer(void *arg)
{
    struct volume_meter *meter = arg;
    struct job *job = mem_struct(struct job);
    job->meter = meter;
    text_copy(job->path, sizeof(job->path), meter->path);
    meter->work = loop_work(meter->loop, measure, on_measured, free, job);
}

struct volume_meter *volume_meter_new(struct loop *loop, const char *path)
{
    struct volume_meter *meter = mem_struct(struct volume_meter);
    meter->loop = loop;
    text_copy(meter->path, sizeof(meter->path), path);
    meter->timer = loop_timer(loop, on_timer, meter);
    source_arm_in(meter->timer, 0);
    return meter;
}

struct volume_meter *volume_meter_free(struct volume_meter *meter)
{
    if (meter == NULL)
        return NULL;
    source_free(meter->timer);
    source_free(meter->work);
    free(meter);
    return NULL;
}

struct volume volume_meter_read(const struct volume_meter *meter)
{
    if (meter == NULL || mono_diff(loop_now(meter->loop), meter->measured_at) > VALID_MS)
        return (struct volume){ 0 };
    return meter->volume;
}
