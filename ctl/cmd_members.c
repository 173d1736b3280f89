/* restart, reload, reinit, flush, version: one request per member. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/mem.h"
#include "cluster/rest.h"
#include "ctl/ctl.h"
#include "ctl/operation.h"

enum { RESTART_WAIT_MS = 330000, REQUEST_MS = 20000, OUTCOME_WAIT_MS = 6 * 3600 * 1000 };
enum { STATUS_MS = 5000, REINIT_FAILED_POLLS = 20 };

struct job {
    const char *method;      /* NULL: POST */
    const char *verb;        /* "restart" */
    const char *path;        /* "/restart" */
    const char *preposition; /* "on" or "for", as in patronictl, whose output scripts parse */
    json_t *body;            /* NULL: none */
    int64_t timeout_ms;
};

static bool confirm_members(struct ctl *ctl, const json_t *members, const char *verb)
{
    auto_text struct text names = text_new(LIMIT_LOG_LINE);
    for (size_t i = 0; i < json_array_size(members); i++)
        text_addf(&names, "%s %s", i > 0 ? "," : "",
                  json_string_or_empty(json_array_get(members, i), "name"));
    if (ctl_confirm(ctl, "Are you sure you want to %s members%s?", verb, text_str(&names)))
        return true;
    ctl_fail("Aborted %s of members", verb);
    return false;
}

static void print_success(const struct job *job, const char *name)
{
    if (strcmp(job->verb, "reload") == 0)
        printf("Reload request received for member %s and will be processed within 1 second\n",
               name);
    else if (json_object_get(job->body, "schedule") != NULL)
        printf("Success: %s scheduled on member %s\n", job->verb, name);
    else
        printf("Success: %s %s member %s\n", job->verb, job->preposition, name);
}

static struct ctl_answer send_member_request(struct ctl *ctl, const json_t *member,
                                             const struct job *job)
{
    return ctl_member_request(ctl, job->method != NULL ? job->method : "POST", member, job->path,
                              job->body, job->timeout_ms);
}

/* Prints the outcome. False: the request failed. */
static bool print_outcome(const json_t *member, const struct job *job,
                          const struct ctl_answer *answer)
{
    const char *name = json_string_or_empty(member, "name");
    if (answer->code == ERR_OK && (answer->status == 200 || answer->status == 202)) {
        print_success(job, name);
        if (text_starts_with(answer->body, RELOAD_REPLY "; "))
            printf("Note: %s\n", answer->body + strlen(RELOAD_REPLY "; "));
        return true;
    }
    if (answer->code != ERR_OK)
        fprintf(stderr, "Failed: %s for member %s: %s\n", job->verb, name, answer->error);
    else
        fprintf(stderr, "Failed: %s for member %s, status code=%d, (%s)\n", job->verb, name,
                answer->status, answer->body);
    return false;
}

static bool request_and_print(struct ctl *ctl, const json_t *member, const struct job *job)
{
    auto_answer struct ctl_answer answer = send_member_request(ctl, member, job);
    return print_outcome(member, job, &answer);
}

/* Prints the reason and returns false unless the operation succeeds. */
static bool await_operation(struct ctl *ctl, const json_t *member, const struct job *job,
                            struct operation *operation)
{
    const struct ctl_wait wait = { ctl_member_url(member), .timeout_ms = OUTCOME_WAIT_MS,
                                   .to_stdout = operation->kind == OPERATION_REINIT };
    if (ctl_operation_wait(ctl, &wait, operation))
        return true;
    const char *name = json_string_or_empty(member, "name");
    if (operation->kind == OPERATION_RESTART) /* as patronictl prints it */
        fprintf(stderr, "Failed: restart for member %s, status code=503, (%s)\n", name,
                operation->reason);
    else
        fprintf(stderr, "Failed: %s for member %s%s %s\n", job->verb, name,
                operation->outcome == OPERATION_CANCELED ? " was canceled because" : ":",
                operation->reason);
    return false;
}

