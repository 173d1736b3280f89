/* Switchover and failover: queries the candidates, writes /failover, and waits for the outcome. As
 * in Patroni, the key alone triggers the action, so other tools may write it directly. */
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/log.h"
#include "cluster/failover.h"
#include "cluster/keys.h"
#include "cluster/tags_json.h"
#include "control_dcs_internal.h"
#include "sidecar/core/health/stall.h"
#include "sidecar/core/lease/failsafe.h"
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

/* Waits up to 3 ttl for a stalled leader, whose lease must expire if it cannot be killed (G1). */
static void extend_wait_for_stall(struct dcs_op *op, const struct view *view,
                                  const char *old_leader, struct mono now)
{
    const struct peer *leader = view_peer(view, old_leader);
    if (op->leader_stalled ||
        !(leader != NULL ? leader->member.stalled : stall_leader_is_stalled(view)))
        return;
    op->leader_stalled = true;
    op->until = mono_max(op->until, mono_add(now, 3 * view->policy.ttl_ms));
}

static void end_without_new_leader(struct dcs_op *op, const struct operation *record)
{
    const struct dcs_view *dcs = &op->dcs->spec.machine->view->dcs;
    bool pending = record->outcome == OPERATION_PENDING;
    auto_text struct text text =
        text_newf(LIMIT_LOG_LINE, "%s %s", action_title(op), pending ? "status unknown" : "failed");
    if (pending && dcs->leader_exists && strcmp(dcs->leader, record->old_leader) != 0)
        text_addf(&text,
                  ": \"%s\" has the leader key but accepts no writes yet; run \"pgvigilctl list\" "
                  "to follow its promotion",
                  dcs->leader);
    dcs_op_end_operation(op, record, 503, text_str(&text));
}

