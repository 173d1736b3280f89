/* Orders that are writes of the store, against a real etcd and through the real server; and
 * Debian's patronictl as a client of both. */
#include "sidecar/api/control_dcs.h"

#include <check.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "../../support/api_stub.h"
#include "../../support/dcs_node.h"
#include "../../support/rest_client.h"
#include "base/clean.h"
#include "base/clock.h"
#include "base/mem.h"
#include "etcd/kv.h"
#include "loop/process.h"
#include "sidecar/api/control_dcs_internal.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"
#include "json/json.h"

struct world {
    struct loop *loop;
    struct etcd_cluster servers;
    struct dcs_node node;
    struct api_stub stub;
    struct machine machine;
    struct source *cycle;
    struct api_control control;
    struct control_dcs *dcs;
    struct api_server *server, *server_of_b;
    struct api_state state_of_b;
    struct config *config;
    char config_file[64];

    struct api_key members[LIMIT_MEMBERS];
    struct rest_client rest;
    int slots_dropped;
};

static const struct api_state *world_state(void *arg)
{
    struct world *world = arg;
    struct api_stub *stub = &world->stub;
    struct cluster_key key;
    const char *after = "";
    size_t n = 0;
    stub->view.now = clock_mono();
    cluster_fill_view(world->node.cluster, stub->view.now, &stub->view.dcs);
    while (n < LIMIT_MEMBERS && cluster_next(world->node.cluster, "members/", after, &key)) {
        after = key.name;
        world->members[n++] =
            (struct api_key){ .name = strchr(key.name, '/') + 1, .json = key.value };
    }
    stub->state.dcs.members = world->members;
    stub->state.dcs.n_members = n;
    stub->state.dcs.config = cluster_value(world->node.cluster, "config");
    stub->state.dcs.failover = cluster_value(world->node.cluster, "failover");
    stub->lease.held_until = mono_add(clock_mono(), 8000);
    return &stub->state;
}

static const struct api_state *state_of_b(void *arg)
{
    struct world *world = arg;
    world->state_of_b = *world_state(world);
    world->state_of_b.name = "b";
    return &world->state_of_b;
}

static void on_event(void *arg, const struct machine_event *event)
{
    struct world *world = arg;
    machine_step(&world->machine, event);
}

static void run_cycle(void *arg)
{
    struct world *world = arg;
    const struct pg_facts *pg = &world_state(world)->postgres;
    const struct server_report server = { pg->state, pg->role };
    on_event(world, &(struct machine_event){ MACHINE_REPORTED, .server = &server });
    source_arm_in(world->cycle, 10);
}

static bool drop_slot(void *arg, const char *member)
{
    struct world *world = arg;
    bool known = strcmp(member, "gone") == 0;
    world->slots_dropped += known ? 1 : 0;
    return known;
}

/* ---- set-up ----------------------------------------------------------------------------------- */

static void write_config(struct world *world)
{
    snprintf(world->config_file, sizeof(world->config_file), "/tmp/pgvigil-ctl-XXXXXX");
    int fd = mkstemp(world->config_file);
    ck_assert_int_ge(fd, 0);
    dprintf(fd,
            "name: a\nscope: t\nnamespace: /service/\netcd3:\n  host: 127.0.0.1:%d\n"
            "restapi:\n  listen: 127.0.0.1:8008\n  connect_address: 127.0.0.1:8008\n"
            "postgresql:\n  listen: 127.0.0.1:5432\n  connect_address: 127.0.0.1:5432\n"
            "  data_dir: /nonexistent/data/pg\n",
            world->servers.servers[0].client_port);
    close(fd);
    struct err err;
    struct text warnings = text_new(LIMIT_FILE);
    ck_assert_msg(config_load(world->config_file, false, false, &world->config, &warnings, &err) ==
                      ERR_OK,
                  "%s", err.text);
    text_done(&warnings);
}

static void put(struct world *world, const char *name, const char *value)
{
    char key[64];
    snprintf(key, sizeof(key), "/service/t/%s", name);
    dcs_node_put(&world->node, key, value);
}

static void put_member(struct world *world, const char *name, const char *role)
{
    char key[32], value[512];
    snprintf(key, sizeof(key), "members/%s", name);
    snprintf(value, sizeof(value),
             "{\"conn_url\":\"postgres://127.0.0.1:5432/postgres\",\"api_url\":"
             "\"http://127.0.0.1:%d/patroni\",\"state\":\"running\",\"role\":\"%s\","
             "\"version\":\"4.1.4\",\"xlog_location\":83886080,\"timeline\":1}",
             api_server_port(strcmp(name, "b") == 0 ? world->server_of_b : world->server), role);
    put(world, key, value);
}

