#include "tests/sim/site_archive.h"
#include "sidecar/core/remote/remote.h"
#include "tests/sim/operations.h"

bool site_archive_is_modelled(const struct sim *sim)
{
    return sim->seed % 19 < 6;
}

/* The copy has forked at the end of this member's WAL, or before it. */
void site_archive_fetch_histories(struct sim *sim, int i)
{
    const struct pg *pg = &sim->pg[i];
    if (pg->branch < 0 || pg_tree_alive(pg))
        return;
    const struct timeline *own = &sim->branch[pg->branch].timeline;
    lsn_t begin = own->n > 0 ? own->entries[own->n - 1].switch_at : 1;
    sim->node[i].copy_forks_at = rng_chance(&sim->rng, 500) ? begin : pg->flush + 1;
    sim->node[i].copy_seen_of_us = pg->since_us;
    if (sim->node[i].view.memory.promotion.given_up != 0)
        sim->node[i].copy_forks_at = LSN_NONE;
}

bool site_archive_offers_copy(const struct sim *sim, int i)
{
    const struct node *node = &sim->node[i];
    return node->copy_forks_at != LSN_NONE && node->copy_seen_of_us == sim->pg[i].since_us;
}

void site_archive_fill_view(struct sim *sim, int i, struct pg_view *view)
{
    const struct node *node = &sim->node[i];
    struct timeline *later = &view->down.later_history;
    bool has_copy = view->state == PG_DOWN && site_archive_offers_copy(sim, i) &&
                    node->view.policy.remote_archive;
    later->n = later->tli = 0;
    if (has_copy && view->timeline.tli != 0 && view->timeline.n < LIMIT_TIMELINES) {
        *later = view->timeline;
        later->entries[later->n++] = (struct timeline_entry){ later->tli, node->copy_forks_at };
        later->tli++;
    }
    view->standby.archive_due = node->archive_due && view->in_recovery &&
                                (view->state == PG_UP || view->state == PG_STARTING);
    view->pending_reload |= view->standby.archive_due;
}

void site_archive_after_cycle(struct sim *sim, int i)
{
    struct node *node = &sim->node[i];
    if (!node->view.policy.remote_archive || !is_running_standby_leader(&node->view) ||
        node->site_restarted)
        return;
    node->site_restarted = true;
    operation_request_restart(sim, i);
}
