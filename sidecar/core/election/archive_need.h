#pragma once
/* When a takeover must read the WAL archive, and when it may go on without a restore_command that
 * hangs or is fatal (I2). */

#include "sidecar/core/decision.h"
#include "sidecar/core/view/view.h"

/* This member may be promoted next, and the archive may have commits that it lacks. */
bool archive_need_exists(const struct view *view);
/* There is such an archive, and the server can be asked whether it has read it to the end. */
bool archive_need_is_readable(const struct view *view);
/* The server runs without the restore_command that the need calls for. */
bool archive_need_is_unmet(const struct view *view);
/* It may have a later timeline, which recovery must find before a promotion is requested. */
bool archive_need_has_later_timeline(const struct view *view);
/* Replay is paused or delayed, so recovery does not get to the end of the archive. */
bool archive_need_replay_stands(const struct view *view);
/* This member needs the archive, and restore_command makes its server exit. */
bool archive_need_blocks_promotion(const struct view *view);
/* restore_command has blocked recovery for so long that a restart without it is due. */
bool archive_need_allows_bypass(const struct view *view);
/* Delays the leader race and the promotion while the server runs without a restore_command that it
 * needs. Returns false if there is nothing to wait for. */
bool archive_need_decide_enable(const struct view *view, struct decision *decision);