static bool table_is_read(struct dcs_node *node)
{
    return cluster_value(node->cluster, "members/b") != NULL;
}

static struct world *world_new(void)
{
    struct world *world = mem_struct(struct world);
    struct err err;
    world->loop = loop_new();
    etcd_cluster_start(&world->servers, world->loop, 1, NULL);
    dcs_node_start(&world->node, &world->servers, "a", 10000);
    machine_init(&world->machine, &world->stub.view, clock_mono(), 0);
    api_stub_leader(&world->stub);
    world->cycle = loop_timer(world->loop, run_cycle, world);
    run_cycle(world);
    write_config(world);
    world->dcs = control_dcs_new(&(struct control_dcs_spec){ .loop = world->loop,
                                                             .etcd = world->node.etcd,
                                                             .cluster = world->node.cluster,
                                                             .http = world->node.http,
                                                             .config = world->config,
                                                             .state = world_state,
                                                             .drop_slot = drop_slot,
                                                             .machine = &world->machine,
                                                             .send = on_event,
                                                             .arg = world });
    control_dcs_install(world->dcs, &world->control);
    struct api_server_spec spec = { .loop = world->loop,
                                    .settings = { .host = "127.0.0.1" },
                                    .state = world_state,
                                    .state_arg = world,
                                    .control = &world->control };
    ck_assert_int_eq(api_server_new(&spec, &world->server, &err), ERR_OK);
    spec.state = state_of_b;
    ck_assert_int_eq(api_server_new(&spec, &world->server_of_b, &err), ERR_OK);
    world->rest = (struct rest_client){ .loop = world->loop,
                                        .http = world->node.http,
                                        .port = api_server_port(world->server) };
    put(world, "initialize", "7301234567890123456");
    put(world, "config", "{\"ttl\":10,\"synchronous_mode\":true}");
    put(world, "leader", "a");
    put(world, "sync", "{\"leader\":\"a\",\"quorum\":0,\"sync_standby\":\"b\"}");
    put(world, "status", "{\"optime\":83886080}");
    put_member(world, "a", "primary");
    put_member(world, "b", "replica");
    dcs_node_wait(&world->node, table_is_read, 10000);
    return world;
}

static void world_free(struct world *world)
{
    source_free(world->cycle);
    control_dcs_free(world->dcs);
    api_server_free(world->server);
    api_server_free(world->server_of_b);
    dcs_node_stop(&world->node);
    etcd_cluster_stop(&world->servers);
    config_free(world->config);
    unlink(world->config_file);
    loop_free(world->loop);
    free(world);
}

static void key_is(struct world *world, const char *name, const char *value)
{
    const char *is = cluster_value(world->node.cluster, name);
    struct mono end = mono_add(clock_mono(), 5000);
    while ((is == NULL || strcmp(is, value) != 0) && mono_before(clock_mono(), end)) {
        run_for(world->loop, 5);
        is = cluster_value(world->node.cluster, name);
    }
    ck_assert_str_eq(is, value);
}

/* ---- tests ------------------------------------------------------------------------------------ */

/* Patroni compatibility: PATCH merges, null deletes, the unchanged case answers 200; what cannot be
 * understood is refused; PUT replaces. */
START_TEST(settings)
{
    struct world *world = world_new();
    rest_expect(&world->rest, "PATCH /config", "{\"ttl\":20,\"postgresql\":{\"use_slots\":true}}",
                200,
                "{\"ttl\": 20, \"synchronous_mode\": true, \"postgresql\": {\"use_slots\": true}}");
    key_is(world, "config",
           "{\"ttl\":20,\"synchronous_mode\":true,\"postgresql\":{\"use_slots\":true}}");
    rest_expect(&world->rest, "PATCH /config", "{\"ttl\":20}", 200, NULL);
    rest_expect(&world->rest, "PATCH /config", "{\"ttl\":null}", 200,
                "{\"synchronous_mode\": true, \"postgresql\": {\"use_slots\": true}}");
    rest_expect(&world->rest, "PATCH /config", "{\"synchronous_mode\":\"both\"}", 400, NULL);
    ck_assert_ptr_nonnull(strstr(world->rest.body, "quorum"));
    rest_expect(&world->rest, "PUT /config", "{\"ttl\":30}", 200, "{\"ttl\": 30}");
    key_is(world, "config", "{\"ttl\":30}");
    rest_expect(&world->rest, "GET /config", NULL, 200, "{\"ttl\": 30}");
    put(world, "config", NULL);
    rest_expect(&world->rest, "PATCH /config", "{\"ttl\":20}", 503, NULL);
    world_free(world);
}
END_TEST

