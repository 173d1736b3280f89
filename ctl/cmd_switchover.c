/* switchover and failover: prompt as patronictl does, send one POST and wait for the outcome. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
#include "cluster/rest.h"
#include "ctl/ctl.h"
#include "ctl/operation.h"

enum { SWITCHOVER_TIMEOUT_MS = 90000, LEADERLESS_TIMEOUT_MS = 20000, WAIT_MS = 900000 };

struct switchover_request {
    bool failover;
    char *leader;    /* "" if not specified */
    char *candidate; /* "" for any candidate */
    char *scheduled; /* "" for immediately */
};

static void free_request_fields(struct switchover_request *request)
{
    free(request->leader);
    free(request->candidate);
    free(request->scheduled);
}

/* Formats the candidates as a Python list, such as "['b', 'c']". */
static void list_candidates(const struct ctl_cluster *cluster, struct text *to)
{
    size_t i;
    bool first = true;
    json_t *member;
    text_add(to, "[");
    json_array_foreach (json_object_get(cluster->cluster, "members"), i, member) {
        const char *name = json_string_or_empty(member, "name");
        if (cluster->leader != NULL && strcmp(name, cluster->leader) == 0)
            continue;
        text_addf(to, "%s'%s'", first ? "" : ", ", name);
        first = false;
    }
    text_add(to, "]");
}

static bool pick_leader(struct ctl *ctl, const struct ctl_cluster *cluster,
                        struct switchover_request *request)
{
    if (request->failover) {
        request->leader = mem_strdup("");
        return true;
    }
    if (cluster->leader == NULL) {
        ctl_fail("This cluster has no leader");
        return false;
    }
    const struct ctl_args *args = &ctl->args;
    if (args->leader == NULL && !args->force)
        request->leader = ctl_ask("Primary", cluster->leader);
    else
        request->leader = mem_strdup(args->leader != NULL ? args->leader : cluster->leader);
    if (strcmp(request->leader, cluster->leader) == 0)
        return true;
    ctl_fail("Member %s is not the leader of cluster %s", request->leader, ctl->scope);
    return false;
}

static bool pick_candidate(struct ctl *ctl, const struct ctl_cluster *cluster,
                           struct switchover_request *request)
{
    const struct ctl_args *args = &ctl->args;
    auto_text struct text question = text_new(LIMIT_LOG_LINE);
    text_add(&question, "Candidate ");
    list_candidates(cluster, &question);
    if (args->candidate == NULL && !args->force)
        request->candidate = ctl_ask(text_str(&question), "");
    else
        request->candidate = mem_strdup(args->candidate != NULL ? args->candidate : "");
    const char *name = request->candidate;
    if (name[0] == '\0' && request->failover)
        ctl_fail("Failover could be performed only to a specific candidate");
    else if (name[0] != '\0' && ctl_cluster_member(cluster, name) == NULL)
        ctl_fail("Member %s does not exist in cluster %s or is tagged as nofailover", name,
                 ctl->scope);
    else if (name[0] != '\0' && cluster->leader != NULL && strcmp(name, cluster->leader) == 0)
        ctl_fail("Member %s is already the leader of cluster %s", name, ctl->scope);
    else
        return true;
    return false;
}

static void pick_time(struct ctl *ctl, struct switchover_request *request)
{
    const struct ctl_args *args = &ctl->args;
    auto_free char *answer = NULL;
    if (!request->failover && args->scheduled == NULL && !args->force)
        answer = ctl_ask("When should the switchover take place (e.g. 2030-10-01T14:30) ", "now");
    request->scheduled = ctl_parse_scheduled_time(answer != NULL ? answer : args->scheduled);
}

