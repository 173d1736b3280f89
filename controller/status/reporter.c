#include "controller/status/reporter.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
#include "cluster/problems.h"
#include "controller/kube/causes.h"
#include "controller/status/warnings.h"

enum { WRITE_INTERVAL_MS = 900 }; /* just below the controller's tick */

static const struct {
    const char *event, *code;
    bool critical;
} kinds[] = {
    [PROBLEM_CLAIM_DELETED] = { "ClaimDeleted", "claim-deleted", true },
    [PROBLEM_MEMBER_MISSING] = { "MemberMissing", "member-missing", false },
    [PROBLEM_ROUTING] = { "RoutingFailed", "routing-failed", true },
    [PROBLEM_OLD_IMAGE] = { "UpgradeIrreversible", "upgrade-irreversible", true },
    [PROBLEM_WATCH] = { "WatchFailing", "watch-failing", false },
    [PROBLEM_SHARED_ZONE] = { "VotersShareZone", "voters-share-zone", false },
    [PROBLEM_COPIES_IN_ONE_ZONE] = { "CopiesShareZone", "copies-share-zone", false },
    [PROBLEM_RESTORE_SKIPPED] = { "RestoreIgnored", "restore-ignored", false },
};

struct reporter {
    struct diagnosis diagnosis;
    struct causes causes;
    struct warnings warnings;
    const struct dcs *dcs;
    struct etcd_call *write;
    struct mono written_at;
};

/* Returns false while a cause is being looked up. */
static bool write_message(struct reporter *reporter, const struct problem *problem, struct mono now,
                          struct text *to)
{
    if (problem->kind == PROBLEM_MEMBER_MISSING)
        text_addf(to, "%s is missing: ", problem->member);
    text_add(to, problem->message);
    for (size_t i = 0; i < CLAIM_KINDS; i++) {
        const char *uid = problem->object_uids[i];
        const char *cause = uid[0] != '\0' ? causes_lookup(&reporter->causes, uid, now) : "";
        if (cause == NULL)
            return false;
        if (cause[0] != '\0') {
            text_addf(to, ": %s", cause);
            break;
        }
    }
    return true;
}

static void report(struct reporter *reporter, const struct problem *problem, struct mono now,
                   json_t *list)
{
    struct text text = text_new(LIMIT_LOG_LINE);
    bool complete = write_message(reporter, problem, now, &text);
    auto_free char *message = text_take(&text);
    text_make_printable(message);
    size_t length = strlen(message);
    if (length > 0 && message[length - 1] == '.')
        message[length - 1] = '\0';
    if (complete)
        warnings_report(&reporter->warnings, kinds[problem->kind].event, "%s. %s", message,
                        problem->remedy);
    json_array_append_new(
        list, json_pack("{s:s,s:b,s:s*,s:s,s:o}", "code", kinds[problem->kind].code, "critical",
                        kinds[problem->kind].critical, "member",
                        problem->member[0] != '\0' ? problem->member : NULL, "message", message,
                        "remedy", json_sprintf("%s%s", problem->remedy, problem->step)));
}

static void on_written(void *arg, const struct etcd_write_result *result)
{
    struct reporter *reporter = arg;
    (void)result; /* after a failure the key differs or is old, and is written again */
    reporter->write = etcd_call_free(reporter->write);
}

static void publish(struct reporter *reporter, const struct rollout_view *view, json_t *list)
{
    if (reporter->dcs == NULL || !view->cluster->known || reporter->write != NULL ||
        mono_diff(view->now, reporter->written_at) < WRITE_INTERVAL_MS)
        return;
    auto_json json_t *stored = dcs_get_json(reporter->dcs, KEY_PROBLEMS, "");
    json_int_t now_s = view->wall.ms / 1000, at_s = json_int_at(stored, "at");
    if (at_s <= now_s && at_s > now_s - PROBLEMS_REWRITE_S &&
        json_equal(json_object_get(stored, "problems"), list))
        return;
    auto_json json_t *value = json_pack("{s:I,s:O}", "at", now_s, "problems", list);
    reporter->written_at = view->now;
    reporter->write = dcs_put(reporter->dcs, KEY_PROBLEMS, value, on_written, reporter);
}

void reporter_step(struct reporter *reporter, const struct diagnosis_input *input, bool holds_lease)
{
    diagnosis_update(&reporter->diagnosis, input);
    if (!holds_lease)
        return;
    auto_json json_t *list = json_array();
    for (size_t i = 0; i < reporter->diagnosis.n; i++)
        report(reporter, &reporter->diagnosis.problems[i], input->view->now, list);
    publish(reporter, input->view, list);
}

struct mono reporter_unrouted_since(const struct reporter *reporter)
{
    return reporter->diagnosis.unrouted_since;
}

int reporter_deleted_claims(const struct reporter *reporter)
{
    return reporter != NULL ? reporter->diagnosis.deleted_claims : 0;
}

bool reporter_has_old_image(const struct reporter *reporter)
{
    return reporter != NULL && reporter->diagnosis.old_image;
}

void reporter_set_dcs(struct reporter *reporter, const struct dcs *dcs)
{
    reporter->write = etcd_call_free(reporter->write);
    reporter->dcs = dcs;
}

struct reporter *reporter_new(struct kube *kube, const char *ns, struct kube_events *events)
{
    struct reporter *reporter = mem_struct(struct reporter);
    reporter->causes.kube = kube;
    reporter->causes.ns = ns;
    reporter->warnings.events = events;
    reporter->warnings.topic = "fleet";
    return reporter;
}

struct reporter *reporter_free(struct reporter *reporter)
{
    if (reporter == NULL)
        return NULL;
    http_call_free(reporter->causes.call);
    etcd_call_free(reporter->write);
    free(reporter);
    return NULL;
}
