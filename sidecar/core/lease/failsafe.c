#include "sidecar/core/lease/failsafe.h"

#include <stdio.h>
#include <string.h>

#include "base/text.h"

static enum failsafe_answer refuse(enum failsafe_answer answer, char why[LIMIT_REASON],
                                   const char *text)
{
    (void)snprintf(why, LIMIT_REASON, "%s", text);
    return answer;
}

static bool action_leads_to_primary(enum action running)
{
    return running == ACT_ACQUIRE || running == ACT_BOOTSTRAP || running == ACT_ADOPT ||
           running == ACT_REACQUIRE;
}

static bool sender_is_leader(const struct view *view, const struct failsafe_request *request)
{
    const struct dcs_view *dcs = &view->dcs;
    return dcs->leader_exists && strcmp(dcs->leader, request->name) == 0 &&
           (request->create_revision == 0 ||
            request->create_revision == dcs->leader_create_revision);
}

enum failsafe_answer failsafe_check_request(const struct view *view, enum action running,
                                            const struct failsafe_request *request,
                                            char ret_why[LIMIT_REASON])
{
    if (request->member[0] != '\0' && strcmp(request->member, view->self) != 0)
        return refuse(FAILSAFE_REFUSED, ret_why, "the request is addressed to another member");
    if (view->dcs.loaded && !view->policy.failsafe)
        return refuse(FAILSAFE_OFF, ret_why, "failsafe_mode is off");
    if (view->lease.owns_key || view_holds_lease(view) || view_is_primary(view) ||
        action_leads_to_primary(running))
        return refuse(FAILSAFE_LEADING, ret_why, "Running as a leader");
    if (view->dcs.loaded && view->dcs.reachable && !sender_is_leader(view, request))
        return refuse(
            FAILSAFE_REFUSED, ret_why,
            "etcd is reachable from this member, and the sender does not hold the leader key");
    return FAILSAFE_ACCEPTED;
}

void failsafe_record_ack(struct memory *memory, struct mono now,
                         const struct failsafe_request *request, int64_t own_ttl_ms)
{
    int64_t ttl_ms = request->ttl_ms > own_ttl_ms ? request->ttl_ms : own_ttl_ms;
    memory->failsafe_ack_until = mono_max(memory->failsafe_ack_until, mono_add(now, ttl_ms));
    (void)text_copy(memory->failsafe_ack_to, LIMIT_NAME, request->name);
}

/* Returns when a failsafe acknowledgement by the previous sidecar process has certainly expired:
 * this process's start plus the longest ttl that the leader can have sent (L6). */
static struct mono inherited_ack_expiry(const struct view *view)
{
    int64_t ttl_ms = view->policy.ttl_ms;
    if (view->dcs.renewed_ttl_ms > ttl_ms)
        ttl_ms = view->dcs.renewed_ttl_ms;
    return mono_add(view->memory.started_at, ttl_ms);
}

/* If /failsafe does not list the last leader, that leader has never written the key and cannot use
 * failsafe mode (failsafe_members_to_ask), so no member is excluded. The transaction that acquires
 * the leader key checks that /failsafe is unchanged. */
bool failsafe_excludes_member(const struct view *view, const char *name)
{
    const struct dcs_view *dcs = &view->dcs;
    const struct lease_holder *holder = &dcs->holder;
    bool usable =
        dcs->failsafe.n > 0 && (holder->name[0] == '\0' || names_has(&dcs->failsafe, holder->name));
    return holder->exists && !holder->released && usable && !names_has(&dcs->failsafe, name);
}

bool failsafe_blocks_race(const struct view *view, char ret_why[LIMIT_REASON])
{
    const struct dcs_view *dcs = &view->dcs;
    if (dcs->holder.released)
        return false;
    /* An acknowledgement binds even without a holder record, because a Patroni leader writes
     * none. */
    if (mono_before(view->now, view->memory.failsafe_ack_until)) {
        (void)snprintf(
            ret_why, LIMIT_REASON,
            "%s may still be primary without etcd (failsafe_mode); not joining the leader "
            "race for %d ms",
            view->memory.failsafe_ack_to,
            (int)mono_diff(view->memory.failsafe_ack_until, view->now));
        return true;
    }
    if (!dcs->holder.exists || dcs->failsafe.n == 0)
        return false;
    if (mono_before(view->now, inherited_ack_expiry(view))) {
        (void)snprintf(ret_why, LIMIT_REASON,
                       "the sidecar has just started; waiting until any earlier failsafe "
                       "acknowledgement has expired (failsafe_mode)");
        return true;
    }
    if (!failsafe_excludes_member(view, view->self))
        return false;
    (void)snprintf(ret_why, LIMIT_REASON,
                   "/failsafe does not name this member, so the previous leader may still be "
                   "primary; start a member named there, or run \"pgvigilctl failover --candidate "
                   "MEMBER\" with --dead for each one that is permanently down");
    return true;
}