START_TEST(patch_waits_for_the_bootstrap)
{
    struct world *world = world_new();
    put(world, "config", NULL);
    struct http_call *call = rest_start(&world->rest, "PATCH /config", "{\"ttl\":20}");
    run_for(world->loop, 300);
    put(world, "config", "{\"ttl\":10,\"pause\":false}");
    key_is(world, "config", "{\"ttl\":20,\"pause\":false}");
    rest_wait(&world->rest);
    http_call_free(call);
    ck_assert_int_eq(world->rest.status, 200);
    world_free(world);
}
END_TEST

static int64_t revision_of(struct world *world, const char *name, const char *value)
{
    struct cluster_key key;
    put(world, name, value);
    key_is(world, name, value);
    ck_assert(cluster_get(world->node.cluster, name, &key));
    return key.mod_revision;
}

enum delayed_patch { STILL_WANTED, REVOKED, DELAYED_PATCHES };

/* The member has accepted the request, and waits for /config, when the controller revokes it. */
START_TEST(a_delayed_patch_needs_the_same_values)
{
    static const char standby[] = "{\"standby_cluster\":{\"host\":\"a\"}}";
    struct world *world = world_new();
    char request[100];
    snprintf(request, sizeof(request), "PATCH /config?values_revision=%" PRId64,
             revision_of(world, "pgvigil/values", standby));
    put(world, "config", NULL);
    struct http_call *call = rest_start(&world->rest, request, "{\"standby_cluster\":null}");
    WAIT_UNTIL(world->loop, world->dcs->ops != NULL);
    world->dcs->ops->until = MONO_NEVER; /* however long the next writes take */
    if (_i == REVOKED)
        put(world, "pgvigil/values", standby);
    put(world, "config", standby);
    rest_wait(&world->rest);
    http_call_free(call);
    ck_assert_int_eq(world->rest.status, _i == REVOKED ? 409 : 200);
    (void)revision_of(world, "later", "1");
    key_is(world, "config", _i == REVOKED ? standby : "{}");
    world_free(world);
}
END_TEST

START_TEST(a_patch_for_another_config_is_refused)
{
    struct world *world = world_new();
    char request[100];
    snprintf(request, sizeof(request), "PATCH /config?values_revision=0&config_revision=%" PRId64,
             revision_of(world, "config", "{\"ttl\":10}"));
    rest_expect(&world->rest, request, "{\"ttl\":20}", 200, NULL);
    rest_expect(&world->rest, request, "{\"ttl\":30}", 409, NULL);
    rest_expect(&world->rest, "PATCH /config?values_revision=-1", "{\"ttl\":30}", 400, NULL);
    rest_expect(&world->rest, "PATCH /config?config_revision=x", "{\"ttl\":30}", 400, NULL);
    key_is(world, "config", "{\"ttl\":20}");
    world_free(world);
}
END_TEST

static bool failover_is_asked(struct dcs_node *node)
{
    const char *value = cluster_value(node->cluster, "failover");
    return value != NULL && strcmp(value, "{}") != 0;
}

/* Patroni compatibility: the key is written as Patroni writes it; the answer comes when the leader
 * has changed. */
START_TEST(switchover)
{
    struct world *world = world_new();
    struct http_call *call =
        rest_start(&world->rest, "POST /switchover", "{\"leader\":\"a\",\"candidate\":\"b\"}");
    dcs_node_wait(&world->node, failover_is_asked, 5000);
    ck_assert_str_eq(cluster_value(world->node.cluster, "failover"),
                     "{\"leader\":\"a\",\"member\":\"b\"}");
    run_for(world->loop, 200);
    ck_assert(!world->rest.done);
    put(world, "leader", "b");
    put(world, "failover", "{}");
    run_for(world->loop, 500);
    ck_assert(!world->rest.done); /* it is still in recovery */
    put_member(world, "b", "primary");
    rest_wait(&world->rest);
    http_call_free(call);
    ck_assert_int_eq(world->rest.status, 200);
    ck_assert_str_eq(world->rest.body, "Successfully switched over to \"b\"");
    world_free(world);
}
END_TEST