/* The member's GET /patroni, or NULL. New reference. */
static json_t *fetch_status(struct ctl *ctl, const json_t *member)
{
    auto_answer struct ctl_answer answer =
        ctl_member_request(ctl, "GET", member, REST_PATRONI, NULL, STATUS_MS);
    return ctl_answer_json(&answer);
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

/* ---- restart --------------------------------------------------------------------------------- */

static json_t *restart_body(const struct ctl_args *args, const char *schedule)
{
    json_t *body = json_object();
    if (args->pending)
        json_object_set_new(body, "restart_pending", json_true());
    if (args->pg_version != NULL)
        json_object_set_new(body, "postgres_version", json_string(args->pg_version));
    if (args->timeout != NULL)
        json_object_set_new(body, "timeout", json_string(args->timeout));
    json_set_nonempty(body, "schedule", schedule);
    return body;
}

static int restart_members(struct ctl *ctl, const json_t *members, const struct job *job)
{
    int status = CTL_OK;
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        auto_answer struct ctl_answer answer = send_member_request(ctl, member, job);
        /* A member that --pg-version or --pending excludes was not touched. */
        bool excluded = text_starts_with(answer.body, "restart conditions are not satisfied");
        struct operation operation;
        bool begun =
            ctl_operation_from_answer(&answer, &operation) && operation.scheduled_at.ms == 0;
        bool good = (!begun || await_operation(ctl, member, job, &operation)) &&
                    print_outcome(member, job, &answer);
        if (!good && !excluded)
            return skip_remaining_members(members, i, job);
        status = good ? status : CTL_FAILED;
    }
    return status;
}

int ctl_cmd_restart(struct ctl *ctl)
{
    auto_cluster struct ctl_cluster cluster = { 0 };
    if (!ctl_cluster_load_or_report(ctl, &cluster))
        return CTL_FAILED;
    if (!ctl->args.force)
        ctl_cluster_print(ctl, &cluster);
    auto_free char *schedule = ctl_parse_scheduled_time(ctl->args.scheduled);
    bool later = schedule[0] != '\0';
    if (later && cluster.pause)
        return ctl_fail("Can't schedule restart in the paused state");
    auto_json json_t *members = ctl_pick_members(ctl, &cluster);
    if (members == NULL)
        return CTL_FAILED;
    if (ctl->args.n_names == 0)
        ctl_move_leader_last(members);
    /* For a scheduled restart, the member checks --pending when the restart is due. */
    ctl_filter_restart_members(members, ctl->args.pending && !later, ctl->args.any);
    if (json_array_size(members) == 0) {
        puts("No restart is pending");
        return CTL_OK;
    }
    auto_json json_t *body = restart_body(&ctl->args, schedule);
    const struct job job = { .verb = "restart",
                             .path = REST_RESTART QUERY_ASYNC,
                             .preposition = "on",
                             .body = body,
                             .timeout_ms = RESTART_WAIT_MS };
    return confirm_members(ctl, members, job.verb) ? restart_members(ctl, members, &job)
                                                   : CTL_FAILED;
}

int ctl_cmd_reload(struct ctl *ctl)
{
    const struct job job = { .verb = "reload", .path = REST_RELOAD, .timeout_ms = REQUEST_MS };
    auto_cluster struct ctl_cluster cluster = { 0 };
    if (!ctl_cluster_load_or_report(ctl, &cluster))
        return CTL_FAILED;
    if (!ctl->args.force)
        ctl_cluster_print(ctl, &cluster);
    auto_json json_t *members = ctl_pick_members(ctl, &cluster);
    if (members == NULL || !confirm_members(ctl, members, job.verb))
        return CTL_FAILED;
    bool good = true;
    for (size_t i = 0; i < json_array_size(members); i++)
        good &= request_and_print(ctl, json_array_get(members, i), &job);
    return good ? CTL_OK : CTL_FAILED;
}

/* ---- reinit ---------------------------------------------------------------------------------- */

/* Patroni keeps no record, so only its state can be followed. */
static bool await_unrecorded_reinit(struct ctl *ctl, const json_t *member)
{
    const char *name = json_string_or_empty(member, "name");
    struct mono until = mono_add(clock_mono(), OUTCOME_WAIT_MS);
    loop_run_for(ctl->loop, 2000);
    for (int failures = 0; mono_before(clock_mono(), until); loop_run_for(ctl->loop, 1000)) {
        auto_json json_t *status = fetch_status(ctl, member);
        if (text_equal(json_string_at(status, "state"), "running"))
            return true;
        if (status == NULL && ++failures == REINIT_FAILED_POLLS) {
            fprintf(stderr, "Failed: reinitialize for member %s: its REST API does not answer\n",
                    name);
            return false;
        }
    }
    fprintf(stderr, "Failed: reinitialize for member %s: timed out waiting for it\n", name);
    return false;
}

