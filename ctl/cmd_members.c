/* restart, reload, reinit, flush: one request per member. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/mem.h"
#include "cluster/rest.h"
#include "ctl/alarms.h"
#include "ctl/ctl.h"

enum { RESTART_WAIT_MS = 330000, REQUEST_MS = 20000, REINIT_WAIT_MS = 6 * 3600 * 1000 };
enum { STATUS_MS = 5000, REINIT_FAILED_POLLS = 20, ALARM_POLLS = 5, ALARM_POLL_MS = 250 };

struct job {
    const char *method;      /* NULL: POST */
    const char *verb;        /* "restart" */
    const char *path;        /* "/restart" */
    const char *preposition; /* "on" or "for", as in patronictl, whose output scripts parse */
    char *body;              /* NULL: none */
    int64_t timeout_ms;
};

static bool confirm_members(struct ctl *ctl, const json_t *members, const char *verb)
{
    auto_text struct text question = text_new(LIMIT_LOG_LINE);
    text_addf(&question, "Are you sure you want to %s members", verb);
    for (size_t i = 0; i < json_array_size(members); i++)
        text_addf(&question, "%s %s", i > 0 ? "," : "",
                  json_string_or_empty(json_array_get(members, i), "name"));
    text_add(&question, "?");
    if (ctl->args.force || ctl_confirm(text_str(&question)))
        return true;
    ctl_fail("Aborted %s of members", verb);
    return false;
}

static void print_success(const struct job *job, const char *name, const struct ctl_answer *answer)
{
    if (strcmp(job->verb, "reload") == 0)
        printf("Reload request received for member %s and will be processed within 1 second\n",
               name);
    else if (answer->status == 202)
        printf("Success: %s scheduled on member %s\n", job->verb, name);
    else
        printf("Success: %s %s member %s\n", job->verb, job->preposition, name);
}

static struct ctl_answer send_job(struct ctl *ctl, const json_t *member, const struct job *job)
{
    auto_free char *url = ctl_url(json_string_or_empty(member, "api_url"), job->path);
    return ctl_rest(ctl, job->method != NULL ? job->method : "POST", url, job->body,
                    job->timeout_ms);
}

/* Prints the outcome. False: the request failed. */
static bool print_outcome(const json_t *member, const struct job *job,
                          const struct ctl_answer *answer)
{
    const char *name = json_string_or_empty(member, "name");
    bool good = answer->code == ERR_OK && (answer->status == 200 || answer->status == 202);
    if (good)
        print_success(job, name, answer);
    else if (answer->code != ERR_OK)
        fprintf(stderr, "Failed: %s for member %s: %s\n", job->verb, name, answer->error);
    else
        fprintf(stderr, "Failed: %s for member %s, status code=%d, (%s)\n", job->verb, name,
                answer->status, answer->body);
    return good;
}

static bool run_job(struct ctl *ctl, const json_t *member, const struct job *job)
{
    struct ctl_answer answer = send_job(ctl, member, job);
    bool good = print_outcome(member, job, &answer);
    ctl_answer_done(&answer);
    return good;
}

/* The member's GET /patroni, or NULL. New reference. */
static json_t *fetch_status(struct ctl *ctl, const json_t *member)
{
    auto_free char *url = ctl_url(json_string_or_empty(member, "api_url"), REST_PATRONI);
    struct ctl_answer answer = ctl_rest(ctl, "GET", url, NULL, STATUS_MS);
    json_t *status = NULL;
    if (answer.code == ERR_OK)
        (void)json_parse(answer.body, strlen(answer.body), "status", &status, NULL);
    ctl_answer_done(&answer);
    return status;
}

/* Reports the remaining members as skipped, because they would probably fail in the same way. */
static int skip_remaining_members(const json_t *members, size_t failed, const struct job *job)
{
    for (size_t i = failed + 1; i < json_array_size(members); i++)
        fprintf(stderr, "Skipped: %s for member %s, because it failed for %s\n", job->verb,
                json_string_or_empty(json_array_get(members, i), "name"),
                json_string_or_empty(json_array_get(members, failed), "name"));
    return CTL_FAILED;
}

static int run_jobs(struct ctl *ctl, const json_t *members, const struct job *job)
{
    bool good = true;
    for (size_t i = 0; i < json_array_size(members); i++)
        good &= run_job(ctl, json_array_get(members, i), job);
    return good ? CTL_OK : CTL_FAILED;
}

/* Selects the members, asks for confirmation and sends the request to each. */
static int run_on_selected_members(struct ctl *ctl, struct job *job, bool show)
{
    struct err err;
    struct ctl_cluster cluster;
    json_t *members = NULL;
    if (ctl_cluster_load(ctl, &cluster, &err) != ERR_OK)
        return ctl_fail("%s", err.text);
    if (show && !ctl->args.force)
        ctl_cluster_print(ctl, &cluster);
    int status = CTL_FAILED;
    if (ctl_pick_members(ctl, &cluster, &members) && confirm_members(ctl, members, job->verb))
        status = run_jobs(ctl, members, job);
    json_decref(members);
    ctl_cluster_done(&cluster);
    return status;
}

