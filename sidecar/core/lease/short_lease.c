#include "sidecar/core/lease/short_lease.h"

#include "base/text.h"
#include "sidecar/core/view/cluster_kind.h"

enum {
    TICKS = 8,
    LATE_TICKS = 3,
    TIMEOUT_TICKS = 2,
    REFUSED_PAUSE_MS = 10000, /* before a standby that grants nothing is asked again */
};

static int64_t tick_ms(const struct short_lease *lease)
{
    return lease->terms.length_ms / TICKS;
}

int64_t short_lease_timeout_ms(const struct short_lease *lease)
{
    return TIMEOUT_TICKS * tick_ms(lease);
}

struct short_effects short_lease_take_effects(struct short_lease *lease)
{
    struct short_effects effects = lease->effects;
    lease->effects = (struct short_effects){ .ask = false };
    return effects;
}

static void arm_timer(struct short_lease *lease, struct mono at)
{
    lease->effects.arm = true;
    lease->effects.timer = at;
}

/* --- the terms --- */

static bool may_grant(const struct view *view, const char *name)
{
    const struct peer *peer = view_peer(view, name);
    return names_has(&view->dcs.sync.standbys, name) && peer != NULL && peer->has_key &&
           !peer->member.tags.nofailover;
}

/* A halt would bypass the callbacks and the watchdog, which are a part of the user's fencing. */
static bool short_lease_applies(const struct view *view)
{
    const struct policy *policy = &view->policy;
    bool may_halt = view->guard.can_halt && !view->guard.watchdog_unarmed && !policy->callbacks;
    bool fails_over = !policy->pause && !view->dcs.holder.fencing_suspended &&
                      !view->guard.fencing_suspended && cluster_kind(view)->leader_is_primary;
    bool any_may_lead = view->dcs.sync.quorum == 0 && text_equal(view->dcs.sync.leader, view->self);
    return policy->short_lease_ms > 0 && view->lease.owns_key && view->dcs.reachable && may_halt &&
           fails_over && any_may_lead;
}

static struct short_terms find_terms(const struct view *view, const char *present_grantor)
{
    const struct names *standbys = &view->dcs.sync.standbys;
    const char *grantor = present_grantor;
    for (size_t i = 0; i < standbys->n && !may_grant(view, grantor); i++)
        grantor = standbys->name[i];
    if (!short_lease_applies(view) || !may_grant(view, grantor))
        return (struct short_terms){ .length_ms = 0 };
    int64_t length_ms = view->policy.short_lease_ms;
    int64_t margin_ms = lease_fence_margin_ms(length_ms, view->policy.cpu_limited);
    struct short_terms terms = {
        .length_ms = length_ms + margin_ms - lease_fence_margin_ms(length_ms, false),
        .margin_ms = margin_ms,
    };
    copy_member_name(terms.grantor, grantor);
    return terms;
}

static bool terms_have_changed(const struct short_lease *lease)
{
    return !text_equal(lease->terms.grantor, lease->wanted.grantor) ||
           lease->terms.length_ms != lease->wanted.length_ms;
}

/* --- beginning and end --- */

static void move_deadline(struct short_lease *lease, struct mono from)
{
    lease->granted_at = from;
    lease->halt.at = mono_add(from, lease->terms.length_ms - lease->terms.margin_ms);
    lease->effects.send_deadline = true;
}

static void begin(struct short_lease *lease, struct mono now)
{
    lease->halt.revision = lease->spent = lease->record;
    lease->began_at = now;
    move_deadline(lease, now);
}

static void end(struct short_lease *lease)
{
    lease->effects.send_deadline |= lease->halt.revision != 0;
    lease->halt = (struct guard_halt){ 0 };
    lease->acknowledged = lease->granted = lease->abandoned = lease->asking = false;
    lease->timely_since = (struct mono){ 0 };
    lease->record = 0;
}

void short_lease_on_own_record(struct short_lease *lease)
{
    end(lease);
}

/* N5. Before the first request, the grantor knows nothing of the lease, so it simply ends. */
static void abandon(struct short_lease *lease)
{
    int64_t doubled_ms = lease->quiet_ms > 0 ? 2 * lease->quiet_ms : lease->terms.length_ms;
    lease->quiet_ms = doubled_ms < SHORT_QUIET_MAX_MS ? doubled_ms : SHORT_QUIET_MAX_MS;
    lease->abandoned = true;
    if (!lease->acknowledged)
        end(lease);
}

/* --- events --- */

/* Returns the revision of the holder record if it is this leader's and is not released, or else 0. */
static int64_t own_record(const struct view *view)
{
    const struct lease_holder *holder = &view->dcs.holder;
    bool own = view->lease.owns_key && holder->exists && holder->lease_id == view->lease.id;
    return own && !holder->released ? holder->mod_revision : 0;
}

/* A former leader sends no more deadlines, so its guard keeps the last one. */
static bool is_over(const struct short_lease *lease, const struct view *view)
{
    int64_t record = own_record(view);
    return !view_is_in_term(view) || (record != 0 && record != lease->halt.revision);
}

