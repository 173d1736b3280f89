/* Switchover and failover: queries the candidates, writes /failover, and waits for the outcome. As
 * in Patroni, the key alone triggers the action, so other tools may write it directly. */
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "cluster/failover.h"
#include "cluster/keys.h"
#include "cluster/tags_json.h"
#include "control_dcs_internal.h"
#include "sidecar/core/health/stall.h"
#include "json/json.h"

/* The action's name, capitalized for the start of a message. */
static const char *action_title(const struct dcs_op *op)
{
    return op->failover ? "Failover" : "Switchover";
}

static const struct api_state *get_api_state(const struct dcs_op *op)
{
    return op->dcs->spec.state(op->dcs->spec.arg);
}

/* ---- waiting for the outcome ---- */

static void end_with_success(struct dcs_op *op, const char *leader)
{
    if (op->candidate[0] == '\0' || strcmp(op->candidate, leader) == 0)
        dcs_op_endf(op, 200, "Successfully %s over to \"%s\"", op->failover ? "failed" : "switched",
                    leader);
    else
        dcs_op_endf(op, 200, "%s over to \"%s\" instead of \"%s\"",
                    op->failover ? "Failed" : "Switched", leader, op->candidate);
}

/* True once /failover has been gone for a second while the old leader still leads. The delay allows
 * for lag in this member's view. */
static bool switchover_looks_failed(struct dcs_op *op, const struct dcs_view *dcs, struct mono now)
{
    if (dcs->failover.exists || !dcs->leader_exists) {
        op->failed_at = MONO_NEVER;
        return false;
    }
    if (op->failed_at.ms == MONO_NEVER.ms)
        op->failed_at = now;
    return mono_diff(now, op->failed_at) >= 1000;
}

/* True if the leader's server runs as a primary or, in a standby cluster, as the standby leader. */
static bool leader_has_taken_over(const struct api_state *state)
{
    const struct peer *peer = view_peer(state->view, state->view->dcs.leader);
    bool self = strcmp(state->view->dcs.leader, state->name) == 0;
    if (!self && peer == NULL)
        return false;
    enum member_role role = self ? state->postgres.role : peer->member.role;
    return (self ? state->postgres.state : peer->member.state) == MEMBER_RUNNING &&
           (role == MEMBER_ROLE_PRIMARY || role == MEMBER_ROLE_STANDBY_LEADER);
}

/* Waits up to 3 ttl for a stalled leader, whose lease must expire if it cannot be killed (G1). */
static void extend_wait_for_stall(struct dcs_op *op, const struct view *view, struct mono now)
{
    const struct peer *leader = view_peer(view, op->old_leader);
    if (op->leader_stalled ||
        !(leader != NULL ? leader->member.stalled : stall_leader_is_stalled(view)))
        return;
    op->leader_stalled = true;
    op->until = mono_max(op->until, mono_add(now, 3 * view->policy.ttl_ms));
}

static void poll_switchover_outcome(void *arg)
{
    struct dcs_op *op = arg;
    const struct api_state *state = get_api_state(op);
    struct mono now = loop_now(op->dcs->spec.loop);
    if (state->view != NULL) {
        const struct dcs_view *dcs = &state->view->dcs;
        bool moved = dcs->leader_exists && strcmp(dcs->leader, op->old_leader) != 0;
        /* The checkpoint before a handover can take minutes; its steps have their own deadlines. */
        if (text_equal(state->running, action_name(ACT_HANDOVER)))
            op->until = mono_max(op->until, mono_add(now, state->view->policy.ttl_ms));
        extend_wait_for_stall(op, state->view, now);
        if (moved && leader_has_taken_over(state)) {
            end_with_success(op, dcs->leader);
            return;
        }
        if (moved && !mono_before(now, op->until)) {
            dcs_op_endf(op, 503,
                        "%s status unknown: \"%s\" has the leader key but accepts no writes yet; "
                        "run \"pgvigilctl list\" to follow its promotion",
                        action_title(op), dcs->leader);
            return;
        }
        if (!moved && switchover_looks_failed(op, dcs, now)) {
            dcs_op_endf(op, 503, "%s failed", action_title(op));
            return;
        }
    }
    if (!mono_before(now, op->until)) {
        dcs_op_endf(op, 503, "%s status unknown", action_title(op));
        return;
    }
    source_arm_in(op->timer, POLL_MS);
}

/* Returns how long to wait for the outcome: 2 × max(10 s, loop_wait), as in Patroni. */
static int64_t outcome_timeout_ms(const struct api_state *state)
{
    auto_json json_t *config = json_loads(state->dcs.config, JSON_DECODE_ANY, NULL);
    int64_t loop_wait = json_int_at(config, "loop_wait");
    return 2000 * (loop_wait < 10 ? 10 : loop_wait > 300 ? 300 : loop_wait);
}

/* ---- writing the key ------------------------------------------------------------------------- */

static void on_failover_key_written(struct dcs_op *op, const struct etcd_outcome *outcome,
                                    bool applied)
{
    (void)outcome;
    if (!applied) {
        dcs_op_end(op, 503, "failed to write failover key into DCS");
        return;
    }
    if (op->schedule[0] != '\0') {
        dcs_op_endf(op, 202, "%s scheduled", action_title(op));
        return;
    }
    op->until = mono_add(loop_now(op->dcs->spec.loop), outcome_timeout_ms(get_api_state(op)));
    op->timer = loop_timer(op->dcs->spec.loop, poll_switchover_outcome, op);
    source_arm_in(op->timer, POLL_MS);
}

