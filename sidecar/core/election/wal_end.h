#pragma once
/* Leadership does not depend on a hot-standby session (V1). A standby
 * that cannot report the end of its WAL has it read from its files: in order to lead, or to find that it has diverged from a new leader. */
#include "sidecar/core/view/view.h"

/* What the files and processes of the running standby have shown. */
struct wal_end_facts {
    struct timeline timeline;
    lsn_t position; /* LSN_NONE: not read, or replay has not come to rest yet */
    bool streaming;
    bool final; /* it had no upstream and no WAL receiver before the files were read (S9) */
};

/* Does the view, as the probe has filled it, need these facts? If not, they must be discarded, as also when view_other_leads() changes. */
bool wal_end_is_wanted(const struct view *view);
/* Returns how long they must have been wanted before they are gathered. */
int64_t wal_end_delay_ms(const struct view *view);
void wal_end_fill_view(const struct wal_end_facts *facts, struct view *view);
/* Publishes the position of a standby without sessions, which makes it a possible successor. */
void wal_end_fill_member(const struct view *view, struct member *member);
