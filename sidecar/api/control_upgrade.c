/* POST /pgvigil/upgrade. The leader surveys the members through etcd, judges the request and, unless
 * it is only a check, writes the record that the core then carries out. A restore
 * (control_restore.c) takes the same way. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "cluster/keys.h"
#include "cluster/operation_json.h"
#include "cluster/upgrade_json.h"
#include "pgbackrest/window.h"
#include "sidecar/api/control_dcs_internal.h"
#include "sidecar/core/upgrade/obstacles.h"
#include "sidecar/core/upgrade/upgrade.h"
#include "json/json.h"

enum { RESTORE_SURVEY_MS = 255000 }; /* for the member that reads the repository */
enum { DATABASES_MS = 120000 }; /* for the leader to log in to each database before an upgrade */
enum { SURVEY_MS = 15000, DEFAULT_PAUSE_S = 30, PAUSE_MAX_S = 86400, MAJOR_MAX = 99 };

const struct view *dcs_op_view(const struct dcs_op *op)
{
    return op->dcs->spec.state(op->dcs->spec.arg)->view;
}

static enum err_code read_consents(const json_t *words, struct upgrade *request, struct err *err)
{
    bool restores = upgrade_is_restore(request);
    for (size_t i = 0; i < json_array_size(words); i++) {
        const char *word = json_string_value(json_array_get(words, i));
        if (text_equal(word, "slots"))
            request->accepts_slots = true;
        else if (text_equal(word, "space"))
            request->accepts_space = true;
        else if (restores && text_equal(word, "unarchived"))
            request->restore.accepts_unarchived = true;
        else if (restores && text_equal(word, "predecessor"))
            request->restore.accepts_predecessor = true;
        else if (restores && text_equal(word, "growth"))
            request->restore.accepts_growth = true;
        else if (restores || !text_equal(word, "pause"))
            return err_set(err, ERR_INVALID, "accept may contain only %s, \"slots\" and \"space\"",
                           restores ? "\"growth\", \"predecessor\", \"unarchived\"" : "\"pause\"");
    }
    return ERR_OK;
}

enum err_code control_upgrade_complete(struct upgrade *request, const char *id,
                                       const json_t *accept, struct err *err)
{
    request->requested_ms = clock_wall().ms;
    if (id == NULL)
        (void)snprintf(request->id, sizeof(request->id), "%s-%" PRId64, upgrade_noun(request),
                       request->requested_ms);
    else if (!operation_id_is_valid(id) || !text_copy(request->id, sizeof(request->id), id))
        return err_set(err, ERR_INVALID, "id must be at most 63 letters, digits, '.', '_' or '-'");
    return read_consents(accept, request, err);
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
                                 .max_pause_ms = pause_s * 1000 };
    return control_upgrade_complete(request, id, accept, err);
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
    if (upgrade_is_restore(&record))
        log_info("rest: administrator requested a restore: %s %s", record.restore.kind,
                 record.restore.target);
    else
        log_info("rest: administrator requested an upgrade to PostgreSQL %d", record.to);
    end_with_record(op, &record);
}

static void write_record(struct dcs_op *op, const struct view *view, struct upgrade *request)
{
    auto_text struct text value = text_new(LIMIT_FILE);
    const struct upgrade *last = &view->dcs.upgrade;
    if (last->requested_ms == op->replaces_ms &&
        upgrade_is_restore(last)) /* it may have progressed */
        op->upgrade_revision = last->mod_revision;
    upgrade_inherit(request, last);
    auto_json json_t *plan = json_loads(view->upgrade.answer, 0, NULL);
    request->restore.source = json_int_at(plan, "source");
    request->restore.new_timeline = (uint32_t)json_int_at(plan, "new_timeline");
    request->from = view->upgrade.major;
    if (upgrade_is_restore(request))
        request->from = request->to =
            request->restore.leaderless ? upgrade_known_major(last) : view->upgrade.major;
    request->old_system_id = view->dcs.initialize;
    (void)text_copy(request->leader, sizeof(request->leader), view->self);
    upgrade_write(&value, request);
    free(take(op->write_value));
    dcs_op_write(op, KEY_UPGRADE, text_str(&value), op->upgrade_revision, on_record_written);
}

static void end_with_plan(struct dcs_op *op, const struct view *view)
{
    const struct last_restore *last = &view->dcs.upgrade.restored;
    bool own = last->system_id == view->dcs.initialize;
    auto_json json_t *plan = json_loads(view->upgrade.answer, 0, NULL);
    uint32_t left = (uint32_t)json_int_at(plan, "present_timeline");
    json_object_set_new(plan, "scope", json_string(op->dcs->spec.config->scope));
    json_object_set_new(plan, "predecessor",
                        json_boolean(op->request.restore.system_id != view->dcs.initialize));
    uint32_t original = own ? restore_original_timeline(view, left) : 0;
    json_object_set_new(plan, "original_timeline", json_integer(original));
    if (original == 0)
        json_object_set_new(plan, "present_timeline",
                            json_integer(restore_new_original_timeline(view, left)));
    else
        json_object_set_new(plan, "unfinished",
                            json_integer(last->kept != 0 ? last->kept : last->id));
    auto_text struct text body = json_to_text(plan, LIMIT_HTTP_BODY);
    dcs_op_end(op, 200, text_str(&body));
}

/* The primary knows more about the window than the repository shows, so its refusal has the one that
 * "backup list" prints. It first waits to notice the WAL that the check has just archived. */
