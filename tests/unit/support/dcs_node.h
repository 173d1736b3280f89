#pragma once
/* The store side of one sidecar in a test: cluster, lease keeper, publishing and steps against a
 * real etcd, without Postgres and guard. Several of them share the loop. */
#include "etcd_server.h"
#include "sidecar/act/steps_dcs.h"

struct dcs_node {
    struct loop *loop;
    struct http *http;
    struct etcd *etcd;
    struct cluster *cluster;
    struct lease_keeper *keeper;
    struct publish *publish;
    struct steps_dcs *steps;

    struct mono deadline; /* the last one told to the guard */
    int64_t deadline_lease;
    int deadlines;
    bool cookie_behind;    /* the lease was seen to change while the guard knew the former one */
    const char *confirmed; /* what S7 publishes; NULL: nothing */
    int changes;           /* of the cluster */

    struct source *cycle;
    bool stalls; /* set it: lease_keeper_report_progress is not called any more */
    struct plan_memory memory;
    struct guard_view guard;  /* of the views made here */
    char error[ERR_TEXT_MAX]; /* of the last step */
};

/* Prefix /service/t/. */
void dcs_node_start(struct dcs_node *node, struct etcd_cluster *servers, const char *name,
                    int64_t ttl_ms);
void dcs_node_stop(struct dcs_node *node);
/* `n` etcd members and the nodes "a" and (unless NULL) "b", ready, on a new loop. */
enum { DCS_NODES_TTL_MS = 3000 };
struct loop *dcs_nodes_start(struct etcd_cluster *servers, int n, struct dcs_node *a,
                             struct dcs_node *b);
void dcs_nodes_stop(struct etcd_cluster *servers, struct dcs_node *a, struct dcs_node *b);
/* The view as of now, its store part and lease filled. On the heap: free it. */
struct view *dcs_node_view(struct dcs_node *node);
/* Runs one step to its end; with a view that may be older than what the node knows. */
enum err_code dcs_node_run_with(struct dcs_node *node, const struct step *step,
                                const struct view *view);
enum err_code dcs_node_run(struct dcs_node *node, const struct step *step);
enum err_code dcs_node_step(struct dcs_node *node, enum step_kind kind, const char *name);
/* Runs the loop until `holds`; fails the test after ms. */
typedef bool dcs_node_condition(struct dcs_node *node);
void dcs_node_wait(struct dcs_node *node, dcs_node_condition *holds, int64_t ms);
/* Common conditions. */
bool dcs_node_ready(struct dcs_node *node);    /* table read, lease granted */
bool dcs_node_holds(struct dcs_node *node);    /* the lease holds now */
bool dcs_node_may_take(struct dcs_node *node); /* the key is gone, the former lease, too */
/* Behind everybody's back: value NULL deletes. */
void dcs_node_put(struct dcs_node *node, const char *key, const char *value);
