#pragma once
/* Remembers that the cluster was given a source for its data, and that it has had data, so that
 * neither a forgotten setting nor lost volumes start an empty database.
 *
 * Each fact is a file in the state directory. On Kubernetes, Secrets that outlive the volumes put
 * the same files beside pgvigil.roles_file. An empty member tells the others through etcd and,
 * as a managed etcd may be new, in the report that it has no data (E4). */
#include "cluster/alarm.h"
#include "etcd/kv.h"
#include "settings/config.h"
#include "sidecar/observe/cluster.h"

struct origin;

/* Returns the ORIGIN_ facts whose files are in the directory. Blocks. */
uint32_t origin_read_facts(const char *directory);

/* `changed` is called when the files have shown something new. */
struct origin *origin_new(struct loop *loop, struct etcd *etcd, loop_fn *changed, void *arg);
struct origin *origin_free(struct origin *origin);
/* Names the Secret in the alarm about a refused initdb, if it is a cause. */
void origin_explain_refusal(const struct origin *origin, const char *scope, const char *refusal,
                            struct alarms *alarms);
/* Call once per cycle, when the rest of the view is filled. `reported` has the facts that the
 * other members of a managed etcd have sent. */
void origin_update(struct origin *origin, const struct config *config,
                   const struct cluster *cluster, uint32_t reported, struct view *view);