static void refuse_restore(struct dcs_op *op, const char *why)
{
    enum { NOTICED_WITHIN_MS = 4000 };
    const json_t *report = op->dcs->spec.state(op->dcs->spec.arg)->backup;
    const char *window = strstr(why, WINDOW_WORDS);
    int64_t until_s = json_int_at(report, "recoverable_until");
    if (window == NULL || until_s == 0 || !json_true_at(report, "primary")) {
        dcs_op_end(op, 409, why);
    } else if (until_s < op->request.requested_ms / 1000 &&
               mono_before(clock_mono(), mono_add(op->until, NOTICED_WITHIN_MS - SURVEY_MS))) {
        source_arm_in(op->timer, POLL_MS);
    } else {
        auto_text struct text text = text_newf(LIMIT_LOG_LINE, "%.*s", (int)(window - why), why);
        window_describe(json_int_at(report, "recoverable_from"), until_s, &text);
        dcs_op_end(op, 409, text_str(&text));
    }
}

/* The other members have as many databases, so they get twice the leader's time. */
static void allow_for_databases(struct dcs_op *op)
{
    int64_t own_ms = mono_diff(clock_mono(), op->surveyed_at);
    if (own_ms <= DATABASES_MS)
        op->until = mono_add(op->surveyed_at, SURVEY_MS + 2 * own_ms);
}

static void judge_request(void *arg)
{
    struct dcs_op *op = arg;
    const struct view *view = dcs_op_view(op);
    struct upgrade *request = &op->request;
    bool restores = upgrade_is_restore(request),
         answered = view->upgrade.survey == op->survey_revision;
    bool reads = restores && !answered && view->dcs.survey_revision <= op->survey_revision;
    char why[LIMIT_REASON] = "another request came at the same time; repeat this one";
    if (!restores && !answered && view->dcs.survey_revision == op->survey_revision)
        allow_for_databases(op);
    auto_json json_t *plan = answered ? json_loads(view->upgrade.answer, 0, NULL) : NULL;
    request->restore.system_id = strtoull(json_string_or_empty(plan, "system_id"), NULL, 10);
    enum upgrade_verdict verdict = view->dcs.survey_revision == op->survey_revision
                                       ? upgrade_judge(view, request, why)
                                       : UPGRADE_UNANSWERED;
    if (api_pending_is_abandoned(op->pending)) /* its client has reported a failure */
        dcs_op_end(op, 503, "not carried out, because the connection was closed during the checks");
    else if (verdict == UPGRADE_UNANSWERED &&
             mono_before(clock_mono(),
                         mono_add(op->until, reads ? RESTORE_SURVEY_MS - SURVEY_MS : 0)))
        source_arm_in(op->timer, POLL_MS);
    else if (restores && answered && view->upgrade.finding == UPGRADE_FOUND_NO_RESTORE)
        refuse_restore(op, view->upgrade.answer);
    else if (verdict != UPGRADE_POSSIBLE)
        dcs_op_end(op, verdict == UPGRADE_REFUSED ? 409 : 503, why);
    else if (restores && json_true_at(op->body, "check"))
        end_with_plan(op, view);
    else if (json_true_at(op->body, "check"))
        dcs_op_end(op, 200, "the members are ready for the upgrade");
    else
        write_record(op, view, request);
}

static void on_survey_written(struct dcs_op *op, const struct etcd_outcome *outcome, bool applied)
{
    if (!applied) {
        dcs_op_endf(op, 503, "could not ask the members: %s", outcome->error);
        return;
    }
    op->survey_revision = outcome->header.revision;
    op->surveyed_at = clock_mono();
    op->until = mono_add(op->surveyed_at, SURVEY_MS);
    op->timer = loop_timer(op->dcs->spec.loop, judge_request, op);
    source_arm_in(op->timer, POLL_MS);
}

/* A second survey would void the answers that the first request rests on. */
static bool has_rival(const struct dcs_op *op)
{
    for (const struct dcs_op *other = op->dcs->ops; other != NULL; other = other->next)
        if (other != op && (other->kind == API_UPGRADE || other->kind == API_RESTORE))
            return true;
    return false;
}

/* A restore whose target was wrong need not wait for its clones. */
void control_upgrade_submit(struct dcs_op *op, const char *question)
{
    const struct upgrade *last = &dcs_op_view(op)->dcs.upgrade;
    bool repeats = upgrade_is_restore(&op->request) && upgrade_is_restore(last);
    if (text_equal(op->request.id, last->id)) {
        end_with_record(op, last);
    } else if ((repeats ? upgrade_is_pending(last) : upgrade_is_active(last)) || has_rival(op)) {
        dcs_op_end(op, 503,
                   "an upgrade, a restore or a check is under way; see \"pgvigilctl operations\"");
    } else {
        op->upgrade_revision = last->mod_revision;
        op->replaces_ms = last->requested_ms;
        dcs_op_write(op, KEY_UPGRADE_SURVEY, question, ANY_REVISION, on_survey_written);
    }
}

void control_upgrade(void *arg, const struct api_control_request *control,
                     struct api_pending *pending)
{
    struct dcs_op *op = dcs_op_new(arg, control, pending);
    struct err err = { .code = ERR_OK };
    char major[LIMIT_NAME];
    if (read_request(op->body, &op->request, &err) != ERR_OK) {
        dcs_op_end(op, 400, err.text);
        return;
    }
    (void)snprintf(major, sizeof(major), "%d",
                   json_is_false(json_object_get(op->body, "programs")) ? 0 : op->request.to);
    control_upgrade_submit(op, major);
}