/* A switchover does not wait for it. Without a candidate, any standby may be chosen. */
static void mention_warming(const struct ctl_cluster *cluster,
                            const struct switchover_request *request)
{
    size_t i;
    json_t *member;
    json_array_foreach (json_object_get(cluster->cluster, "members"), i, member) {
        const char *name = json_string_or_empty(member, "name");
        if (json_true_at(member, "pgvigil_warming") && request->scheduled[0] == '\0' &&
            (request->candidate[0] == '\0' || text_equal(request->candidate, name)))
            (void)fprintf(stderr,
                          "Note: %s is still warming its cache, so queries may be slow at first "
                          "if it takes over now\n",
                          name);
    }
}

static bool confirm_switchover(struct ctl *ctl, const struct ctl_cluster *cluster,
                               const struct switchover_request *request)
{
    auto_text struct text question = text_new(LIMIT_LOG_LINE);
    const char *leader = cluster->leader;
    const json_t *member = ctl_cluster_member(cluster, request->candidate);
    if (request->failover && leader == NULL)
        text_addf(&question, "There is no leader, so commits that %s lacks would be lost.\n",
                  request->candidate);
    if (request->failover && member != NULL && leader != NULL &&
        strcmp(json_string_or_empty(member, "role"), "replica") == 0)
        text_addf(&question,
                  "Are you sure you want to failover to the asynchronous node %s? Commits that it "
                  "lacks would be lost.",
                  request->candidate);
    else if (request->scheduled[0] != '\0')
        text_addf(&question,
                  "Are you sure you want to schedule switchover of cluster %s at %s, demoting "
                  "current leader %s?",
                  ctl->scope, request->scheduled, request->leader);
    else
        text_addf(&question, "Are you sure you want to %s cluster %s%s%s?",
                  request->failover ? "failover" : "switchover", ctl->scope,
                  leader != NULL ? ", demoting current leader " : "", leader != NULL ? leader : "");
    if (ctl_confirm(ctl, "%s", text_str(&question)))
        return true;
    ctl_fail("Aborting %s", request->failover ? "failover" : "switchover");
    return false;
}

/* Without a leader, a failover accepts a loss that the prompt may not have mentioned (S1). */
static bool leader_is_unchanged(struct ctl *ctl, const struct ctl_cluster *shown)
{
    auto_cluster struct ctl_cluster now = { 0 };
    if (!ctl_cluster_load_or_report(ctl, &now))
        return false;
    bool came_and_went = now.leader == NULL && now.holder_revision != shown->holder_revision;
    if (text_equal(now.leader, shown->leader) && !came_and_went)
        return true;
    ctl_fail("Aborting failover, because the leader changed while the prompt was open; "
             "repeat the command if it is still needed");
    return false;
}

/* The request goes to the leader or, if there is none, to the candidate. */
static const char *request_target_url(struct ctl *ctl, const struct ctl_cluster *cluster,
                                      const struct switchover_request *request)
{
    const char *name = cluster->leader != NULL ? cluster->leader : request->candidate;
    const char *url = ctl_member_url(ctl_cluster_member(cluster, name));
    return url[0] == '\0' && ctl->args.rest != NULL ? ctl->args.rest : url;
}

static int await_outcome(struct ctl *ctl, const struct ctl_cluster *cluster,
                         const struct switchover_request *request, struct operation *operation)
{
    const struct ctl_wait wait = {
        .api_url = request_target_url(ctl, cluster, request),
        .cluster = cluster,
        .timeout_ms = WAIT_MS,
        .phase_timeout_ms = cluster->leader != NULL ? SWITCHOVER_TIMEOUT_MS : LEADERLESS_TIMEOUT_MS,
    };
    if (operation->scheduled_at.ms != 0) {
        puts("Switchover scheduled");
        return CTL_OK;
    }
    /* As in Patroni, it is no error if a member other than the candidate has taken over. */
    if (!ctl_operation_wait(ctl, &wait, operation) && operation->new_leader[0] == '\0')
        return ctl_fail(
            "%s failed, details: %d, %s%s", request->failover ? "Failover" : "Switchover",
            operation->revision == 0 ? 412 : 503,
            operation->outcome == OPERATION_PENDING ? "status unknown: " : "", operation->reason);
    puts(operation->reason);
    return CTL_OK;
}