/* ---- restart --------------------------------------------------------------------------------- */

static char *restart_body(const struct ctl_args *args, const char *schedule)
{
    auto_json json_t *body = json_object();
    if (args->pending)
        json_object_set_new(body, "restart_pending", json_true());
    if (args->pg_version != NULL)
        json_object_set_new(body, "postgres_version", json_string(args->pg_version));
    if (args->timeout != NULL)
        json_object_set_new(body, "timeout", json_string(args->timeout));
    if (schedule[0] != '\0')
        json_object_set_new(body, "schedule", json_string(schedule));
    struct text text = text_new(LIMIT_LOG_LINE);
    json_write(&text, body);
    return text_take(&text);
}

/* Prints the reason and returns false if the member is down or runs on its fallback configuration.
 * Polls several times, so that the alarm of an earlier failure can clear. */
static bool started_as_configured(struct ctl *ctl, const json_t *member)
{
    for (int polls = 1;; polls++) {
        auto_json json_t *status = fetch_status(ctl, member);
        const char *reason = ctl_alarm_message(status, "start-failed");
        if (reason == NULL)
            reason = status != NULL ? ctl_alarm_message(status, "config-rejected")
                                    : "its REST API does not answer";
        if (reason == NULL)
            return true;
        if (polls == ALARM_POLLS) {
            fprintf(stderr, "Failed: restart for member %s: %s\n",
                    json_string_or_empty(member, "name"), reason);
            return false;
        }
        ctl_sleep(ctl, ALARM_POLL_MS);
    }
}

static int restart_members(struct ctl *ctl, const json_t *members, const struct job *job)
{
    int status = CTL_OK;
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        struct ctl_answer answer = send_job(ctl, member, job);
        /* A member that --pg-version or --pending excludes was not touched. */
        bool excluded = text_starts_with(answer.body, "restart conditions are not satisfied");
        bool attempted = answer.status == 200 || text_starts_with(answer.body, "restart failed");
        bool good = (!attempted || started_as_configured(ctl, member)) &&
                    print_outcome(member, job, &answer);
        ctl_answer_done(&answer);
        if (!good && !excluded)
            return skip_remaining_members(members, i, job);
        status = good ? status : CTL_FAILED;
    }
    return status;
}

int ctl_cmd_restart(struct ctl *ctl)
{
    struct err err;
    struct ctl_cluster cluster;
    json_t *members = NULL;
    if (ctl_cluster_load(ctl, &cluster, &err) != ERR_OK)
        return ctl_fail("%s", err.text);
    if (!ctl->args.force)
        ctl_cluster_print(ctl, &cluster);
    auto_free char *schedule = ctl_schedule(ctl->args.scheduled);
    bool later = schedule[0] != '\0';
    struct job job = { .verb = "restart",
                       .path = REST_RESTART,
                       .preposition = "on",
                       .body = restart_body(&ctl->args, schedule),
                       .timeout_ms = RESTART_WAIT_MS };
    int status = CTL_FAILED;
    if (later && cluster.pause)
        ctl_fail("Can't schedule restart in the paused state");
    else if (ctl_pick_members(ctl, &cluster, &members)) {
        if (ctl->args.n_names == 0)
            ctl_move_leader_last(members);
        /* For a scheduled restart, the member checks --pending when the restart is due. */
        ctl_filter_restart_members(members, ctl->args.pending && !later, ctl->args.any);
        if (json_array_size(members) == 0) {
            puts("No restart is pending");
            status = CTL_OK;
        } else if (confirm_members(ctl, members, "restart")) {
            status = restart_members(ctl, members, &job);
        }
    }
    free(job.body);
    json_decref(members);
    ctl_cluster_done(&cluster);
    return status;
}

int ctl_cmd_reload(struct ctl *ctl)
{
    struct job job = { .verb = "reload", .path = REST_RELOAD, .timeout_ms = REQUEST_MS };
    return run_on_selected_members(ctl, &job, true);
}

/* ---- reinit ---------------------------------------------------------------------------------- */

static void print_progress(const json_t *status, struct text *last)
{
    auto_text struct text now = text_new(LIMIT_LOG_LINE);
    text_addf(&now, "%s %s", json_string_or_empty(status, "state"),
              json_string_or_empty(json_object_get(status, "pgvigil"), "progress"));
    if (strcmp(text_str(&now), text_str(last)) != 0)
        printf("  %s\n", text_str(&now));
    text_clear(last);
    text_add(last, text_str(&now));
}

/* Why the member is making no progress, or NULL. Its alarm may date from before the reinit. */
static const char *reinit_blocking_reason(const json_t *status)
{
    const char *state = json_string_or_empty(status, "state");
    if (status == NULL)
        return "its REST API does not answer";
    if (strcmp(state, "creating replica") == 0 || strcmp(state, "starting") == 0 ||
        strcmp(state, "stopping") == 0)
        return NULL;
    const char *message = ctl_alarm_message(status, "start-failed");
    return message != NULL ? message : ctl_alarm_message(status, "operation-failed");
}

