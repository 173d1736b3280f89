#include "tests/sim/site_promotion.h"

#include "sidecar/core/election/takeover.h"
#include "sidecar/core/remote/promotion.h"
#include "sidecar/core/remote/remote.h"
#include "tests/sim/site_archive.h"

enum { ANSWER_MS = 1500 };

/* As act/remote_key.c. */
void site_promotion_fill_policy(struct sim *sim, int i)
{
    struct view *view = &sim->node[i].view;
    struct policy *policy = &view->policy;
    int64_t kind = sim->node[i].cache.config.setting[SETTING_STANDBY_CLUSTER];
    policy->promoting = kind == SITE_PROMOTING && !promotion_wait_is_over(view);
    policy->standby_cluster = kind == SITE_STANDBY || policy->promoting;
    policy->remote_archive = policy->standby_cluster && site_archive_is_modelled(sim);
    if (policy->promoting && sim->pg[i].replay == REPLAY_IS_DELAYED)
        sim->pg[i].replay = REPLAY_KEEPS_UP;
    policy->remote_streams = policy->standby_cluster && sim->paused.remote != REMOTE_UNASKED;
}

void site_promotion_fill_view(struct sim *sim, int i)
{
    struct node *node = &sim->node[i];
    struct view *view = &node->view;
    bool aims = sim->paused.began && node->seen.aims_at_copy && view->policy.standby_cluster &&
                view_standby_is_running(view) && !view->pg.held;
    view->archive.aim = aims ? view->pg.timeline.tli + 1 : 0;
    view->drain = (struct drain_view){ .remote = REMOTE_UNASKED };
    if (!view->policy.promoting || !is_running_standby_leader(view)) {
        node->drains_since_us = 0;
        return;
    }
    if (node->drains_since_us == 0)
        node->drains_since_us = sim->now_us;
    view->drain.idle_ms = view->drain.stalled_ms = (sim->now_us - node->drains_since_us) / 1000;
    if (view->drain.idle_ms < ANSWER_MS)
        return;
    view->drain.remote = sim->paused.remote;
    view->drain.remote_timeline = 1;
    view->drain.remote_end = RECORD;
    bool has_read_all = view->pg.standby.wal_exhausted || view_standby_is_closed(view);
    view->drain.archive = has_read_all ? ARCHIVE_ENDS : ARCHIVE_HAS_MORE;
}

void site_promotion_after_cycle(struct sim *sim, int i)
{
    struct node *node = &sim->node[i];
    const struct view *view = &node->view;
    sim->counters.situation[SITUATION_TIMELINE_GIVEN_UP] += view->memory.promotion.given_up != 0;
    if (dcs_now(sim)->config.setting[SETTING_STANDBY_CLUSTER] != SITE_PROMOTING ||
        !takeover_is_done(view) || sim->now_us - node->copy_deleted_us < MS(500))
        return;
    node->copy_deleted_us = sim->now_us;
    operator_put(sim, TXN_CONFIG,
                 (struct given){ .setting = SETTING_STANDBY_CLUSTER, .value = SITE_PRIMARY });
}
