#include "pooler/core/drive.h"

static enum command show_pools_when_due(struct drive *drive, int64_t interval_ms, struct mono now,
                                        struct mono *ret_next_call_at)
{
    *ret_next_call_at = mono_add(drive->counted_at, interval_ms);
    if (mono_before(now, *ret_next_call_at))
        return COMMAND_NONE;
    drive->counted_after_pause = drive->pause == PAUSE_SENT || drive->pause == PAUSE_DRAINING;
    return COMMAND_COUNT;
}

/* Returns true once no server login is in progress, or the wait has timed out. PAUSE, RELOAD and
 * RECONNECT abort a login, which PgBouncer counts as failed; until the next login succeeds, it then
 * disconnects clients that find their pool empty. */
static bool login_wait_is_over(struct drive *drive, struct mono now)
{
    if (drive->login_wait_since.ms == 0) {
        drive->login_wait_since = now;
        drive->no_logins = false;
    }
    return drive->no_logins || mono_true_for(drive->login_wait_since, now, DRIVE_LOGIN_WAIT_MS);
}

static enum command begin_pause(struct drive *drive, struct mono now, struct mono *ret_next_call_at)
{
    if (drive->planned && !login_wait_is_over(drive, now))
        return show_pools_when_due(drive, DRIVE_URGENT_POLL_MS, now, ret_next_call_at);
    drive->login_wait_since = (struct mono){ 0 };
    drive->pause = PAUSE_SENT;
    return COMMAND_PAUSE;
}

static enum command begin_reload_or_reconnect(struct drive *drive, struct mono now,
                                              struct mono *ret_next_call_at)
{
    if (drive->pause == PAUSE_OFF && !login_wait_is_over(drive, now))
        return show_pools_when_due(drive, DRIVE_URGENT_POLL_MS, now, ret_next_call_at);
    drive->login_wait_since = (struct mono){ 0 };
    if (!drive->reload) {
        drive->reconnect = false;
        return COMMAND_RECONNECT;
    }
    drive->reload = false;
    drive->unsent = 0;
    return COMMAND_RELOAD;
}

enum command drive_next_command(struct drive *drive, struct mono now, struct mono *ret_next_call_at)
{
    bool running = drive->pause == PAUSE_OFF || drive->pause == PAUSE_UNKNOWN;
    if (running && (drive->intent == INTENT_HOLD || drive->evict))
        return begin_pause(drive, now, ret_next_call_at);
    /* Send SHOW POOLS first, so that no later command overtakes the PAUSE on its connection. */
    if (drive->pause == PAUSE_SENT)
        return show_pools_when_due(drive, 0, now, ret_next_call_at);
    /* Disconnect the former primary's clients before RELOAD writes the new primary to
     * pgbouncer.ini. After that, a restarted agent could not tell that the primary changed. */
    bool evict = drive->evict && drive->pause != PAUSE_DRAINED;
    drive->evict = false;
    if (evict)
        return COMMAND_EVICT;
    if (drive->reload || drive->reconnect)
        return begin_reload_or_reconnect(drive, now, ret_next_call_at);
    drive->login_wait_since = (struct mono){ 0 };
    if (drive->unsent > 0) {
        drive->unsent--;
        return COMMAND_SET;
    }
    if (drive->intent == INTENT_SERVE && drive->pause != PAUSE_OFF) {
        drive->pause = PAUSE_OFF;
        return COMMAND_RESUME;
    }
    bool polls = drive->pause == PAUSE_DRAINING && drive->planned && !drive->pause_in_flight;
    return show_pools_when_due(drive, polls ? DRIVE_URGENT_POLL_MS : DRIVE_IDLE_POLL_MS, now,
                               ret_next_call_at);
}

void drive_on_pool_counts(struct drive *drive, int64_t active, int64_t logging_in, struct mono now)
{
    drive->counted_at = now;
    drive->no_logins = logging_in == 0;
    if (drive->pause == PAUSE_DRAINING && drive->counted_after_pause && active == 0)
        drive->pause = PAUSE_DRAINED;
    if (drive->pause == PAUSE_SENT && drive->counted_after_pause)
        drive->pause = PAUSE_DRAINING;
}

void drive_on_pause_result(struct drive *drive, bool succeeded)
{
    if (drive->pause == PAUSE_SENT || drive->pause == PAUSE_DRAINING)
        drive->pause = succeeded ? PAUSE_DRAINED : PAUSE_DRAINING;
}

void drive_on_connection_lost(struct drive *drive)
{
    drive->pause = PAUSE_UNKNOWN;
    drive->reload = true;
}