void short_lease_observe(struct short_lease *lease, const struct view *view, bool etcd_writable)
{
    bool had_changed = terms_have_changed(lease);
    lease->wanted = etcd_writable ? find_terms(view, lease->terms.grantor)
                                  : (struct short_terms){ .length_ms = 0 };
    lease->seen = view->dcs.holder.mod_revision;
    if (view_is_halted(view))
        lease->quiet_ms = SHORT_QUIET_MAX_MS;
    else if (!view_is_in_term(view))
        lease->quiet_ms = 0;
    if (lease->halt.revision != 0 && is_over(lease, view))
        end(lease);
    if (lease->halt.revision != 0) {
        bool acknowledges =
            !lease->acknowledged && view->guard.halt_revision == lease->halt.revision;
        lease->acknowledged |= acknowledges;
        if (acknowledges || (terms_have_changed(lease) && !had_changed))
            arm_timer(lease, view->now);
        return;
    }
    bool serves = view_is_primary(view) && view->pg.state == PG_UP && view_holds_lease(view);
    if (terms_have_changed(lease)) {
        end(lease);
        lease->terms = lease->wanted;
        arm_timer(lease, view->now);
    }
    lease->record = serves ? own_record(view) : 0;
    lease->lease_id = view->lease.id;
}

static void ask(struct short_lease *lease, enum short_ask what, struct mono now)
{
    lease->request = (struct short_request){ what, lease->process, lease->halt.revision,
                                             lease->lease_id, lease->terms.length_ms };
    lease->asking = lease->effects.ask = true;
    lease->asked_at = now;
}

static enum short_ask next_ask(const struct short_lease *lease)
{
    if (lease->halt.revision == 0)
        return SHORT_IDENTIFY;
    return lease->abandoned || terms_have_changed(lease) ? SHORT_RETURN : SHORT_GRANT;
}

void short_lease_on_timer(struct short_lease *lease, struct mono now)
{
    if (lease->terms.length_ms == 0)
        return;
    bool late = mono_diff(now, lease->granted_at) >= LATE_TICKS * tick_ms(lease);
    if (lease->halt.revision != 0 && !lease->abandoned && late)
        abandon(lease);
    lease->effects.rewrite |= lease->abandoned;
    if (!lease->asking && (lease->halt.revision == 0 || lease->acknowledged))
        ask(lease, next_ask(lease), now);
    arm_timer(lease, mono_add(now, tick_ms(lease)));
}

static void on_identified(struct short_lease *lease, enum short_answer answer, int64_t process,
                          struct mono now)
{
    mono_track_since(&lease->timely_since, answer == SHORT_AGREED, now);
    lease->process = process;
    if (answer == SHORT_REFUSED)
        arm_timer(lease, mono_add(now, REFUSED_PAUSE_MS));
    if (lease->record == 0 || !mono_true_for(lease->timely_since, now, lease->quiet_ms))
        return;
    if (lease->record == lease->spent)
        lease->effects.rewrite = true;
    else
        begin(lease, now);
}

void short_lease_on_reply(struct short_lease *lease, enum short_answer answer, int64_t process,
                          struct mono now)
{
    if (!lease->asking)
        return;
    lease->asking = false;
    if (lease->request.ask == SHORT_IDENTIFY) {
        on_identified(lease, answer, process, now);
    } else if (answer == SHORT_AGREED && lease->request.ask == SHORT_RETURN) {
        end(lease);
    } else if (answer == SHORT_AGREED) {
        lease->granted = true;
        move_deadline(lease, lease->asked_at);
        if (mono_diff(now, lease->began_at) >= SHORT_QUIET_MAX_MS && !lease->abandoned)
            lease->quiet_ms = 0;
        if (terms_have_changed(lease)) /* the return has waited for this reply */
            arm_timer(lease, now);
    } else if (answer == SHORT_REFUSED && !lease->abandoned) {
        abandon(lease);
        lease->effects.rewrite = true;
    }
}

/* It also replaces a record that was deleted or damaged, which would keep the server halted. */
void short_lease_rewrite_txn(const struct short_lease *lease, const struct lease *own,
                             struct txn *txn)
{
    txn_expect(txn, TXN_HOLDER, TXN_MOD_REVISION, lease->seen);
    txn_expect(txn, TXN_LEADER, TXN_CREATE_REVISION, own->create_revision);
    txn_expect(txn, TXN_LEADER, TXN_LEASE, lease->lease_id);
    txn_put_holder(txn, lease->lease_id, TXN_NO_FLAG);
}

int64_t short_lease_in_force_ms(const struct short_lease *lease)
{
    return lease->granted ? lease->terms.length_ms : 0;
}

bool short_lease_has_lapsed(const struct short_lease *lease, struct mono now)
{
    return lease->halt.revision != 0 && !mono_before(now, lease->halt.at);
}
