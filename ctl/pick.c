/* Selects the members that a subcommand acts on: by name, by role, or with a prompt. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
#include "ctl/ctl.h"

/* Returns true if `subcommand` is the one being run and, as in patronictl, its argument may name
 * any cluster in the same etcd, regardless of the scope in the configuration file. */
static bool accepts_any_cluster(const struct ctl *ctl, const char *subcommand)
{
    return text_equal(ctl->args.subcommand, subcommand) && ctl->etcd != NULL &&
           ctl->args.scope == NULL;
}

bool ctl_consume_cluster_name(struct ctl *ctl, bool names)
{
    struct ctl_args *args = &ctl->args;
    if (accepts_any_cluster(ctl, "list") || accepts_any_cluster(ctl, "topology"))
        return true;
    if (args->n_names > 0 &&
        (accepts_any_cluster(ctl, "dsn") || accepts_any_cluster(ctl, "query") ||
         accepts_any_cluster(ctl, "remove")))
        ctl_set_scope(ctl, args->names[0]);
    bool named = args->n_names > 0 &&
                 (ctl->scope == NULL ? !names : strcmp(args->names[0], ctl->scope) == 0);
    if (named) {
        args->n_names--;
        memmove(args->names, args->names + 1, args->n_names * sizeof(args->names[0]));
    }
    if (names || args->n_names == 0)
        return true;
    ctl_fail("unexpected argument %s: the cluster is %s, and %s does not take member names",
             args->names[0], ctl->scope != NULL ? ctl->scope : "selected by -d", args->subcommand);
    return false;
}

static bool role_fits(const char *role, const json_t *member)
{
    const char *member_role = json_string_or_empty(member, "role");
    if (role == NULL || strcmp(role, "any") == 0)
        return true;
    if (strcmp(role, "leader") == 0)
        return ctl_member_leads(member);
    if (strcmp(role, "primary") == 0)
        return strcmp(member_role, "leader") == 0;
    if (strcmp(role, "standby-leader") == 0)
        return strcmp(member_role, "standby_leader") == 0;
    if (strcmp(role, "replica") == 0 || strcmp(role, "standby") == 0)
        return !ctl_member_leads(member);
    return false;
}

static bool add_named_member(struct ctl *ctl, const struct ctl_cluster *cluster, const char *name,
                             json_t *list)
{
    json_t *member = ctl_cluster_member(cluster, name);
    if (member != NULL && role_fits(ctl->args.role, member)) {
        json_array_append(list, member);
        return true;
    }
    ctl_fail(member == NULL ? "%s is not a member of cluster %s"
                            : "%s does not have the requested role in cluster %s",
             name, ctl->scope);
    return false;
}

static bool prompt_for_member(struct ctl *ctl, const struct ctl_cluster *cluster, json_t *list)
{
    ctl_cluster_print(ctl, cluster);
    auto_free char *answer = ctl_ask("Which member", "");
    if (answer[0] == '\0') {
        ctl_fail("no member specified");
        return false;
    }
    return add_named_member(ctl, cluster, answer, list);
}

static bool check_role(const char *role)
{
    static const char *const roles[] = { "any",     "leader", "primary", "standby-leader",
                                         "replica", "standby" };
    for (size_t i = 0; i < sizeof(roles) / sizeof(roles[0]); i++)
        if (role == NULL || strcmp(roles[i], role) == 0)
            return true;
    ctl_fail("unknown role: %s (leader, primary, standby-leader, replica, standby, any)", role);
    return false;
}

json_t *ctl_pick_members(struct ctl *ctl, const struct ctl_cluster *cluster)
{
    const struct ctl_args *args = &ctl->args;
    auto_json json_t *list = json_array();
    if (!check_role(args->role))
        return NULL;
    for (size_t i = 0; i < args->n_names; i++)
        if (!add_named_member(ctl, cluster, args->names[i], list))
            return NULL;
    if (args->n_names > 0)
        return take(list);
    if (strcmp(args->subcommand, "reinit") == 0 && !args->force)
        return prompt_for_member(ctl, cluster, list) ? take(list) : NULL;
    size_t i;
    json_t *member;
    json_array_foreach (json_object_get(cluster->cluster, "members"), i, member)
        if (role_fits(args->role, member))
            json_array_append(list, member);
    if (json_array_size(list) > 0)
        return take(list);
    ctl_fail("No members found in cluster %s", ctl->scope);
    return NULL;
}

void ctl_filter_restart_members(json_t *members, bool pending, bool any)
{
    for (size_t i = json_array_size(members); pending && i-- > 0;)
        if (!json_true_at(json_array_get(members, i), "pending_restart"))
            json_array_remove(members, i);
    while (any && json_array_size(members) > 1)
        json_array_remove(members, json_array_size(members) - 1);
}

void ctl_move_leader_last(json_t *members)
{
    for (size_t i = 0; i < json_array_size(members); i++)
        if (role_fits("leader", json_array_get(members, i))) {
            json_array_append(members, json_array_get(members, i));
            json_array_remove(members, i);
            return;
        }
}

bool ctl_check_member_options(const struct ctl_args *args)
{
    if (args->member == NULL || args->role == NULL)
        return check_role(args->role);
    ctl_fail("--role and --member are mutually exclusive options");
    return false;
}

const json_t *ctl_pick_one_member(const struct ctl_args *args, const struct ctl_cluster *cluster)
{
    const json_t *first = NULL;
    size_t i;
    json_t *member;
    json_array_foreach (json_object_get(cluster->cluster, "members"), i, member) {
        bool fits = args->member != NULL
                        ? strcmp(json_string_or_empty(member, "name"), args->member) == 0
                        : role_fits(args->role != NULL ? args->role : "leader", member);
        if (!fits || json_string_or_empty(member, "host")[0] == '\0')
            continue;
        if (ctl_member_is_up(member))
            return member;
        first = first != NULL ? first : member;
    }
    return first;
}
