#include "controller/core/labels.h"

#include <stdlib.h>
#include <string.h>

const struct member *cluster_member(const struct cluster_view *cluster, const char *name)
{
    for (size_t i = 0; i < cluster->n_members; i++)
        if (strcmp(cluster->members[i].name, name) == 0)
            return &cluster->members[i];
    return NULL;
}

int pod_ordinal(const char *set, const char *pod)
{
    size_t len = strlen(set);
    if (strncmp(pod, set, len) != 0 || pod[len] != '-' || pod[len + 1] < '0' || pod[len + 1] > '9')
        return -1;
    char *end;
    long ordinal = strtol(pod + len + 1, &end, 10);
    return *end == '\0' && ordinal < 10000 ? (int)ordinal : -1;
}

const struct pod *pods_named(const struct pods *pods, const char *name)
{
    for (size_t i = 0; i < pods->n; i++)
        if (strcmp(pods->pod[i].name, name) == 0)
            return &pods->pod[i];
    return NULL;
}

bool label_preset(const char *name, struct label_names *ret_names)
{
    static const struct {
        const char *name;
        struct label_names names;
    } presets[] = {
        { "patroni", { "role", "primary", "replica" } },
        { "spilo", { "spilo-role", "master", "replica" } },
        { "cloudnativepg", { "cnpg.io/instanceRole", "primary", "replica" } },
    };
    for (size_t i = 0; i < sizeof(presets) / sizeof(presets[0]); i++) {
        if (strcmp(presets[i].name, name) == 0) {
            *ret_names = presets[i].names;
            return true;
        }
    }
    return false;
}

/* Returns true if the pod holds the leader key and runs as primary. A pod that is being deleted
 * still counts, because it serves clients until it has handed over the leader key (G2). */
static bool is_primary(const struct cluster_view *cluster, const struct pod *pod)
{
    const struct member *member = cluster_member(cluster, pod->name);
    return pod->component == COMPONENT_DATA && !pod->ended && member != NULL &&
           strcmp(cluster->leader, pod->name) == 0 && member->state == MEMBER_RUNNING &&
           member_role_leads(member->role);
}

/* Returns true if the pod should have the replica label. With `keeps_label`, it need not stream:
 * relabelling replicas in every failover would change the replicas' Service twice, and kube-proxy
 * would then delay the update of the primary's Service. */
static bool deserves_replica_label(const struct cluster_view *cluster, const struct pod *pod,
                                   bool keeps_label)
{
    const struct member *member = cluster_member(cluster, pod->name);
    return pod->component == COMPONENT_DATA && !pod->ended && !pod->deleting && member != NULL &&
           member->state == MEMBER_RUNNING && member->role == MEMBER_ROLE_REPLICA &&
           (member->streaming || keeps_label) && !member->tags.noloadbalance;
}

const struct pod *labels_primary(const struct cluster_view *cluster, const struct pods *pods)
{
    for (size_t i = 0; cluster->known && i < pods->n; i++)
        if (is_primary(cluster, &pods->pod[i]))
            return &pods->pod[i];
    return NULL;
}

/* Returns true if the pod has the primary label, or may get it from an unanswered patch. */
static bool may_have_primary_label(const struct pod *pod, const struct label_names *names)
{
    return strcmp(pod->label, names->primary) == 0 || pod->maybe_primary;
}

/* Can a client of the primary's Service be connected to this pod, which is not the primary's? In a
 * standby cluster, such a session is no worse than one on the leader. */
static bool may_have_strays(const struct cluster_view *cluster, const struct pod *pod,
                            const struct label_names *names)
{
    const struct member *leader = cluster_member(cluster, cluster->leader);
    return (may_have_primary_label(pod, names) || (pod->demoted && !pod->strays_ended)) &&
           (leader == NULL || leader->role != MEMBER_ROLE_STANDBY_LEADER);
}

const struct pod *labels_next_demoted(const struct cluster_view *cluster, const struct pods *pods)
{
    for (size_t i = 0; i < pods->n; i++) {
        const struct pod *pod = &pods->pod[i];
        const struct member *member = cluster_member(cluster, pod->name);
        const struct member *leader = cluster_member(cluster, cluster->leader);
        if (pod->demoted && !pod->strays_ended && member != NULL && member != leader &&
            member->state == MEMBER_RUNNING && leader != NULL &&
            leader->role == MEMBER_ROLE_PRIMARY)
            return pod;
    }
    return NULL;
}

static const char *role_label(const struct cluster_view *cluster, const struct pod *pod,
                              const struct pod *primary, const struct label_names *names)
{
    if (pod == primary)
        return names->primary;
    bool keeps_label = primary == NULL && strcmp(pod->label, names->replica) == 0;
    return deserves_replica_label(cluster, pod, keeps_label) ? names->replica : NULL;
}

/* Fills `ret_reads`, by the index in `pods`, with whether the pod should have the label for reads. */
static void choose_readers(const struct cluster_view *cluster, const struct pods *pods,
                           const struct label_names *names, bool ret_reads[LIMIT_PODS])
{
    const struct pod *primary = labels_primary(cluster, pods);
    bool any = false, labelled = false;
    for (size_t i = 0; i < pods->n; i++) {
        const struct pod *pod = &pods->pod[i];
        bool ready = pod->ready || (primary == NULL && pod->reads);
        bool waits =
            names_has(&cluster->lagging, pod->name) || may_have_strays(cluster, pod, names);
        ret_reads[i] =
            ready && !waits && role_label(cluster, pod, primary, names) == names->replica;
        any |= ret_reads[i];
        labelled |= ret_reads[i] && pod->reads;
    }
    if (!any && primary != NULL) {
        ret_reads[primary - pods->pod] = any = true;
        labelled = primary->reads;
    }
    for (size_t i = 0; any && !labelled && i < pods->n; i++)
        ret_reads[i] |= pods->pod[i].reads;
}

static bool has_labels(const struct pod *pod, const char *value, bool reads, bool demoted)
{
    return strcmp(pod->label, value != NULL ? value : "") == 0 && pod->reads == reads &&
           pod->demoted == demoted;
}

struct label_plan labels_plan(const struct cluster_view *cluster, const struct pods *pods,
                              const struct label_names *names)
{
    struct label_plan plan = { 0 };
    if (!cluster->known)
        return plan;
    const struct pod *primary = labels_primary(cluster, pods);
    bool reads[LIMIT_PODS] = { false };
    choose_readers(cluster, pods, names, reads);
    bool elsewhere = false;
    for (size_t i = 0; i < pods->n; i++) {
        const struct pod *pod = &pods->pod[i];
        if (pod == primary)
            continue;
        const char *value = role_label(cluster, pod, primary, names);
        bool was_primary = may_have_primary_label(pod, names);
        elsewhere |= was_primary;
        bool demoted = may_have_strays(cluster, pod, names);
        if (pod->patching || (!pod->maybe_primary && has_labels(pod, value, reads[i], demoted)))
            continue;
        plan.op[plan.n++] = (struct label_op){ i, value, reads[i], demoted,
                                               was_primary     ? "no longer primary"
                                               : value != NULL ? "streams"
                                                               : "neither primary nor streaming" };
    }
    if (primary == NULL || elsewhere || primary->patching)
        return plan;
    size_t at = (size_t)(primary - pods->pod);
    if (!has_labels(primary, names->primary, reads[at], false))
        plan.op[plan.n++] = (struct label_op){ at, names->primary, reads[at], false,
                                               "holds the leader key and is read-write" };
    return plan;
}
