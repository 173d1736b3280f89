#pragma once
/* Recognizes a standby whose replay cannot progress, whatever the reason (I3). */
#include "cluster/alarm.h"
#include "sidecar/core/decide.h"
#include "sidecar/core/view/view.h"

/* Once per cycle, before the decision. Updates view->memory.replay. */
void replay_update_stall(struct view *view);

/* The WAL receiver is streaming, and is not just between two refusals by the upstream. */
bool standby_streams_steadily(const struct view *view);
/* Replay is stalled, and neither a promotion nor a superuser's command would resume it. */
bool replay_is_broken(const struct view *view);
/* A replay stall prevents this member from being a failover candidate. */
bool replay_blocks_promotion(const struct view *view);
/*
 * A replay stall prevents this member from being a switchover candidate. A standby outside /sync
 * that receives no WAL from a working primary is also ruled out: it would miss the last WAL.
 */
bool replay_blocks_handover(const struct view *view);

/* Lowers or clears the positions in `member` that would make a stalled standby look current. */
void replay_adjust_published_lsns(const struct view *view, struct member *member);
/* Raises the replay-stalled alarm, unless the decision already asks for a reinit. */
void replay_raise_alarm(struct alarms *alarms, const struct view *view,
                        const struct decision *decision);
