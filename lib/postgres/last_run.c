#include "postgres/last_run.h"

enum { END_OF_RECOVERY_MAX = 56, PAGE_BYTES = 8192, PAGE_HEADER_MAX = 40 };

/* Until its first checkpoint, a primary keeps the minimum recovery point that its promotion set. */
static bool ends_at_promotion(const struct controldata *control, const struct timeline *timeline)
{
    if (control->minimum_recovery_tli <= control->checkpoint_tli || timeline->n == 0)
        return false;
    lsn_t begin = timeline->entries[timeline->n - 1].switch_at, end = control->minimum_recovery_end;
    bool has_header = (begin - 1) / PAGE_BYTES != end / PAGE_BYTES;
    return end <= begin + END_OF_RECOVERY_MAX + (has_header ? PAGE_HEADER_MAX : 0);
}

struct last_run last_run_of(const struct controldata *control, const struct timeline *timeline,
                            enum standby_signal signal, bool backup_label)
{
    bool absent = signal == STANDBY_SIGNAL_ABSENT;
    if (backup_label ||
        control->in_backup) /* a clone or a rewind has its source's files and hold */
        return (struct last_run){ .clean_stop = controldata_is_shut_down(control),
                                  .held = signal == STANDBY_SIGNAL_HELD };
    switch (control->state) {
    case CONTROL_SHUT_DOWN: /* held only after the crash recovery for a rewind */
        return (struct last_run){ true, true, .held = signal == STANDBY_SIGNAL_HELD };
    case CONTROL_IN_PRODUCTION:
    case CONTROL_SHUTTING_DOWN:
    case CONTROL_IN_CRASH_RECOVERY:
        return (struct last_run){ .was_primary = true, .held = true };
    case CONTROL_SHUT_DOWN_IN_RECOVERY: /* also after a fast shutdown during crash recovery */
        if (control->minimum_recovery_end == LSN_NONE)
            return (struct last_run){ .was_primary = true, .held = true };
        if (ends_at_promotion(control, timeline))
            return (struct last_run){ .was_primary = absent, .held = true };
        break;
    case CONTROL_STARTING_UP:
    case CONTROL_IN_ARCHIVE_RECOVERY:
    case CONTROL_STATE_MAX:
        break;
    }
    return (struct last_run){ .clean_stop = controldata_is_shut_down(control),
                              .held = signal != STANDBY_SIGNAL_EMPTY };
}

bool last_run_needs_recovery(struct last_run last)
{
    return !last.clean_stop || !last.was_primary;
}
