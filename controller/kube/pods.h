#pragma once
/* Parses the release's pods from JSON and keeps them in a table. The table accepts only newer
 * resource versions, because the response to a patch may overtake the watch. */
#include "base/err.h"
#include "controller/core/view.h"
#include "json/json.h"

#define POD_SCHEDULING_GATE "pgvigil/witness"
#define POD_BUDGET_EXEMPT_LABEL "pgvigil/budget-exempt"
#define POD_READS_LABEL "pgvigil/reads"
#define POD_DEMOTED_LABEL "pgvigil/demoted"
#define POD_DETACHED_LABEL "pgvigil/detached"
#define POD_REPLACING_FINALIZER "pgvigil/replacing"
#define POD_REFITTING_FINALIZER "pgvigil/refitting"
#define POD_SOURCE_ANNOTATION "pgvigil/replacing-from"

/* Parses a Pod object. `label_key` is the key of the role label. The fields that the labeller
 * maintains (patching, maybe_primary) are left zero. Fails with ERR_PROTOCOL or ERR_LIMIT. */
enum err_code pod_from_json(const json_t *object, const char *label_key, struct pod *ret_pod,
                            struct err *err);

struct pod_table {
    struct pods pods;
    bool listed[LIMIT_PODS]; /* the pod has been seen since the current list began */
    bool full;               /* the table overflowed, and a warning was logged */
};

/* Adds or updates a pod, and returns true if the table changed. A pod with the same name and
 * another UID replaces the former one. A terminated pod that is not a data pod counts as deleted,
 * because Kubernetes can keep thousands of them after evictions. */
bool pod_table_put(struct pod_table *table, const struct pod *pod);
bool pod_table_remove(struct pod_table *table, const char *name, const char *uid);
struct pod *pod_table_find(struct pod_table *table, const char *name, const char *uid);
/* Starts a relist, whose end removes the pods that were not listed. Listed pods are accepted
 * whatever their resource version, because the API server's etcd may have been restored. */
void pod_table_begin_relist(struct pod_table *table);
bool pod_table_end_relist(struct pod_table *table);

/* Returns the image of the container postgres in a pod or a pod template, or "". */
const char *pod_postgres_image(const json_t *object);
