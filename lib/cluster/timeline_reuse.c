#include "cluster/timeline_reuse.h"

/* A recovery to a target can leave an entry without any WAL; see timeline_normalize(). */
static bool has_wal_on_timeline(const struct timeline *history, uint32_t tli)
{
    const struct timeline_span span = timeline_span_of(history, tli);
    return history->tli == tli || (span.begin != LSN_NONE && span.end > span.begin);
}

bool history_reuses_number(const struct timeline *source, const struct timeline *own)
{
    /* pg_rewind would keep an ancestor's WAL files, and recovery take them for the source's. */
    for (uint32_t i = 1; i < own->n; i++) {
        uint32_t tli = own->entries[i].tli;
        lsn_t begin = timeline_span_of(source, tli).begin;
        if (has_wal_on_timeline(own, tli) && has_wal_on_timeline(source, tli) &&
            begin != LSN_NONE && begin != own->entries[i - 1].switch_at)
            return true;
    }
    return has_wal_on_timeline(source, own->tli) && timeline_comparable(source, own) &&
           !timeline_contains(source, own, LSN_NONE);
}