static void poll_switchover_outcome(void *arg)
{
    struct dcs_op *op = arg;
    const struct machine *machine = op->dcs->spec.machine;
    const struct journal_entry *entry = journal_find(&machine->journal, op->id);
    struct mono now = loop_now(op->dcs->spec.loop);
    if (entry == NULL) {
        dcs_op_endf(op, 503, "%s status unknown", action_title(op));
        return;
    }
    const struct operation *record = &entry->record;
    /* The checkpoint before a handover can take minutes; its steps have their own deadlines. */
    if (run_current_action(&machine->run) == ACT_HANDOVER)
        op->until = mono_max(op->until, mono_add(now, machine->view->policy.ttl_ms));
    extend_wait_for_stall(op, machine->view, record->old_leader, now);
    if (record->new_leader[0] != '\0')
        dcs_op_end_operation(op, record, 200, record->reason);
    else if (record->outcome != OPERATION_PENDING || !mono_before(now, op->until))
        end_without_new_leader(op, record);
    else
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

/* Passes the request to the machine: written at `revision`, or else refused. */
static const struct operation *record_request(const struct dcs_op *op, int64_t revision,
                                              const char *refusal)
{
    const struct control_dcs_spec *spec = &op->dcs->spec;
    struct wall at = { 0 };
    struct failover_request request = { .mod_revision = revision };
    if (iso_parse(op->schedule, &at) == ISO_OK)
        request.scheduled_at_ms = at.ms;
    text_copy(request.leader, sizeof(request.leader), op->leader);
    text_copy(request.candidate, sizeof(request.candidate), op->candidate);
    spec->send(spec->arg,
               &(struct machine_event){ MACHINE_SWITCHOVER, .switchover = { &request, refusal },
                                        .at = loop_now(spec->loop) });
    return machine_last_request(spec->machine);
}

static void end_without_write(struct dcs_op *op, const struct etcd_outcome *outcome)
{
    if (outcome->code == ERR_OK)
        dcs_op_end(
            op, 409,
            "the leader changed during the request; check \"pgvigilctl list\", and repeat the request if it is still needed");
    else
        dcs_op_end(op, 503, "failed to write failover key into DCS");
}

static void await_outcome(struct dcs_op *op)
{
    const struct operation *record = record_request(op, op->request_revision, NULL);
    if (op->schedule[0] != '\0' || op->async) {
        dcs_op_end_operation(op, record, 202, "Switchover scheduled");
        return;
    }
    text_copy(op->id, sizeof(op->id), record->id);
    op->until = mono_add(loop_now(op->dcs->spec.loop), outcome_timeout_ms(get_api_state(op)));
    op->timer = loop_timer(op->dcs->spec.loop, poll_switchover_outcome, op);
    source_arm_in(op->timer, POLL_MS);
}

static void refuse_failover(struct dcs_op *op, const char *why, const char *note)
{
    auto_text struct text text =
        text_newf(LIMIT_LOG_LINE, "failover is not possible: %s%s", why, note);
    dcs_op_end_operation(op, record_request(op, 0, text_str(&text)), 412, text_str(&text));
}

static void on_failsafe_key_emptied(struct dcs_op *op, const struct etcd_outcome *outcome,
                                    bool applied)
{
    if (!applied) {
        end_without_write(op, outcome);
        return;
    }
    char names[LIMIT_LOG_LINE];
    log_warn("failover: emptied /failsafe for %s, because each member in it (%s) does not lead or "
             "was declared permanently down",
             op->candidate, names_join(&op->listed, names, sizeof(names)));
    if (op->has_good_candidate)
        await_outcome(op);
    else
        refuse_failover(op, text_str(&op->objections), "; /failsafe no longer excludes it");
}

static void empty_failsafe_key(struct dcs_op *op)
{
    dcs_op_write(op, KEY_FAILSAFE, "{}", op->failsafe_revision, on_failsafe_key_emptied);
}

/* /failsafe is emptied second, so that the other members let the candidate go first. */
static void on_failover_key_written(struct dcs_op *op, const struct etcd_outcome *outcome,
                                    bool applied)
{
    op->request_revision = outcome->header.revision;
    if (!applied)
        end_without_write(op, outcome);
    else if (op->failsafe_revision != 0)
        empty_failsafe_key(op);
    else
        await_outcome(op);
}

static void write_failover_key(struct dcs_op *op)
{
    struct failover failover = { .exists = true,
                                 .accepts_slot_loss = op->accepts_slot_loss,
                                 .accepts_delay = op->accepts_delay,
                                 .scheduled = op->schedule[0] != '\0' };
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

/* Returns why the candidate with this status cannot be promoted, or NULL. */
static const char *objection_to_candidate(const json_t *status)
{
    struct tags tags;
    if (status == NULL)
        return "does not answer";
    if (json_object_get(status, "xlog") == NULL)
        return "is not running PostgreSQL";
    if (json_true_at(status, "watchdog_failed"))
        return "has no working watchdog";
    /* Without a leader, an administrator may accept the loss. */
    if (json_true_at(status, "replay_stalled") && !json_true_at(status, "cluster_unlocked"))
        return "has stopped replaying WAL (the alarms in \"pgvigilctl list\" have the way out)";
    if (tags_from_json(json_object_get(status, "tags"), &tags, NULL) != ERR_OK || tags.nofailover)
        return "is tagged nofailover";
    return NULL;
}

static void end_without_candidate(struct dcs_op *op)
{
    const char *action = op->failover ? "failover" : "switchover";
    auto_text struct text reply =
        text_newf(LIMIT_LOG_LINE, "%s is not possible: no good candidates have been found", action);
    auto_text struct text reason =
        text_newf(LIMIT_LOG_LINE, "%s is not possible: %s", action,
                  op->n_asked > 0 ? text_str(&op->objections) : "no candidate has a REST address");
    dcs_op_end_operation(op, record_request(op, 0, text_str(&reason)), 412, text_str(&reply));
}

static void on_candidate_status(void *arg, const struct http_result *result)
{
    const struct candidate_query *query = arg;
    struct dcs_op *op = query->op;
    auto_json json_t *status = result->code == ERR_OK && result->status == 200
                                   ? json_parse_or_null(result->body, result->body_len)
                                   : NULL;
    const char *objection = objection_to_candidate(status);
    op->n_answered++;
    if (objection != NULL)
        text_addf(&op->objections, "%s%s %s", op->objections.len > 0 ? "; " : "", query->name,
                  objection);
    if (!op->has_good_candidate && objection == NULL) {
        op->has_good_candidate = true;
        write_failover_key(op);
    } else if (!op->has_good_candidate && op->n_answered == op->n_asked) {
        if (op->failsafe_revision != 0) /* it would keep that member from a restore too */
            empty_failsafe_key(op);
        else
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
                                              .member = key->name,
                                              .timeout_ms = PEER_TIMEOUT_MS,
                                              .tls = op->dcs->spec.tls };
        if (request.url == NULL || !is_candidate(op, state, key->name))
            continue;
        struct candidate_query *query = &op->asked[op->n_asked++];
        query->op = op;
        text_copy(query->name, sizeof(query->name), key->name);
        query->call = http_start(op->dcs->spec.http, &request, on_candidate_status, query);
    }
    if (op->n_asked == 0)
        end_without_candidate(op);
}

/* ---- a candidate that /failsafe excludes (L6) ------------------------------------------------ */

static void on_listed_members_asked(void *arg, const struct accept_answer *answers, size_t n)
{
    struct dcs_op *op = arg;
    struct names dead = { .n = 0 };
    size_t at;
    const json_t *name;
    json_array_foreach (json_object_get(op->body, "dead"), at, name)
        if (json_is_string(name) && names_has(&op->listed, json_string_value(name)))
            names_add(&dead, json_string_value(name));
    char why[LIMIT_REASON];
    if (failsafe_may_empty_list(&op->listed, answers, n, &dead, why))
        query_candidates(op);
    else
        refuse_failover(op, why, "");
}

/* The writes compare the leader key, the holder record and /failsafe as they were before this. */
static void ask_listed_members(struct dcs_op *op, const struct view *view)
{
    const struct control_dcs_spec *spec = &op->dcs->spec;
    struct known_members members = { .n = 0 };
    leading_survey_add_failsafe(cluster_value(spec->cluster, KEY_FAILSAFE), &members);
    op->listed = view->dcs.failsafe;
    op->failsafe_revision = view->dcs.failsafe_mod_revision;
    op->survey = leading_survey_start(&(struct leading_survey_spec){
        .loop = spec->loop,
        .http = spec->http,
        .tls = spec->tls,
        .members = &members,
        .done = on_listed_members_asked,
        .arg = op,
    });
}

/* ---- the request ----------------------------------------------------------------------------- */

void control_switchover(void *arg, const struct api_control_request *request,
                        struct api_pending *pending)
{
    struct dcs_op *op = dcs_op_new(arg, request, pending);
    op->accepts_slot_loss = request->force;
    op->accepts_delay = request->accepts_delay;
    if (op->schedule[0] != '\0') {
        write_failover_key(op);
        return;
    }
    /* A request that reaches etcd after the leader's loss would count as accepting a loss (S1). */
    struct cluster_key leader;
    if (op->leader[0] == '\0')
        op->leader_revision =
            cluster_get(op->dcs->spec.cluster, KEY_LEADER, &leader) ? leader.create_revision : 0;
    struct cluster_key holder;
    if (cluster_get(op->dcs->spec.cluster, KEY_RELEASE, &holder))
        op->holder_revision = holder.mod_revision;
    const struct view *view = get_api_state(op)->view;
    if (op->failover && op->leader_revision == 0 && view != NULL &&
        failsafe_excludes_member(view, op->candidate))
        ask_listed_members(op, view);
    else
        query_candidates(op);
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