static struct ctl_answer post_request(struct ctl *ctl, const struct ctl_cluster *cluster,
                                      const struct switchover_request *request)
{
    auto_json json_t *body = json_object();
    json_set_nonempty(body, "leader", request->leader);
    json_set_nonempty(body, "candidate", request->candidate);
    json_set_nonempty(body, "scheduled_at", request->scheduled);
    if (ctl->args.accept_loss)
        json_object_set_new(body, "accept_loss", json_true());
    if (ctl->args.accept_delay)
        json_object_set_new(body, "accept_delay", json_true());
    if (ctl->args.n_dead > 0)
        json_object_set_new(body, "dead", ctl_dead_members(&ctl->args));
    const char *path = request->failover ? REST_FAILOVER QUERY_ASYNC : REST_SWITCHOVER QUERY_ASYNC;
    const json_t *leader = ctl_cluster_leader(cluster);
    /* A failover is sent once: after the leader's loss, a late one would accept a loss (S1). */
    if (request->failover || ctl_member_url(leader)[0] == '\0')
        return ctl_rest_request(ctl, "POST", request_target_url(ctl, cluster, request), path, body,
                                SWITCHOVER_TIMEOUT_MS);
    return ctl_leader_request(ctl, "POST", leader, path, body, SWITCHOVER_TIMEOUT_MS);
}

static int send_request(struct ctl *ctl, const struct ctl_cluster *cluster,
                        const struct switchover_request *request)
{
    const char *what = request->failover ? "Failover" : "Switchover";
    auto_answer struct ctl_answer answer = post_request(ctl, cluster, request);
    if (answer.code != ERR_OK)
        return ctl_fail("%s failed: %s: %s", what, answer.url, answer.error);
    if (answer.status != 200 && answer.status != 202)
        return ctl_fail("%s failed, details: %d, %s", what, answer.status, answer.body);
    struct operation operation;
    if (ctl_operation_from_answer(&answer, &operation))
        return await_outcome(ctl, cluster, request, &operation);
    puts(answer.body);
    return CTL_OK;
}

static int ask_and_send(struct ctl *ctl, const struct ctl_cluster *cluster,
                        struct switchover_request *request)
{
    if (ctl->args.format == CTL_PRETTY) {
        puts("Current cluster topology");
        ctl_cluster_print(ctl, cluster);
    }
    if (!pick_leader(ctl, cluster, request) || !pick_candidate(ctl, cluster, request))
        return CTL_FAILED;
    pick_time(ctl, request);
    mention_warming(cluster, request);
    if (!confirm_switchover(ctl, cluster, request))
        return CTL_FAILED;
    if (request->failover && !ctl->args.force && !leader_is_unchanged(ctl, cluster))
        return CTL_FAILED;
    return send_request(ctl, cluster, request);
}

static int run_switchover(struct ctl *ctl, bool failover)
{
    auto_cluster struct ctl_cluster cluster = { 0 };
    struct switchover_request request = { .failover = failover };
    if (!ctl_cluster_load_or_report(ctl, &cluster))
        return CTL_FAILED;
    int status = ask_and_send(ctl, &cluster, &request);
    free_request_fields(&request);
    auto_cluster struct ctl_cluster after = { 0 };
    if (status == CTL_OK && ctl->args.format == CTL_PRETTY &&
        ctl_cluster_load(ctl, &after, NULL) == ERR_OK)
        ctl_cluster_print(ctl, &after);
    return status;
}

int ctl_cmd_switchover(struct ctl *ctl)
{
    return run_switchover(ctl, false);
}

int ctl_cmd_failover(struct ctl *ctl)
{
    return run_switchover(ctl, true);
}
