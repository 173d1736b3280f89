#include "cluster/replay_time.h"

#include <string.h>

enum { SAMPLE_MS = 500 };
constexpr double ESTIMATE_MAX_MS = 86400000.0;

static void drop_first(struct replay_sample *samples, size_t *n, size_t dropped)
{
    *n -= dropped;
    memmove(samples, samples + dropped, *n * sizeof(*samples));
}

static void note_arrival(struct replay_meter *meter, struct replay_sample sample)
{
    while (meter->n_arrivals > 1 && meter->arrivals[1].received <= meter->samples[0].replayed)
        drop_first(meter->arrivals, &meter->n_arrivals, 1);
    if (meter->n_arrivals == REPLAY_ARRIVALS) {
        meter->n_arrivals /= 2;
        for (size_t i = 0; i < meter->n_arrivals; i++)
            meter->arrivals[i] = meter->arrivals[2 * i];
    }
    meter->arrivals[meter->n_arrivals++] = sample;
}

/* Returns when this position was received. */
static double arrival_ms(const struct replay_meter *meter, lsn_t lsn)
{
    const struct replay_sample *next = meter->arrivals, *last = next + meter->n_arrivals - 1;
    while (next->received <= lsn && next < last) /* coverage: the last one is ahead of replay */
        next++;
    if (next == meter->arrivals || next->received <= lsn) /* coverage: as above */
        return (double)next->at.ms;
    const struct replay_sample *before = next - 1;
    return (double)before->at.ms + (double)mono_diff(next->at, before->at) *
                                       (double)(lsn - before->received) /
                                       (double)(next->received - before->received);
}

static double extrapolate_ms(int64_t took_ms, double done, double left)
{
    double ms = done > 0 ? (double)took_ms * left / done : ESTIMATE_MAX_MS;
    return ms < ESTIMATE_MAX_MS ? ms : ESTIMATE_MAX_MS;
}

/* Takes the slowest interval, because replay passes a quiet time between two bursts at once. */
static double estimate_by_arrival_ms(const struct replay_meter *meter)
{
    const struct replay_sample *last = &meter->samples[meter->n_samples - 1];
    double left = (double)last->at.ms - arrival_ms(meter, last->replayed), longest = 0;
    for (const struct replay_sample *from = meter->samples; from < last; from++) {
        double done = arrival_ms(meter, from[1].replayed) - arrival_ms(meter, from->replayed);
        double ms = extrapolate_ms(mono_diff(from[1].at, from->at), done, left);
        longest = ms > longest ? ms : longest;
    }
    return longest;
}

/* The backlog is measured in bytes, and in the time that it took to arrive. The first overrates the
 * page images after a checkpoint, and the second the quiet after a burst, so the lower one counts. */
static int64_t estimate_ms(const struct replay_meter *meter)
{
    const struct replay_sample *first = meter->samples, *last = first + meter->n_samples - 1;
    if (last->replayed <= first->replayed)
        return 0; /* one long record, or a stall */
    double by_arrival = estimate_by_arrival_ms(meter);
    double by_bytes =
        extrapolate_ms(mono_diff(last->at, first->at), (double)(last->replayed - first->replayed),
                       (double)(last->received - last->replayed));
    return (int64_t)(by_bytes < by_arrival ? by_bytes : by_arrival);
}

int64_t replay_meter_add(struct replay_meter *meter, struct replay_sample sample)
{
    if (sample.replayed == LSN_NONE || sample.received <= sample.replayed) {
        meter->n_samples = meter->n_arrivals = 0;
        return meter->estimate_ms = 0;
    }
    if (meter->n_samples == 0) {
        meter->samples[meter->n_samples++] = meter->arrivals[meter->n_arrivals++] = sample;
        return 0;
    }
    const struct replay_sample previous = meter->samples[meter->n_samples - 1];
    int64_t interval_ms = mono_diff(sample.at, previous.at);
    if (interval_ms < SAMPLE_MS)
        return meter->estimate_ms;
    note_arrival(meter, sample);
    /* Otherwise replay may have been idle in between, and is faster than it looks. */
    bool busy = sample.replayed < previous.received;
    if (!busy || meter->n_samples == REPLAY_SAMPLES)
        drop_first(meter->samples, &meter->n_samples, busy ? 1 : meter->n_samples - 1);
    meter->samples[meter->n_samples++] = sample;
    int64_t ms = estimate_ms(meter);
    if (!busy) {
        ms = ms < interval_ms ? ms : interval_ms;
        drop_first(meter->samples, &meter->n_samples, 1);
    }
    return meter->estimate_ms = ms < REPLAY_SHORT_MS ? 0 : ms;
}

void replay_trend_update(struct replay_trend *trend, const struct member *successor,
                         struct mono now)
{
    lsn_t bytes = successor->receive_lsn - successor->replay_lsn;
    if (successor->replay_ms <= 0)
        return;
    if (trend->fell_at.ms == 0)
        *trend = (struct replay_trend){ successor->replay_ms, bytes, now };
    if (successor->replay_ms < trend->lowest_ms)
        *trend = (struct replay_trend){ successor->replay_ms, trend->lowest_bytes, now };
    if (bytes < trend->lowest_bytes)
        *trend = (struct replay_trend){ trend->lowest_ms, bytes, now };
}

bool replay_trend_is_falling(const struct replay_trend *trend, struct mono now, int64_t patience_ms)
{
    return !mono_true_for(trend->fell_at, now, patience_ms);
}

bool replay_ends_sooner(const struct member *a, const struct member *b)
{
    return a->replay_waits != b->replay_waits ? b->replay_waits : a->replay_ms < b->replay_ms;
}
