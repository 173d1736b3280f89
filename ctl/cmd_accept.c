/* accept (S6): the administrator confirms that a restored or recreated etcd may be trusted. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "cluster/rest.h"
#include "ctl/ctl.h"
#include "settings/config.h"

enum { ACCEPT_TIMEOUT_MS = 20000 };

/* Returns the member's REST URL from its key in etcd, or else from the configuration or -d. A
 * restored etcd may have no key for the member. */
static char *member_url(struct ctl *ctl, const char *name)
{
    struct ctl_cluster cluster;
    char *url = NULL;
    if (ctl_cluster_load(ctl, &cluster, NULL) == ERR_OK) {
        const char *api_url = json_string_or_empty(ctl_cluster_member(&cluster, name), "api_url");
        if (api_url[0] != '\0')
            url = ctl_url(api_url, "");
        ctl_cluster_done(&cluster);
    }
    const struct config *config = ctl->config;
    for (size_t i = 0; url == NULL && config != NULL && i < config->managed.n; i++)
        if (strcmp(config->managed.members[i].name, name) == 0)
            url = ctl_url(config->managed.members[i].api_url, "");
    if (url == NULL && ctl->args.rest != NULL)
        url = ctl_url(ctl->args.rest, "");
    return url;
}

static void print_explanation(struct ctl *ctl, const char *base)
{
    auto_free char *url = ctl_url(base, REST_PATRONI);
    struct ctl_answer answer = ctl_rest(ctl, "GET", url, NULL, ACCEPT_TIMEOUT_MS);
    auto_json json_t *body = NULL;
    if (answer.code == ERR_OK &&
        json_parse(answer.body, strlen(answer.body), "status", &body, NULL) == ERR_OK)
        printf("Member status: %s\n",
               json_string_or_empty(json_object_get(body, "pgvigil"), "reason"));
    ctl_answer_done(&answer);
    puts(
        "\nUse this command only if the member reports that etcd was replaced, restored or is empty.\n"
        "If etcd is empty, this member's data becomes the cluster's data.\n"
        "The /sync key may be outdated: a member listed there may lack commits acknowledged after\n"
        "the backup. Run accept first on the member with the newest data (compare timelines and\n"
        "LSNs in `pgvigilctl list`), and on the others only after it has become primary.\n"
        "All other members are checked for a primary still running in failsafe mode or paused.\n"
        "Use --dead NAME for an unreachable member whose PostgreSQL is permanently down.\n");
}

static char *build_request_body(const struct ctl_args *args)
{
    auto_json json_t *body = json_object();
    json_t *dead = json_array();
    for (size_t i = 0; i < args->n_dead; i++)
        json_array_append_new(dead, json_string(args->dead[i]));
    json_object_set_new(body, "dead", dead);
    struct text text = text_new(LIMIT_LOG_LINE);
    json_write(&text, body);
    return text_take(&text);
}

int ctl_cmd_accept(struct ctl *ctl)
{
    if (ctl->args.n_names != 1) {
        ctl_fail("accept requires exactly one member name");
        return CTL_USAGE;
    }
    const char *name = ctl->args.names[0];
    auto_free char *base = member_url(ctl, name);
    if (base == NULL)
        return ctl_fail("the address of %s is unknown; specify -d http://HOST:8008", name);
    auto_free char *url = ctl_url(base, REST_ACCEPT);
    if (!ctl->args.force) {
        print_explanation(ctl, base);
        auto_text struct text question = text_new(LIMIT_LOG_LINE);
        text_addf(&question, "Are you sure you want %s to accept this etcd?", name);
        if (!ctl_confirm(text_str(&question)))
            return ctl_fail("Aborted");
    }
    auto_free char *body = build_request_body(&ctl->args);
    struct ctl_answer answer = ctl_rest(ctl, "POST", url, body, ACCEPT_TIMEOUT_MS);
    int status = CTL_OK;
    if (answer.code != ERR_OK)
        status = ctl_fail("%s: %s", url, answer.error);
    else if (answer.status >= 300)
        status = ctl_fail("%s refused: %d, %s", name, answer.status, answer.body);
    else
        printf("Success: %s\n", answer.body);
    ctl_answer_done(&answer);
    return status;
}
