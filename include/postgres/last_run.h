#pragma once
/* Tells from a stopped server's control file and standby.signal how it last ran (W3). No I/O. */
#include "cluster/timeline.h"
#include "postgres/controldata.h"

/* PostgreSQL ignores the contents of standby.signal, and durably removes the file before the first
 * write of a promotion. */
enum standby_signal { STANDBY_SIGNAL_ABSENT, STANDBY_SIGNAL_EMPTY, STANDBY_SIGNAL_HELD };

struct last_run {
    bool was_primary;
    bool clean_stop;
    /* The files may be ahead of what the control file and the WAL show, so the server must stay on
     * its timeline until it is admitted (sidecar/core/rejoin/admission.h). */
    bool held;
};

/* `timeline` is the control file's. */
struct last_run last_run_of(const struct controldata *control, const struct timeline *timeline,
                            enum standby_signal signal, bool backup_label);

/* pg_rewind undoes only the WAL that the control file covers. Must crash recovery come first? */
bool last_run_needs_recovery(struct last_run last);
