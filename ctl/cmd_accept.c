/* "pgvigilctl accept": the administrator confirms that a restored or new etcd is trusted (S6). */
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
    auto_cluster struct ctl_cluster cluster = { 0 };
    char *url = NULL;
    if (ctl_cluster_load(ctl, &cluster, NULL) == ERR_OK) {
        const char *api_url = ctl_member_url(ctl_cluster_member(&cluster, name));
        if (api_url[0] != '\0')
            url = ctl_url_with_path(api_url, "");
    }
    const struct config *config = ctl->config;
    for (size_t i = 0; url == NULL && config != NULL && i < config->managed.n; i++)
        if (strcmp(config->managed.members[i].name, name) == 0)
            url = ctl_url_with_path(config->managed.members[i].api_url, "");
    if (url == NULL && ctl->args.rest != NULL)
        url = ctl_url_with_path(ctl->args.rest, "");
    return url;
}

static void print_explanation(struct ctl *ctl, const char *base)
{
    auto_json json_t *body = ctl_get_json(ctl, base, REST_PATRONI, ACCEPT_TIMEOUT_MS);
    if (body != NULL)
        printf("Member status: %s\n", json_text_at_path(body, "pgvigil.reason"));
    puts(
        "\nUse this command only if the member reports that etcd was replaced, restored or is empty,\n"
        "or that initdb was refused. If etcd is empty, this member's data becomes the cluster's data;\n"
        "a member without data creates a NEW database, which is empty unless an import is configured.\n"
        "The /sync key may be outdated: a member listed there may lack commits acknowledged after\n"
        "the backup. Run accept first on the member with the newest data (compare timelines and\n"
        "LSNs in `pgvigilctl list`), and on the others only after it has become primary.\n"
        "All other members are checked for a primary still running in failsafe mode or paused.\n"
        "Use --dead NAME for an unreachable member whose PostgreSQL is permanently down.\n");
}

json_t *ctl_dead_members(const struct ctl_args *args)
{
    json_t *dead = json_array();
    for (size_t i = 0; i < args->n_dead; i++)
        json_array_append_new(dead, json_string(args->dead[i]));
    return dead;
}

json_t *ctl_accept_request_body(const struct ctl_args *args)
{
    return json_pack("{s:o,s:o*}", "dead", ctl_dead_members(args), "revert_upgrade",
                     args->revert_upgrade ? json_true() : NULL);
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
    if (ctl->args.revert_upgrade)
        puts(
            "Every commit since the upgrade is lost. The standbys return to their old data.\n"
            "Without synchronous_mode, earlier commits that they lack are lost too, whatever their lag.");
    else if (!ctl->args.force)
        print_explanation(ctl, base);
    if (!ctl_confirm(ctl, "Are you sure you want %s to %s?", name,
                     ctl->args.revert_upgrade ? "revert the upgrade" : "accept this etcd"))
        return ctl_fail("Aborted");
    auto_json json_t *body = ctl_accept_request_body(&ctl->args);
    auto_json json_t *member = json_pack("{s:s,s:s}", "name", name, "api_url", base);
    auto_answer struct ctl_answer answer =
        ctl_member_request(ctl, "POST", member, REST_ACCEPT, body, ACCEPT_TIMEOUT_MS);
    if (answer.code != ERR_OK)
        return ctl_fail("%s: %s", answer.url, answer.error);
    if (answer.status >= 300)
        return ctl_fail("%s refused: %d, %s", name, answer.status, answer.body);
    printf("Success: %s\n", answer.body);
    return CTL_OK;
}
