#include "postgres/last_run.h"

/* The end-of-recovery record, and a page header. */
enum { PROMOTION_BYTES_MAX = 56 + 40 };

/* Until its first checkpoint, a primary keeps the minimum recovery point that its promotion set. */
static bool ends_at_promotion(const struct controldata *control, const struct timeline *timeline)
{
    return control->minimum_recovery_tli > control->checkpoint_tli && timeline->n > 0 &&
           control->minimum_recovery_end <=
               timeline->entries[timeline->n - 1].switch_at + PROMOTION_BYTES_MAX;
}

struct last_run last_run_of(const struct controldata *control, const struct timeline *timeline,
                            enum standby_signal signal, bool backup_label)
{
    bool absent = signal == STANDBY_SIGNAL_ABSENT;
    if (backup_label || control->in_backup) /* a clone or a rewind has replaced the files */
        return (struct last_run){ .clean_stop = controldata_is_shut_down(control) };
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
    return !last.clean_stop || (last.held && !last.was_primary);
}