static bool wait_for_reinit(struct ctl *ctl, const json_t *member)
{
    auto_text struct text last = text_new(LIMIT_LOG_LINE);
    const char *name = json_string_or_empty(member, "name");
    struct mono until = mono_add(clock_mono(), REINIT_WAIT_MS);
    printf("Waiting for reinitialize on %s\n", name);
    ctl_sleep(ctl, 2000);
    for (int failures = 0; mono_before(clock_mono(), until); ctl_sleep(ctl, 1000)) {
        auto_json json_t *status = fetch_status(ctl, member);
        if (status != NULL)
            print_progress(status, &last);
        if (strcmp(json_string_or_empty(status, "state"), "running") == 0) {
            printf("Reinitialize is completed on: %s\n", name);
            return true;
        }
        const char *obstacle = reinit_blocking_reason(status);
        if (obstacle != NULL && ++failures == REINIT_FAILED_POLLS) {
            fprintf(stderr, "Failed: reinitialize for member %s: %s\n", name, obstacle);
            return false;
        }
    }
    fprintf(stderr, "Failed: reinitialize for member %s: timed out waiting for it\n", name);
    return false;
}

static int reinit_members(struct ctl *ctl, const json_t *members)
{
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        auto_json json_t *body = json_object();
        if (ctl->args.force)
            json_object_set_new(body, "force", json_true());
        if (ctl->args.from_leader)
            json_object_set_new(body, "from_leader", json_true());
        auto_text struct text text = text_new(LIMIT_LOG_LINE);
        json_write(&text, body);
        struct job job = { .verb = "reinitialize",
                           .path = REST_REINITIALIZE,
                           .preposition = "for",
                           .body = text.data,
                           .timeout_ms = REQUEST_MS };
        if (!run_job(ctl, member, &job) || (ctl->args.wait && !wait_for_reinit(ctl, member)))
            return skip_remaining_members(members, i, &job);
    }
    return CTL_OK;
}

int ctl_cmd_reinit(struct ctl *ctl)
{
    struct err err;
    struct ctl_cluster cluster;
    json_t *members = NULL;
    if (ctl->args.n_names == 0 && ctl->args.force)
        return ctl_fail("specify the members to reinitialize");
    if (ctl_cluster_load(ctl, &cluster, &err) != ERR_OK)
        return ctl_fail("%s", err.text);
    int status = CTL_FAILED;
    if (ctl_pick_members(ctl, &cluster, &members) && confirm_members(ctl, members, "reinitialize"))
        status = reinit_members(ctl, members);
    json_decref(members);
    ctl_cluster_done(&cluster);
    return status;
}

/* ---- flush ----------------------------------------------------------------------------------- */

static int flush_restarts(struct ctl *ctl, const struct ctl_cluster *cluster)
{
    static const struct job job = { .method = "DELETE",
                                    .verb = "flush scheduled restart",
                                    .path = REST_RESTART,
                                    .preposition = "for",
                                    .timeout_ms = REQUEST_MS };
    json_t *members = NULL;
    bool wanted =
        ctl_pick_members(ctl, cluster, &members) && confirm_members(ctl, members, "flush");
    bool good = wanted;
    for (size_t i = 0; wanted && i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        if (json_object_get(member, "scheduled_restart") == NULL)
            printf("No scheduled restart for member %s\n", json_string_or_empty(member, "name"));
        else
            good &= run_job(ctl, member, &job);
    }
    json_decref(members);
    return good ? CTL_OK : CTL_FAILED;
}

static int flush_switchover(struct ctl *ctl, const struct ctl_cluster *cluster)
{
    auto_text struct text response = text_new(LIMIT_LOG_LINE);
    for (size_t i = 0; i < ctl->args.n_names; i++) {
        const char *name = ctl->args.names[i];
        if (!text_equal(name, ctl->scope) && ctl_cluster_member(cluster, name) == NULL) {
            ctl_fail("%s is neither cluster %s nor one of its members", name, ctl->scope);
            return CTL_USAGE;
        }
    }
    if (json_object_get(cluster->cluster, "scheduled_switchover") == NULL) {
        puts("No pending scheduled switchover");
        return CTL_OK;
    }
    if (!ctl_rest_any(ctl, cluster, "DELETE", REST_SWITCHOVER, NULL, &response))
        return ctl_fail("Failed: %s", text_str(&response));
    printf("Success: %s\n", text_str(&response));
    return CTL_OK;
}

int ctl_cmd_flush(struct ctl *ctl)
{
    struct err err;
    struct ctl_cluster cluster;
    struct ctl_args *args = &ctl->args;
    const char *what = args->n_names > 0 ? args->names[--args->n_names] : "";
    bool restart = strcmp(what, "restart") == 0;
    if (!restart && strcmp(what, "switchover") != 0) {
        ctl_fail("the last argument of flush must be restart or switchover");
        return CTL_USAGE;
    }
    if (ctl_cluster_load(ctl, &cluster, &err) != ERR_OK)
        return ctl_fail("%s", err.text);
    int status = restart ? flush_restarts(ctl, &cluster) : flush_switchover(ctl, &cluster);
    ctl_cluster_done(&cluster);
    return status;
}