/* Patroni compatibility: the key vanished without a change of leader; another one than asked for
 * took over. */
START_TEST(switchover_that_fails)
{
    struct world *world = world_new();
    struct http_call *call = rest_start(&world->rest, "POST /switchover", "{\"leader\":\"a\"}");
    dcs_node_wait(&world->node, failover_is_asked, 5000);
    put(world, "failover", "{}");
    rest_wait(&world->rest);
    http_call_free(call);
    ck_assert_int_eq(world->rest.status, 503);
    ck_assert_str_eq(world->rest.body, "Switchover failed");
    call = rest_start(&world->rest, "POST /failover", "{\"candidate\":\"b\"}");
    dcs_node_wait(&world->node, failover_is_asked, 5000);
    put(world, "leader", "c");
    run_for(world->loop, 500);
    ck_assert(!world->rest.done); /* nothing is known of its server */
    put_member(world, "c", "primary");
    rest_wait(&world->rest);
    http_call_free(call);
    ck_assert_int_eq(world->rest.status, 200);
    ck_assert_str_eq(world->rest.body, "Failed over to \"c\" instead of \"b\"");
    world_free(world);
}
END_TEST

static bool leader_is_gone(struct dcs_node *node)
{
    return cluster_value(node->cluster, "leader") == NULL;
}

/* This member sees a leader that etcd has lost, the true state, or another last holder. */
START_TEST(only_a_known_loss_is_accepted)
{
    struct world *world = world_new();
    put(world, "leader", NULL);
    dcs_node_wait(&world->node, leader_is_gone, 5000);
    if (_i == 0)
        cluster_cache_write(world->node.cluster, "leader", "a", 1000, 0);
    if (_i == 2)
        cluster_cache_write(world->node.cluster, "pgvigil/release", "{}", 1000, 0);
    struct http_call *call = rest_start(&world->rest, "POST /failover", "{\"candidate\":\"b\"}");
    if (_i == 1) {
        dcs_node_wait(&world->node, failover_is_asked, 5000);
        put(world, "leader", "b");
        put_member(world, "b", "primary");
    }
    rest_wait(&world->rest);
    http_call_free(call);
    ck_assert_int_eq(world->rest.status, _i == 1 ? 200 : 409);
    ck_assert(failover_is_asked(&world->node) == (_i == 1));
    world_free(world);
}
END_TEST

/* L6. In the second run the candidate has no server, and the list must not keep it from a restore. */
START_TEST(an_unlisted_candidate_needs_the_dead_members)
{
    static const char listed[] = "{\"x\":\"\",\"y\":\"\"}"; /* neither can be reached */
    struct world *world = world_new();
    put(world, "pgvigil/release", "{\"lease\":7,\"name\":\"x\"}");
    put(world, "failsafe", listed);
    put(world, "leader", NULL);
    dcs_node_wait(&world->node, leader_is_gone, 5000);
    rest_expect(&world->rest, "POST /failover", "{\"candidate\":\"b\",\"dead\":[\"x\"]}", 412,
                NULL);
    ck_assert_ptr_nonnull(strstr(world->rest.body, "add --dead y"));
    key_is(world, "failsafe", listed);
    ck_assert(!failover_is_asked(&world->node));
    world->stub.state.postgres.queryable = _i == 0;
    rest_expect(&world->rest, "POST /failover?async=1",
                "{\"candidate\":\"b\",\"dead\":[\"x\",\"y\"]}", 202, NULL);
    key_is(world, "failsafe", "{}");
    ck_assert(failover_is_asked(&world->node) == (_i == 0));
    world_free(world);
}
END_TEST