static void write_failover_key(struct dcs_op *op)
{
    const struct api_state *state = get_api_state(op);
    if (state->view != NULL && state->view->dcs.leader_exists)
        text_copy(op->old_leader, sizeof(op->old_leader), state->view->dcs.leader);
    struct failover failover = { .exists = true, .scheduled = op->schedule[0] != '\0' };
    text_copy(failover.leader, sizeof(failover.leader), op->leader);
    text_copy(failover.candidate, sizeof(failover.candidate), op->candidate);
    if (failover.scheduled) {
        (void)iso_parse(op->schedule, &failover.scheduled_at);
        text_copy(failover.scheduled_text, sizeof(failover.scheduled_text), op->schedule);
    }
    auto_text struct text value = text_new(LIMIT_LOG_LINE);
    failover_write(&value, &failover);
    dcs_op_write(op, KEY_FAILOVER, text_str(&value), ANY_REVISION, on_failover_key_written);
}

/* ---- asking the candidates ------------------------------------------------------------------- */

/* True if the candidate is reachable and running, and nothing forbids its promotion. */
static bool can_be_promoted(const struct http_result *result)
{
    struct tags tags;
    auto_json json_t *body = NULL;
    if (result->code != ERR_OK || result->status != 200 ||
        json_parse(result->body, result->body_len, "candidate", &body, NULL) != ERR_OK)
        return false;
    if (json_object_get(body, "xlog") == NULL ||
        tags_from_json(json_object_get(body, "tags"), &tags, NULL) != ERR_OK || tags.nofailover)
        return false;
    /* Without a leader, an administrator may accept the loss. */
    if (json_true_at(body, "replay_stalled") && !json_true_at(body, "cluster_unlocked"))
        return false;
    return !json_true_at(body, "watchdog_failed");
}

static void end_without_candidate(struct dcs_op *op)
{
    dcs_op_endf(op, 412, "%s is not possible: no good candidates have been found",
                op->failover ? "failover" : "switchover");
}

static void on_candidate_status(void *arg, const struct http_result *result)
{
    struct dcs_op *op = arg;
    op->n_answered++;
    if (!op->has_good_candidate && can_be_promoted(result)) {
        op->has_good_candidate = true;
        write_failover_key(op);
    } else if (!op->has_good_candidate && op->n_answered == op->n_asked) {
        end_without_candidate(op);
    }
}

/* As in Patroni, the candidates are the named member; or else, in synchronous mode, the standbys in
 * /sync; or else all members but the leader. */
static bool is_candidate(const struct dcs_op *op, const struct api_state *state, const char *name)
{
    if (op->candidate[0] != '\0')
        return strcmp(op->candidate, name) == 0;
    if (state->view == NULL || strcmp(state->view->dcs.leader, name) == 0)
        return false;
    const struct sync_state *sync = &state->view->dcs.sync;
    return !sync_mode_is_active(sync) || names_has(&sync->standbys, name);
}

static void query_candidates(struct dcs_op *op)
{
    const struct api_state *state = get_api_state(op);
    for (size_t i = 0; i < state->dcs.n_members && op->n_asked < LIMIT_MEMBERS; i++) {
        const struct api_key *key = &state->dcs.members[i];
        auto_json json_t *member = json_loads(key->json, JSON_DECODE_ANY, NULL);
        const struct http_request request = { .url = json_string_at(member, "api_url"),
                                              .timeout_ms = PEER_TIMEOUT_MS,
                                              .tls = op->dcs->spec.tls };
        if (request.url != NULL && is_candidate(op, state, key->name))
            op->asked[op->n_asked++] =
                http_start(op->dcs->spec.http, &request, on_candidate_status, op);
    }
}

void control_switchover(void *arg, const struct api_control_request *request,
                        struct api_pending *pending)
{
    struct dcs_op *op = dcs_op_new(arg, request, pending);
    if (op->schedule[0] != '\0') {
        write_failover_key(op);
        return;
    }
    query_candidates(op);
    if (op->n_asked == 0)
        end_without_candidate(op);
}

/* ---- withdrawing a schedule ------------------------------------------------------------------ */

static void on_failover_key_cleared(struct dcs_op *op, const struct etcd_outcome *outcome,
                                    bool applied)
{
    if (applied)
        dcs_op_end(op, 200, "scheduled switchover deleted");
    else if (outcome->code == ERR_OK)
        dcs_op_end(op, 409, "the failover key was modified concurrently; retry the request");
    else
        dcs_op_end(op, 503, "failed to write failover key into DCS");
}

void control_switchover_cancel(void *arg, const struct api_control_request *request,
                               struct api_pending *pending)
{
    struct dcs_op *op = dcs_op_new(arg, request, pending);
    struct cluster_key key;
    struct failover failover = { 0 };
    if (!cluster_get(op->dcs->spec.cluster, KEY_FAILOVER, &key) ||
        failover_from_json(key.value, key.len, key.mod_revision, &failover, NULL) != ERR_OK ||
        !failover.scheduled) {
        dcs_op_end(op, 404, "no switchover is scheduled");
        return;
    }
    dcs_op_write(op, KEY_FAILOVER, "{}", key.mod_revision, on_failover_key_cleared);
}
