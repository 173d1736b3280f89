#pragma once
/* The questions about divergence that need more than one source, or a held server's files. history.h
 * has the judge, and the table of what each question needs. */
#include "sidecar/core/rejoin/history.h"

/* The verdict for a repair from the source that this member follows. A held server that needs none
 * yet counts as HISTORY_SAME: it starts, and stays held unless it is admitted. */
enum history_verdict divergence_to_repair(const struct view *view);
/* The verdict on which this running standby would be repaired after the pause, or HISTORY_SAME. */
enum history_verdict divergence_in_pause(const struct view *view);
/* This standby has, or has received, WAL past a fork. It restarts held, so its rows stay readable. */
bool divergence_holds_restart(const struct view *view);
/* This standby runs past a fork, so PostgreSQL must not choose its timeline again (W3). */
bool divergence_bars_own_restart(const struct view *view);
