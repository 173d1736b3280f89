#include "sidecar/core/rejoin/divergence.h"

#include "sidecar/core/rejoin/admission.h"

enum history_verdict divergence_to_repair(const struct view *view)
{
    if (!admission_holds(view))
        return history_compare(view, history_followed(view));
    enum admission admission = admission_of(view);
    if (admission == ADMISSION_DIVERGED)
        return HISTORY_DIVERGED;
    return admission == ADMISSION_DOUBTFUL ? HISTORY_UNKNOWN : HISTORY_SAME;
}

enum history_verdict divergence_in_pause(const struct view *view)
{
    if (admission_of(view) == ADMISSION_DOUBTFUL)
        return HISTORY_UNKNOWN;
    return history_has_diverged(view, HISTORY_OF_LEADER) ? HISTORY_DIVERGED : HISTORY_SAME;
}

static bool has_diverged_without_leader(const struct view *view)
{
    return history_has_diverged(view, HISTORY_OF_ETCD) ||
           history_has_diverged(view, HISTORY_OF_REMOTE);
}

/* A base backup must replay until it is consistent, on whichever timeline. Only a server can end a
 * hold, so an archive causes none (archive_start.h). */
bool divergence_holds_restart(const struct view *view)
{
    enum history_verdict verdict = history_compare(view, HISTORY_OF_LEADER);
    bool past_leader = verdict == HISTORY_DIVERGED || verdict == HISTORY_NEEDS_SEARCH;
    return !view->pg.in_backup && (past_leader || has_diverged_without_leader(view));
}

bool divergence_bars_own_restart(const struct view *view)
{
    bool past_leader = view_other_leads(view) && view->memory.replay.stall == REPLAY_STALL_DIVERGED;
    return past_leader || has_diverged_without_leader(view) ||
           history_has_diverged(view, HISTORY_OF_ARCHIVE);
}
