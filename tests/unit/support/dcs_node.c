#include "dcs_node.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/mem.h"
#include "etcd/kv.h"
#include "json/json.h"

static void on_changed(void *arg)
{
    ((struct dcs_node *)arg)->changes++;
}

static void on_lease_changed(void *arg)
{
    struct dcs_node *node = arg;
    const struct lease *lease = lease_keeper_lease(node->keeper);
    if (lease->owns_key && lease->held_once && !lease->inherited)
        node->cookie_behind = node->cookie_behind || node->deadline_lease != lease->id;
}

/* The owner's cycle, as far as the keeper knows it. */
static void on_cycle(void *arg)
{
    struct dcs_node *node = arg;
    if (!node->stalls)
        lease_keeper_report_progress(node->keeper, clock_mono());
    source_arm_in(node->cycle, 200);
}

static void on_deadline(void *arg, struct mono deadline, int64_t lease_id, int64_t create_revision,
                        struct guard_halt)
{
    struct dcs_node *node = arg;
    ck_assert_int_eq(create_revision, lease_keeper_lease(node->keeper)->create_revision);
    node->deadline = deadline;
    node->deadline_lease = lease_id;
    node->deadlines++;
}

static bool on_confirmed(void *arg, struct text *value, int64_t *ret_sync_revision)
{
    struct dcs_node *node = arg;
    struct cluster_key sync;
    if (node->confirmed == NULL || !cluster_get(node->cluster, "sync", &sync))
        return false;
    text_add(value, node->confirmed);
    *ret_sync_revision = sync.mod_revision;
    return true;
}

static bool on_config(void *, struct text *to)
{
    text_add(to, "{\"ttl\":3}");
    return true;
}

static const char *on_offer_wal(void *)
{
    return "token";
}

static bool on_history(void *, struct text *to)
{
    text_add(to, "[[1,100,\"no recovery target specified\"]]");
    return true;
}

void dcs_node_start(struct dcs_node *node, struct etcd_cluster *servers, const char *name,
                    int64_t ttl_ms)
{
    *node = (struct dcs_node){ .loop = servers->loop };
    node->http = http_new(node->loop, ttl_ms / 2);
    node->etcd =
        etcd_new(node->loop, node->http, &(struct etcd_config){ .endpoints = servers->urls });
    node->cluster = cluster_new(&(struct cluster_spec){ .loop = node->loop,
                                                        .etcd = node->etcd,
                                                        .prefix = "/service/t/",
                                                        .self = name,
                                                        .ttl_ms = ttl_ms,
                                                        .changed = on_changed,
                                                        .arg = node });
    node->keeper = lease_keeper_new(&(struct lease_keeper_spec){ .loop = node->loop,
                                                                 .etcd = node->etcd,
                                                                 .cluster = node->cluster,
                                                                 .ttl_ms = ttl_ms,
                                                                 .stall_limit_ms = 1000,
                                                                 .deadline = on_deadline,
                                                                 .confirmed = on_confirmed,
                                                                 .changed = on_lease_changed,
                                                                 .arg = node });
    node->cycle = loop_timer(node->loop, on_cycle, node);
    source_arm_in(node->cycle, 0);
    node->publish = publish_new(&(struct publish_spec){
        .loop = node->loop, .etcd = node->etcd, .cluster = node->cluster, .keeper = node->keeper });
    node->steps = steps_dcs_new(&(struct steps_dcs_spec){ .loop = node->loop,
                                                          .etcd = node->etcd,
                                                          .cluster = node->cluster,
                                                          .keeper = node->keeper,
                                                          .publish = node->publish,
                                                          .config = on_config,
                                                          .history = on_history,
                                                          .offer_wal = on_offer_wal,
                                                          .arg = node });
}

void dcs_node_stop(struct dcs_node *node)
{
    source_free(node->cycle);
    steps_dcs_free(node->steps);
    publish_free(node->publish);
    lease_keeper_free(node->keeper);
    cluster_free(node->cluster);
    etcd_free(node->etcd);
    http_free(node->http);
}

struct loop *dcs_nodes_start(struct etcd_cluster *servers, int n, struct dcs_node *a,
                             struct dcs_node *b)
{
    json_setup();
    http_setup();
    struct loop *loop = loop_new();
    etcd_cluster_start(servers, loop, n, NULL);
    dcs_node_start(a, servers, "a", DCS_NODES_TTL_MS);
    if (b != NULL)
        dcs_node_start(b, servers, "b", DCS_NODES_TTL_MS);
    dcs_node_wait(a, dcs_node_ready, 20000);
    if (b != NULL)
        dcs_node_wait(b, dcs_node_ready, 20000);
    return loop;
}

