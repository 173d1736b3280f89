/* POST /pgvigil/upgrade. The leader surveys the members through etcd, judges the request and, unless
 * it is only a check, writes the record that the core then carries out. */
#include <inttypes.h>
#include <stdio.h>

#include "base/clean.h"
#include "base/log.h"
#include "cluster/keys.h"
#include "cluster/operation_json.h"
#include "cluster/upgrade_json.h"
#include "sidecar/api/control_dcs_internal.h"
#include "sidecar/core/upgrade/obstacles.h"
#include "json/json.h"

enum { SURVEY_MS = 15000, DEFAULT_PAUSE_S = 30, PAUSE_MAX_S = 86400, MAJOR_MAX = 99 };

static const struct view *current_view(const struct dcs_op *op)
{
    return op->dcs->spec.state(op->dcs->spec.arg)->view;
}

static enum err_code read_consents(const json_t *words, struct upgrade *request, struct err *err)
{
    for (size_t i = 0; i < json_array_size(words); i++) {
        const char *word = json_string_value(json_array_get(words, i));
        if (text_equal(word, "slots"))
            request->accepts_slots = true;
        else if (text_equal(word, "space"))
            request->accepts_space = true;
        else if (!text_equal(word, "pause"))
            return err_set(err, ERR_INVALID,
                           "accept may contain only \"pause\", \"slots\" and \"space\"");
    }
    return ERR_OK;
}

static enum err_code read_request(json_t *body, struct upgrade *request, struct err *err)
{
    json_int_t to = 0, pause_s = DEFAULT_PAUSE_S;
    json_t *accept = NULL;
    const char *id = NULL;
    int check = 0, programs = 1;
    json_error_t error;
    if (json_unpack_ex(body, &error, JSON_STRICT, "{s:I,s?I,s?o,s?s,s?b,s?b}", "to", &to,
                       "max_pause", &pause_s, "accept", &accept, "id", &id, "check", &check,
                       "programs", &programs) != 0)
        return err_set(err, ERR_INVALID,
                       "%s; the keys are to, max_pause, accept, id, check and programs",
                       error.text);
    if (to < 1 || to > MAJOR_MAX || pause_s < 1 || pause_s > PAUSE_MAX_S)
        return err_set(err, ERR_INVALID,
                       "to must be a major version, and max_pause between 1 and %d seconds",
                       PAUSE_MAX_S);
    if ((!programs && !check) || (accept != NULL && !json_is_array(accept)))
        return err_set(err, ERR_INVALID,
                       "accept must be a list, and only a check can skip the programs");
    *request = (struct upgrade){ .phase = UPGRADE_PREPARING,
                                 .reason = "creating the new data directory",
                                 .to = (int)to,
                                 .requested_ms = clock_wall().ms,
                                 .max_pause_ms = pause_s * 1000 };
    if (id == NULL)
        (void)snprintf(request->id, sizeof(request->id), "upgrade-%" PRId64, request->requested_ms);
    else if (!operation_id_is_valid(id) || !text_copy(request->id, sizeof(request->id), id))
        return err_set(err, ERR_INVALID, "id must be at most 63 letters, digits, '.', '_' or '-'");
    return read_consents(accept, request, err);
}

static void end_with_record(struct dcs_op *op, const struct upgrade *record)
{
    const struct operation operation = upgrade_as_operation(record);
    auto_json json_t *json = operation_to_json(&operation);
    auto_text struct text body = json_to_text(json, LIMIT_HTTP_BODY);
    dcs_op_end(op, 202, text_str(&body));
}

static void on_record_written(struct dcs_op *op, const struct etcd_outcome *outcome, bool applied)
{
    const struct upgrade record = upgrade_from_json(op->write_value, 0);
    if (!applied) {
        dcs_op_endf(
            op, 503,
            "could not record the request: %s; see \"pgvigilctl operations\" before you repeat it",
            outcome->code == ERR_OK ? "another came first" : outcome->error);
        return;
    }
    log_info("rest: administrator requested an upgrade to PostgreSQL %d", record.to);
    end_with_record(op, &record);
}

static void write_record(struct dcs_op *op, const struct view *view, struct upgrade *request)
{
    auto_text struct text value = text_new(LIMIT_FILE);
    request->from = view->upgrade.major;
    request->old_system_id = view->dcs.initialize;
    (void)text_copy(request->leader, sizeof(request->leader), view->self);
    upgrade_write(&value, request);
    free(take(op->write_value));
    dcs_op_write(op, KEY_UPGRADE, text_str(&value), op->upgrade_revision, on_record_written);
}

static void judge_request(void *arg)
{
    struct dcs_op *op = arg;
    const struct view *view = current_view(op);
    struct upgrade request = { .to = 0 };
    char why[LIMIT_REASON] = "another request came at the same time; repeat this one";
    (void)read_request(op->body, &request, NULL);
    enum upgrade_verdict verdict = view->dcs.survey_revision == op->survey_revision
                                       ? upgrade_judge(view, &request, why)
                                       : UPGRADE_UNANSWERED;
    if (verdict == UPGRADE_UNANSWERED && mono_before(clock_mono(), op->until))
        source_arm_in(op->timer, POLL_MS);
    else if (verdict != UPGRADE_POSSIBLE)
        dcs_op_end(op, verdict == UPGRADE_REFUSED ? 409 : 503, why);
    else if (json_true_at(op->body, "check"))
        dcs_op_end(op, 200, "the members are ready for the upgrade");
    else
        write_record(op, view, &request);
}

static void on_survey_written(struct dcs_op *op, const struct etcd_outcome *outcome, bool applied)
{
    if (!applied) {
        dcs_op_endf(op, 503, "could not ask the members: %s", outcome->error);
        return;
    }
    op->survey_revision = outcome->header.revision;
    op->until = mono_add(clock_mono(), SURVEY_MS);
    op->timer = loop_timer(op->dcs->spec.loop, judge_request, op);
    source_arm_in(op->timer, POLL_MS);
}

/* A second survey would void the answers that the first request rests on. */
static bool has_rival(const struct dcs_op *op)
{
    for (const struct dcs_op *other = op->dcs->ops; other != NULL; other = other->next)
        if (other != op && other->kind == API_UPGRADE)
            return true;
    return false;
}

void control_upgrade(void *arg, const struct api_control_request *control,
                     struct api_pending *pending)
{
    struct dcs_op *op = dcs_op_new(arg, control, pending);
    const struct upgrade *last = &current_view(op)->dcs.upgrade;
    struct upgrade request = { .to = 0 };
    struct err err = { .code = ERR_OK };
    char major[LIMIT_NAME];
    if (read_request(op->body, &request, &err) != ERR_OK) {
        dcs_op_end(op, 400, err.text);
    } else if (text_equal(request.id, last->id)) {
        end_with_record(op, last);
    } else if (upgrade_is_active(last) || has_rival(op)) {
        dcs_op_end(op, 503, "an upgrade or its check is under way; see \"pgvigilctl operations\"");
    } else {
        op->upgrade_revision = last->mod_revision;
        (void)snprintf(major, sizeof(major), "%d",
                       json_is_false(json_object_get(op->body, "programs")) ? 0 : request.to);
        dcs_op_write(op, KEY_UPGRADE_SURVEY, major, ANY_REVISION, on_survey_written);
    }
}