/* An answer counts only under its own name, because an address can change hands. */
static enum leading_by answer_of(const char *name, const struct accept_answer *answers, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (text_equal(answers[i].name, name) && answers[i].leading.by != LEADING_UNKNOWN)
            return answers[i].leading.by;
    return LEADING_UNKNOWN;
}

bool failsafe_may_empty_list(const struct names *listed, const struct accept_answer *answers,
                             size_t n, const struct names *dead, char ret_why[LIMIT_REASON])
{
    bool accounted_for = true;
    (void)text_copy(ret_why, LIMIT_REASON,
                    "/failsafe does not name the candidate; start the members named there or, if "
                    "their PostgreSQL is permanently stopped, add");
    for (size_t i = 0; i < listed->n; i++) {
        const char *name = listed->name[i];
        enum leading_by by = answer_of(name, answers, n);
        if (by != LEADING_UNKNOWN && by != LEADING_NO) {
            (void)snprintf(ret_why, LIMIT_REASON,
                           "%s is still the leader; restore its connection to etcd, or stop it",
                           name);
            return false;
        }
        if (by == LEADING_UNKNOWN && !names_has(dead, name)) {
            size_t len = strlen(ret_why);
            (void)snprintf(ret_why + len, LIMIT_REASON - len, " --dead %s", name);
            accounted_for = false;
        }
    }
    return accounted_for;
}

static struct names wanted_members(const struct view *view)
{
    struct names names = { .n = 0 };
    names_add(&names, view->self);
    for (size_t i = 0; i < view->dcs.n_peers; i++) {
        const struct peer *peer = &view->dcs.peers[i];
        bool stays = names_has(&view->dcs.sync.standbys, peer->member.name) &&
                     names_has(&view->dcs.failsafe, peer->member.name);
        if ((peer->has_key && peer->member.api_url[0] != '\0') || stays)
            names_add(&names, peer->member.name);
    }
    return names;
}

/* A round that asks nobody would never fail, so nothing would ever fence that leader. */
static bool is_usable_list(const struct view *view, const struct names *list, bool only_voter)
{
    return view->policy.failsafe && names_has(list, view->self) && (list->n > 1 || only_voter);
}

/* While leadership may depend on acknowledgements to this or the previous process, no member is
 * added, because it has given none. Nor is the list emptied, because that would let every member
 * acquire the leader key. */
struct names failsafe_members_to_list(const struct view *view, bool only_voter)
{
    const struct names *listed = &view->dcs.failsafe;
    bool acks_valid = view->lease.inherited || mono_before(view->now, view->lease.failsafe_until);
    struct names wanted = wanted_members(view), names = { .n = 0 };
    for (size_t i = 0; i < wanted.n; i++)
        if (!acks_valid || text_equal(wanted.name[i], view->self) ||
            names_has(listed, wanted.name[i]))
            names_add(&names, wanted.name[i]);
    if (is_usable_list(view, &names, only_voter))
        return names;
    return acks_valid ? *listed : (struct names){ .n = 0 };
}

bool failsafe_members_to_ask(const struct view *view, bool only_voter, struct names *ret_others)
{
    if (!view->dcs.failsafe_committed || !is_usable_list(view, &view->dcs.failsafe, only_voter))
        return false;
    *ret_others = view->dcs.failsafe;
    names_remove(ret_others, view->self);
    return true;
}

struct mono failsafe_round_due_at(const struct lease *lease)
{
    if (lease->fencing_suspended || lease->inherited || !(lease->owns_key || lease->keyless) ||
        !lease->held_once)
        return MONO_NEVER;
    return mono_add(lease->held_until, -lease_length_ms(lease) * 5 / 8);
}
