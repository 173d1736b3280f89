#include "sidecar/core/rejoin/archive_use.h"

#include "sidecar/core/election/archive_need.h"
#include "sidecar/core/election/candidate.h"
#include "sidecar/core/election/takeover.h"
#include "sidecar/core/rejoin/divergence.h"
#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/remote/remote.h"
#include "sidecar/core/view/cluster_kind.h"

enum {
    BYPASS_MS = 30000,
    FATAL_EXITS = 2, /* one exit may have any cause */
    TRIAL_MS = 3000, /* a command that was fatal runs this long before a promotion relies on it */
    FORGET_EXITS_MS = 300000,
    ADD_MS = 5000,
    DIVERGED_MS = 20000, /* outlasts an attempt to reach the leader */
};

/* The first start can come before the ledger is read, and PostgreSQL keeps any history file that it
 * has fetched. */
struct archive_use archive_use_new(void)
{
    return (struct archive_use){ .access.newest_timeline = 1 };
}

void archive_use_bypass(struct archive_use *use, struct mono now)
{
    use->access.bypassed = true;
    use->bypass_ends_at = mono_add(now, BYPASS_MS);
}

/* May a standby without sessions still be making progress without the archive? Enabling a fatal
 * command would make it replay the same WAL again and again. */
static bool may_still_replay(const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    bool archive_only_site =
        remote_is_wal_source(view) && !view->policy.remote_streams && !view->policy.promoting;
    bool restored_without_leader = pg->in_backup && !view_other_leads(view);
    bool only_source = view->tags.nostream || pg->standby.wal_missing || archive_only_site ||
                       restored_without_leader;
    return !view_standby_is_running(view) && !only_source;
}

static void end_bypass_if_due(struct archive_use *use, struct view *view, bool settled,
                              struct archive_effects *effects)
{
    bool fatal = use->exits >= FATAL_EXITS;
    if (fatal && may_still_replay(view))
        use->bypass_ends_at = mono_add(view->now, BYPASS_MS);
    /* The control file does not show where the WAL ends, and so whether any is lost. */
    bool lacks_commits = view_standby_is_running(view) && archive_need_exists(view);
    bool needed = !fatal && (view->pg.standby.wal_missing || lacks_commits);
    /* A promotion that may skip a fatal command must not meet it again. */
    bool due = !mono_before(view->now, use->bypass_ends_at) &&
               !(fatal && use->phase == TAKEOVER_PROMOTING);
    if (!settled && !needed && !due) {
        view->pg.standby.wal_missing = false; /* the archive may have it (I2) */
        return;
    }
    use->enabled_at = view->now;
    use->returning = true;
    effects->enabled = true;
    use->access.bypassed = false;
    use->needed = !settled;
    view->pg.standby.wal_missing = false; /* the archive may have the missing WAL */
    effects->reload = true;
}

/* Lets recovery read the backup repository, but only while the upstream lacks the next WAL, or if
 * this member may be promoted without WAL that the last leader has reported (I2). With the key it
 * reads to the end, because the repository can have more than was reported (V5). */
static void update_repository_use(struct archive_use *use, const struct archive_facts *facts,
                                  struct view *view, bool healthy, struct archive_effects *effects)
{
    /* A backup that was restored without a leader has no other way to become consistent. */
    bool restored = view->policy.clone_without_leader && !view->dcs.leader_exists &&
                    view->pg.state != PG_UP && facts->backup_label;
    /* After a return to snapshots, such a member would read past the last leader, and bar it. But a
     * later timeline cannot wait for the request, because a promotion does not look for one. */
    bool awaits_request = candidate_lacks_request(view) && history_is_latest(view);
    bool may_promote = takeover_mandate(view) >= MANDATE_VOTE && !awaits_request;
    bool behind = may_promote && archive_need_exists(view) &&
                  view_own_position_in_history(view) < view->dcs.optime;
    bool lacks = view->pg.standby.wal_missing || view->tags.nostream || restored;
    /* The standby that a candidate streams from may be behind too. */
    bool promotes = view->lease.owns_key && archive_need_exists(view);
    bool wanted = behind || promotes || ((use->access.from_repository || lacks) && !healthy);
    if (!facts->has_repository || wanted == use->access.from_repository)
        return;
    use->access.from_repository = wanted;
    if (wanted) {
        use->returning = true;
        effects->fetching = true;
        view->pg.standby.wal_missing = false;
    }
    effects->reload = true;
}

/* Limits recovery to the newest timeline that this cluster has archived (the archive ledger). Until
 * the leader has archived its history file, the archive's latest may be another cluster's. */
