#include "ctl/upgrade_request.h"

#include <stdio.h>

#include "base/clean.h"
#include "base/clock.h"
#include "cluster/rest.h"
#include "postgres/warnings.h"
#include "json/json.h"

enum { CALL_MS = 30000, NOT_READY_MS = 30000, RETRY_MS = 500, DEFAULT_WAIT_S = 7 * 86400 };

/* The ID in the body makes a repetition harmless. */
struct ctl_answer ctl_upgrade_ask(struct ctl *ctl, const char *api_url, const char *path,
                                  const json_t *body)
{
    struct mono deadline = mono_add(clock_mono(), NOT_READY_MS);
    for (bool first = true;; first = false) {
        struct ctl_answer answer =
            ctl_rest_request(ctl, "POST", api_url, path, body, REST_SURVEY_MS);
        if ((answer.code == ERR_OK && answer.status != 503) || !mono_before(clock_mono(), deadline))
            return answer;
        if (first)
            fprintf(stderr, "Waiting: %s\n", answer.code == ERR_OK ? answer.body : answer.error);
        ctl_answer_done(&answer);
        loop_run_for(ctl->loop, RETRY_MS);
    }
}

static bool has_line(const json_t *lines, const json_t *line)
{
    for (size_t i = 0; i < json_array_size(lines); i++)
        if (json_equal(json_array_get(lines, i), line))
            return true;
    return false;
}

/* Reports success only if the leader states that nothing was left behind. */
static void print_outcome(struct ctl *ctl, const struct operation *operation,
                          const json_t *afterwards)
{
    auto_cluster struct ctl_cluster cluster = { 0 };
    auto_json json_t *status = NULL;
    if (ctl_cluster_load(ctl, &cluster, &(struct err){ ERR_OK }) == ERR_OK &&
        cluster.leader != NULL)
        status = ctl_get_json(ctl, ctl_member_url(ctl_cluster_leader(&cluster)),
                              REST_PATRONI "?details=1", CALL_MS);
    const json_t *warnings = json_at_path(status, "details.warnings");
    printf("%s: %s\n", status != NULL && warnings == NULL ? "Success" : "Finished",
           operation->reason);
    for (size_t i = 0; i < json_array_size(afterwards); i++)
        if (!has_line(warnings, json_array_get(afterwards, i)))
            printf("To do: %s\n", json_string_value(json_array_get(afterwards, i)));
    for (size_t i = 0; i < json_array_size(warnings); i++)
        printf("Warning: %s\n", json_string_value(json_array_get(warnings, i)));
    if (warnings != NULL)
        puts(WARNINGS_REMEDY ".");
    (void)fflush(stdout); /* a backup may follow */
}

int ctl_upgrade_wait(struct ctl *ctl, const struct ctl_cluster *cluster, const char *api_url,
                     struct operation *operation, const json_t *afterwards)
{
    const struct ctl_wait wait = { .api_url = api_url,
                                   .cluster = cluster,
                                   .timeout_ms = ctl_timeout_ms(&ctl->args, DEFAULT_WAIT_S) };
    if (!ctl_operation_wait(ctl, &wait, operation))
        return ctl_fail("%s", operation->reason);
    print_outcome(ctl, operation, afterwards);
    return CTL_OK;
}