void dcs_nodes_stop(struct etcd_cluster *servers, struct dcs_node *a, struct dcs_node *b)
{
    dcs_node_stop(a);
    if (b != NULL)
        dcs_node_stop(b);
    etcd_cluster_stop(servers);
    loop_free(servers->loop);
}

struct view *dcs_node_view(struct dcs_node *node)
{
    struct view *view = mem_struct(struct view);
    view->now = clock_mono();
    text_copy(view->self, sizeof(view->self), cluster_self(node->cluster));
    cluster_fill_view(node->cluster, view->now, &view->dcs);
    view->lease = *lease_keeper_lease(node->keeper);
    view->guard = node->guard;
    view->pg.system_id = 7000000000000000001;
    view->pg.state = node->guard.tree_alive ? PG_UP : PG_DOWN;
    return view;
}

struct outcome {
    bool done;
    enum err_code code;
    struct dcs_node *node;
};

static void on_step(void *arg, enum err_code code, const struct err *err)
{
    struct outcome *outcome = arg;
    ck_assert(!outcome->done);
    outcome->done = true;
    outcome->code = code;
    text_copy(outcome->node->error, sizeof(outcome->node->error), err != NULL ? err->text : "");
}

enum err_code dcs_node_run_with(struct dcs_node *node, const struct step *step,
                                const struct view *view)
{
    struct outcome outcome = { .node = node };
    struct step_op *op = steps_dcs_start(node->steps, &(struct step_call){
                                                          .step = step,
                                                          .view = view,
                                                          .memory = &node->memory,
                                                          .deadline = MONO_NEVER,
                                                          .done = on_step,
                                                          .arg = &outcome,
                                                      });
    ck_assert(!outcome.done);
    run_until(node->loop, &outcome.done, 10000);
    step_op_free(op);
    return outcome.code;
}

enum err_code dcs_node_run(struct dcs_node *node, const struct step *step)
{
    struct view *view = dcs_node_view(node);
    enum err_code code = dcs_node_run_with(node, step, view);
    free(view);
    return code;
}

enum err_code dcs_node_step(struct dcs_node *node, enum step_kind kind, const char *name)
{
    struct step step = { .kind = kind };
    text_copy(step.name, sizeof(step.name), name);
    return dcs_node_run(node, &step);
}

void dcs_node_wait(struct dcs_node *node, dcs_node_condition *holds, int64_t ms)
{
    struct mono end = mono_add(clock_mono(), ms);
    while (!holds(node)) {
        ck_assert_msg(mono_before(clock_mono(), end),
                      "%s: it does not come true within %lld ms; last error of a step: %s",
                      cluster_self(node->cluster), (long long)ms, node->error);
        run_for(node->loop, 10);
    }
}

bool dcs_node_ready(struct dcs_node *node)
{
    struct view *view = dcs_node_view(node);
    bool ready = view->dcs.loaded && view->lease.id != 0;
    free(view);
    return ready;
}

bool dcs_node_holds(struct dcs_node *node)
{
    return lease_is_held(lease_keeper_lease(node->keeper), clock_mono());
}

bool dcs_node_may_take(struct dcs_node *node)
{
    struct view *view = dcs_node_view(node);
    bool may = !view->dcs.leader_exists &&
               lease_may_acquire(&view->dcs.holder, lease_keeper_lease(node->keeper)->id);
    free(view);
    return may;
}

static void on_write(void *arg, const struct etcd_write_result *result)
{
    ck_assert_msg(result->outcome.code == ERR_OK, "%s", result->outcome.error);
    *(bool *)arg = true;
}

void dcs_node_put(struct dcs_node *node, const char *key, const char *value)
{
    const struct etcd_options how = { .timeout_ms = 8000, .endpoint = ETCD_ANY };
    bool done = false;
    struct etcd_call *call;
    if (value != NULL)
        call =
            etcd_put(node->etcd,
                     &(struct etcd_put){ .key = key, .value = value, .value_len = strlen(value) },
                     how, on_write, &done);
    else
        call = etcd_delete(node->etcd, &(struct etcd_delete){ .key = key }, how, on_write, &done);
    run_until(node->loop, &done, 10000);
    etcd_call_free(call);
}