static void update_newest_timeline(struct archive_use *use, const struct archive_ledger *ledger,
                                   struct archive_effects *effects)
{
    if (ledger == NULL || (use->ledger_read &&
                           (ledger->tli == use->access.newest_timeline || ledger->history_pending)))
        return;
    use->ledger_read = true;
    use->access.newest_timeline = ledger->tli;
    if (use->access.from_repository)
        effects->reload = true;
}

/* Tries the next start without restore_command if the standby keeps exiting with it. If that start
 * fails too, the command was not the cause, or recovery cannot begin without it. */
static void bypass_if_fatal(struct archive_use *use, const struct archive_facts *facts,
                            const struct view *view, bool settled, struct archive_effects *effects)
{
    if (settled ||
        (!use->access.bypassed && mono_diff(view->now, use->exited_at) > FORGET_EXITS_MS))
        use->exits = 0;
    if (facts->exits == use->exits_seen)
        return;
    use->exits_seen = facts->exits;
    use->exited_at = view->now;
    if (use->access.bypassed) {
        use->exits = 0;
        use->access.bypassed = false;
    } else if (facts->reads_archive && ++use->exits >= FATAL_EXITS) {
        effects->fatal = true;
        archive_use_bypass(use, view->now);
    }
}

/* After the crash of a backend, PostgreSQL chooses its timeline again, and passes no start step (W3).
 * A divergence is not seen meanwhile, nor during each attempt to stream from a remote. */
static void update_divergence(struct archive_use *use, struct view *view, bool healthy,
                              struct archive_effects *effects)
{
    struct pg_view *pg = &view->pg;
    bool promotes = takeover_phase(view) == TAKEOVER_PROMOTING || takeover_accepts_loss(view) ||
                    view->policy.promoting;
    bool unseen = pg->state != PG_UP || (!healthy && view->policy.remote_streams);
    /* A hold protects the server already, and a base backup must follow any timeline. */
    bool exposed = view->guard.tree_alive && pg->in_recovery && !pg->held && !pg->in_backup;
    bool past_fork = divergence_bars_own_restart(view) || (use->access.diverged && unseen);
    bool diverged = exposed && past_fork && !promotes;
    if (diverged != use->access.diverged) {
        use->access.diverged = diverged;
        use->diverged_at = view->now;
        effects->reload = true;
    }
    /* A reload that keeps failing must hold up neither the repair nor the leader race. */
    pg->standby.reload_first =
        (diverged && mono_diff(view->now, use->diverged_at) < DIVERGED_MS) ||
        (pg->standby.archive_due && mono_diff(view->now, pg->state_since) < ADD_MS);
}

struct archive_effects archive_use_update(struct archive_use *use,
                                          const struct archive_facts *facts, struct view *view)
{
    struct pg_view *pg = &view->pg;
    bool healthy = pg->state == PG_UP && (!pg->in_recovery || facts->streams);
    /* A candidate can stream from another standby, but its promotion will run restore_command. */
    bool settled = healthy && (!view_needs_promotion(view) || view_leader_is_primary(view));
    bool recovers = (pg->state == PG_UP || pg->state == PG_STARTING) && pg->in_recovery && !settled;
    struct archive_effects effects = { .restart_timing =
                                           !recovers || facts->replayed != use->replayed };
    /* Not `settled`: replay from a stream would put off a candidate's use of the archive forever. */
    if (effects.restart_timing && !healthy)
        use->bypass_ends_at = mono_add(view->now, BYPASS_MS);
    use->replayed = facts->replayed;
    use->phase = takeover_phase(view);
    use->needed &= !settled;
    use->returning &= facts->writing_conf || pg->pending_reload;
    update_newest_timeline(use, facts->ledger, &effects);
    update_divergence(use, view, healthy, &effects);
    bypass_if_fatal(use, facts, view, settled, &effects);
    update_repository_use(use, facts, view, healthy, &effects);
    if (use->access.bypassed)
        end_bypass_if_due(use, view, settled, &effects);
    pg->standby.archive_skipped =
        use->access.bypassed || use->returning || pg->standby.archive_due || facts->lacks_command;
    pg->standby.archive_fatal =
        use->exits >= FATAL_EXITS &&
        (pg->standby.archive_skipped || mono_diff(view->now, use->enabled_at) < TRIAL_MS);
    bool only_source = remote_is_wal_source(view) && !view->policy.remote_streams;
    effects.keep_timing = (!use->needed || use->phase == TAKEOVER_PROMOTING) && !only_source;
    pg->standby.restore_stalled_ms =
        effects.keep_timing && !effects.restart_timing ? facts->stalled_ms : 0;
    return effects;
}