/* Patroni compatibility: a candidate that may not lead, or does not answer, is no good one. */
START_TEST(no_good_candidate)
{
    struct world *world = world_new();
    struct tags *tags = &world->stub.view.tags;
    tags->n = 1;
    tags->all[0] = (struct tag){ "nofailover", "true" };
    rest_expect(&world->rest, "POST /switchover", "{\"leader\":\"a\"}", 412,
                "switchover is not possible: no good candidates have been found");
    ck_assert_str_eq(machine_last_request(&world->machine)->reason,
                     "switchover is not possible: b is tagged nofailover");
    /* The priority counts for nothing where the word itself is given; but who does not run
     * takes over nothing. */
    tags->n = 2;
    tags->all[0] = (struct tag){ "nofailover", "false" };
    tags->all[1] = (struct tag){ "failover_priority", "0" };
    world->stub.state.postgres.queryable = false;
    rest_expect(&world->rest, "POST /switchover", "{\"leader\":\"a\"}", 412,
                "switchover is not possible: no good candidates have been found");
    ck_assert_ptr_null(cluster_value(world->node.cluster, "failover"));
    world_free(world);
}
END_TEST

/* Patroni compatibility: scheduled, and withdrawn. */
START_TEST(schedule)
{
    struct world *world = world_new();
    rest_expect(&world->rest, "DELETE /switchover", NULL, 404, "no switchover is scheduled");
    rest_expect(&world->rest, "POST /switchover",
                "{\"leader\":\"a\",\"scheduled_at\":\"2099-01-01T00:00Z\"}", 202,
                "Switchover scheduled");
    key_is(world, "failover", "{\"leader\":\"a\",\"scheduled_at\":\"2099-01-01T00:00:00+00:00\"}");
    rest_expect(&world->rest, "DELETE /switchover", NULL, 200, "scheduled switchover deleted");
    key_is(world, "failover", "{}");
    world_free(world);
}
END_TEST

static void on_put(void *arg, const struct etcd_write_result *result)
{
    ck_assert_int_eq(result->outcome.code, ERR_OK);
    *(bool *)arg = true;
}

/* As a living member does: under its lease. */
static void put_living_member(struct world *world, const char *name)
{
    bool done = false;
    char key[64];
    snprintf(key, sizeof(key), "/service/t/members/%s", name);
    struct etcd_put put = { .key = key,
                            .value = "{}",
                            .value_len = 2,
                            .lease = lease_keeper_lease(world->node.keeper)->id };
    struct etcd_options how = { .timeout_ms = 8000, .endpoint = ETCD_ANY };
    struct etcd_call *call = etcd_put(world->node.etcd, &put, how, on_put, &done);
    run_until(world->loop, &done, 10000);
    etcd_call_free(call);
}

/* Only a member that is permanently lost can be removed. */
START_TEST(member_removed)
{
    struct world *world = world_new();
    rest_expect(&world->rest, "DELETE /pgvigil/members/a", NULL, 409, NULL);
    ck_assert_ptr_nonnull(strstr(world->rest.body, "a is the leader"));
    rest_expect(&world->rest, "DELETE /pgvigil/members/b", NULL, 409, NULL);
    ck_assert_ptr_nonnull(strstr(world->rest.body, "b is listed in /sync"));
    rest_expect(&world->rest, "DELETE /pgvigil/members/x", NULL, 404,
                "no member or replication slot found for x");
    ck_assert_int_eq(world->slots_dropped, 0);
    rest_expect(&world->rest, "DELETE /pgvigil/members/gone", NULL, 200, "gone is removed");
    ck_assert_int_eq(world->slots_dropped, 1);
    put_living_member(world, "gone");
    key_is(world, "members/gone", "{}");
    rest_expect(&world->rest, "DELETE /pgvigil/members/gone", NULL, 409, NULL);
    ck_assert_ptr_nonnull(strstr(world->rest.body, "gone is still registered"));
    key_is(world, "members/gone", "{}");
    ck_assert_int_eq(world->slots_dropped, 1);
    put(world, "members/gone", "{\"left\":\"behind\"}");
    key_is(world, "members/gone", "{\"left\":\"behind\"}");
    rest_expect(&world->rest, "DELETE /pgvigil/members/gone", NULL, 200, "gone is removed");
    ck_assert_ptr_null(cluster_value(world->node.cluster, "members/gone"));
    ck_assert_int_eq(world->slots_dropped, 2);
    put(world, "pgvigil/data/gone", "1"); /* its lease has taken the other key */
    key_is(world, "pgvigil/data/gone", "1");
    rest_expect(&world->rest, "DELETE /pgvigil/members/gone", NULL, 200, "gone is removed");
    ck_assert_ptr_null(cluster_value(world->node.cluster, "pgvigil/data/gone"));
    world_free(world);
}
END_TEST

/* ---- patronictl ------------------------------------------------------------------------------- */