static bool wait_for_reinit(struct ctl *ctl, const json_t *member, const struct job *job,
                            const struct ctl_answer *answer)
{
    const char *name = json_string_or_empty(member, "name");
    struct operation operation;
    printf("Waiting for reinitialize on %s\n", name);
    bool done = ctl_operation_from_answer(answer, &operation)
                    ? await_operation(ctl, member, job, &operation)
                    : await_unrecorded_reinit(ctl, member);
    if (done)
        printf("Reinitialize is completed on: %s\n", name);
    return done;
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
        struct job job = { .verb = "reinitialize",
                           .path = REST_REINITIALIZE QUERY_ASYNC,
                           .preposition = "for",
                           .body = body,
                           .timeout_ms = REQUEST_MS };
        auto_answer struct ctl_answer answer = send_member_request(ctl, member, &job);
        if (!print_outcome(member, &job, &answer) ||
            (ctl->args.wait && !wait_for_reinit(ctl, member, &job, &answer)))
            return skip_remaining_members(members, i, &job);
    }
    return CTL_OK;
}

int ctl_cmd_reinit(struct ctl *ctl)
{
    auto_cluster struct ctl_cluster cluster = { 0 };
    if (ctl->args.n_names == 0 && ctl->args.force)
        return ctl_fail("specify the members to reinitialize");
    if (!ctl_cluster_load_or_report(ctl, &cluster))
        return CTL_FAILED;
    auto_json json_t *members = ctl_pick_members(ctl, &cluster);
    if (members == NULL || !confirm_members(ctl, members, "reinitialize"))
        return CTL_FAILED;
    return reinit_members(ctl, members);
}

/* ---- flush ----------------------------------------------------------------------------------- */

static int flush_restarts(struct ctl *ctl, const struct ctl_cluster *cluster)
{
    static const struct job job = { .method = "DELETE",
                                    .verb = "flush scheduled restart",
                                    .path = REST_RESTART,
                                    .preposition = "for",
                                    .timeout_ms = REQUEST_MS };
    auto_json json_t *members = ctl_pick_members(ctl, cluster);
    if (members == NULL || !confirm_members(ctl, members, "flush"))
        return CTL_FAILED;
    bool good = true;
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        if (json_object_get(member, "scheduled_restart") == NULL)
            printf("No scheduled restart for member %s\n", json_string_or_empty(member, "name"));
        else
            good &= request_and_print(ctl, member, &job);
    }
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
    if (!ctl_request_any_member(ctl, cluster, "DELETE", REST_SWITCHOVER, NULL, &response))
        return ctl_fail("Failed: %s", text_str(&response));
    printf("Success: %s\n", text_str(&response));
    return CTL_OK;
}

int ctl_cmd_flush(struct ctl *ctl)
{
    auto_cluster struct ctl_cluster cluster = { 0 };
    struct ctl_args *args = &ctl->args;
    const char *what = args->n_names > 0 ? args->names[--args->n_names] : "";
    bool restart = strcmp(what, "restart") == 0;
    if (!restart && strcmp(what, "switchover") != 0) {
        ctl_fail("the last argument of flush must be restart or switchover");
        return CTL_USAGE;
    }
    if (!ctl_cluster_load_or_report(ctl, &cluster))
        return CTL_FAILED;
    return restart ? flush_restarts(ctl, &cluster) : flush_switchover(ctl, &cluster);
}

/* ---- version --------------------------------------------------------------------------------- */

static bool print_version(struct ctl *ctl, const json_t *member)
{
    const char *name = json_string_or_empty(member, "name");
    auto_json json_t *body = fetch_status(ctl, member);
    if (body == NULL) {
        printf("%s: failed to get version\n", name);
        return false;
    }
    int64_t server = json_int_at(body, "server_version");
    printf("%s: Patroni %s", name, json_text_at_path(body, "patroni.version"));
    if (server > 0)
        printf(" PostgreSQL %d.%d", (int)(server / 10000), (int)(server % 10000));
    puts("");
    return true;
}

int ctl_cmd_version(struct ctl *ctl)
{
    auto_cluster struct ctl_cluster cluster = { 0 };
    puts("pgvigilctl version " PGVIGIL_VERSION "\n");
    if (!ctl_cluster_load_or_report(ctl, &cluster))
        return CTL_FAILED;
    auto_json json_t *members = ctl_pick_members(ctl, &cluster);
    bool good = members != NULL;
    for (size_t i = 0; i < json_array_size(members); i++)
        good &= print_version(ctl, json_array_get(members, i));
    return good ? CTL_OK : CTL_FAILED;
}