static void on_exit_of_tool(void *arg, const struct process_result *result)
{
    struct world *world = arg;
    world->rest.done = true;
    world->rest.status = result->exit_code;
    text_copy(world->rest.body, sizeof(world->rest.body), result->output);
}

static struct process *patronictl(struct world *world, const char *const *arguments)
{
    const char *argv[16] = { "patronictl", "-c", world->config_file };
    struct process *process = NULL;
    struct err err;
    for (size_t i = 0; arguments[i] != NULL; i++)
        argv[3 + i] = arguments[i];
    world->rest.done = false;
    struct process_spec spec = { .argv = argv,
                                 .deadline = mono_add(clock_mono(), 60000),
                                 .done = on_exit_of_tool,
                                 .arg = world };
    ck_assert_msg(process_start(world->loop, &spec, &process, &err) == ERR_OK, "%s", err.text);
    return process;
}

static void run_patronictl(struct world *world, const char *const *arguments, const char *says)
{
    struct process *process = patronictl(world, arguments);
    run_until(world->loop, &world->rest.done, 60000);
    process_free(process);
    ck_assert_msg(world->rest.status == 0 && strstr(world->rest.body, says) != NULL, "%s: %d\n%s",
                  arguments[0], world->rest.status, world->rest.body);
}

#define PATRONICTL(world, says, ...)                                                               \
    run_patronictl(world, (const char *const[]){ __VA_ARGS__, NULL }, says)

/* Debian's patronictl works against our keys and our REST. */
START_TEST(patronictl_works)
{
    struct world *world = world_new();
    PATRONICTL(world, "| Sync Standby | running |", "list");
    PATRONICTL(world, "synchronous_mode: true", "show-config");
    PATRONICTL(world, "Configuration changed", "edit-config", "--force", "-s", "ttl=25");
    key_is(world, "config", "{\"ttl\":25,\"synchronous_mode\":true}");
    PATRONICTL(world, "cluster management is paused", "pause");
    key_is(world, "config", "{\"ttl\":25,\"synchronous_mode\":true,\"pause\":true}");
    PATRONICTL(world, "cluster management is resumed", "resume");
    PATRONICTL(world, "Patroni 4.1.4 PostgreSQL 17.4", "version", "t");
    static const char *const switchover_arguments[] = { "switchover",  "--leader", "a",
                                                        "--candidate", "b",        "--force",
                                                        NULL };
    struct process *process = patronictl(world, switchover_arguments);
    dcs_node_wait(&world->node, failover_is_asked, 20000);
    put(world, "leader", "b");
    put(world, "failover", "{}");
    run_for(world->loop, 500);
    ck_assert(!world->rest.done); /* it is still in recovery */
    put_member(world, "b", "primary");
    run_until(world->loop, &world->rest.done, 30000);
    process_free(process);
    ck_assert_int_eq(world->rest.status, 0);
    ck_assert_ptr_nonnull(strstr(world->rest.body, "Successfully switched over to \"b\""));
    world_free(world);
}
END_TEST

int main(void)
{
    json_setup();
    http_setup();
    Suite *suite = suite_create("api/control_store");
    TCase *tcase = tcase_create("orders");
    tcase_set_timeout(tcase, 120);
    tcase_add_test(tcase, settings);
    tcase_add_test(tcase, patch_waits_for_the_bootstrap);
    tcase_add_loop_test(tcase, a_delayed_patch_needs_the_same_values, 0, DELAYED_PATCHES);
    tcase_add_test(tcase, a_patch_for_another_config_is_refused);
    tcase_add_test(tcase, switchover);
    tcase_add_test(tcase, switchover_that_fails);
    tcase_add_loop_test(tcase, only_a_known_loss_is_accepted, 0, 3);
    tcase_add_loop_test(tcase, an_unlisted_candidate_needs_the_dead_members, 0, 2);
    tcase_add_test(tcase, no_good_candidate);
    tcase_add_test(tcase, schedule);
    tcase_add_test(tcase, member_removed);
    suite_add_tcase(suite, tcase);
    /* Eight starts of a program in Python. */
    TCase *tool = suite_add_slow(suite, "patronictl", 120);
    /* Debian's patronictl speaks etcd only with python3-etcd beside it. */
    if (access("/usr/lib/python3/dist-packages/etcd/__init__.py", R_OK) == 0)
        tcase_add_test(tool, patronictl_works);
    else
        printf("patronictl has no etcd module here: not tried\n");
    return suite_run(suite);
}
