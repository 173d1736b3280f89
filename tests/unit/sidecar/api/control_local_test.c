/* Orders that this node carries out itself, with the cycle played by the
 * test and the real server between. */
#include "sidecar/api/control_local.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "../../support/api_stub.h"
#include "../../support/etcd_server.h"
#include "../../support/rest_client.h"
#include "base/clock.h"
#include "base/mem.h"
#include "cluster/operation_json.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"
#include "json/json.h"

struct world {
    struct loop *loop;
    struct rest_client rest;
    struct api_stub stub;
    struct machine machine;
    struct view view;
    struct api_control control;
    struct control_local *local;
    struct api_server *server;
    int cycles;
    bool saving;
    struct source *cycle;
};

static const struct api_state *world_state(void *arg)
{
    struct world *world = arg;
    world->stub.state.scheduled_restart = control_local_scheduled_restart(world->local);
    world->stub.view.now = clock_mono();
    return &world->stub.state;
}

static bool save(void *arg)
{
    return !((struct world *)arg)->saving;
}

static void on_event(void *arg, const struct machine_event *event)
{
    struct world *world = arg;
    world->cycles += machine_step(&world->machine, event).cycle_now;
}

static void run_cycle(void *arg)
{
    struct world *world = arg;
    const struct api_state *state = &world->stub.state;
    const struct pg_facts *pg = &state->postgres;
    const struct server_report server = { pg->state, pg->role, pg->server_version,
                                          .postmaster_start_us = pg->postmaster_start_us,
                                          .alarms = &state->alarms };
    world->view.now = clock_mono();
    world->view.pg.state = pg->state == MEMBER_STOPPING                   ? PG_STOPPING
                           : pg->state == MEMBER_RUNNING && pg->queryable ? PG_UP
                                                                          : PG_STARTING;
    on_event(world, &(struct machine_event){ MACHINE_REPORTED, .server = &server });
    source_arm_in(world->cycle, 10);
}

static struct world *world_new(void)
{
    struct world *world = mem_struct(struct world);
    struct err err;
    world->loop = loop_new();
    world->rest.loop = world->loop;
    world->rest.http = http_new(world->loop, 5000);
    api_stub_standby(&world->stub);
    machine_init(&world->machine, &world->view, clock_mono(),
                 clock_wall().ms - clock_mono().ms - 1);
    world->cycle = loop_timer(world->loop, run_cycle, world);
    run_cycle(world);
    world->local = control_local_new(&(struct control_local_spec){ .loop = world->loop,
                                                                   .machine = &world->machine,
                                                                   .send = on_event,
                                                                   .state = world_state,
                                                                   .save = save,
                                                                   .arg = world },
                                     &world->control);
    struct api_server_spec spec = { .loop = world->loop,
                                    .settings = { .host = "127.0.0.1" },
                                    .state = world_state,
                                    .state_arg = world,
                                    .control = &world->control };
    ck_assert_msg(api_server_new(&spec, &world->server, &err) == ERR_OK, "%s", err.text);
    world->rest.port = api_server_port(world->server);
    return world;
}

static void world_free(struct world *world)
{
    http_free(world->rest.http);
    source_free(world->cycle);
    control_local_free(world->local);
    api_server_free(world->server);
    loop_free(world->loop);
    free(world);
}

START_TEST(restart_on_fallback)
{
    struct world *world = world_new();
    struct http_call *call = rest_start(&world->rest, "POST /restart", "{}");
    WAIT_UNTIL(world->loop, world->view.requests.restart);
    world->view.requests.restart = false;
    alarm_raise(&world->stub.state.alarms, ALARM_CONFIG_REJECTED, "FATAL");
    world->stub.state.postgres.postmaster_start_us += 5;
    rest_wait(&world->rest);
    ck_assert_int_eq(world->rest.status, 503);
    http_call_free(call);
    world_free(world);
}
END_TEST

/* The answer comes when another postmaster answers queries, not before. */
START_TEST(restart)
{
    struct world *world = world_new();
    struct http_call *call = rest_start(&world->rest, "POST /restart", "{}");
    WAIT_UNTIL(world->loop, world->view.requests.restart);
    run_for(world->loop, 200);
    ck_assert(!world->rest.done);
    ck_assert(world->view.requests.restart);
    ck_assert_int_gt(world->cycles, 0);
    rest_expect(&world->rest, "GET /liveness", NULL, 200, "");
    world->view.requests.restart = false;
    world->stub.state.postgres.queryable = false;
    world->rest.done = false;
    run_for(world->loop, 200);
    ck_assert(!world->rest.done);
    world->stub.state.postgres.postmaster_start_us += 5;
    world->stub.state.postgres.queryable = true;
    rest_wait(&world->rest);
    ck_assert_int_eq(world->rest.status, 200);
    ck_assert_str_eq(world->rest.body, "restarted successfully");
    http_call_free(call);
    world_free(world);
}
END_TEST

/* A start that failed, and one that takes too long. */
START_TEST(restart_that_fails)
{
    struct world *world = world_new();
    struct http_call *call = rest_start(&world->rest, "POST /restart", NULL);
    WAIT_UNTIL(world->loop, world->view.requests.restart);
    world->view.requests.restart = false;
    world->stub.state.postgres.state = MEMBER_START_FAILED;
    rest_wait(&world->rest);
    http_call_free(call);
    ck_assert_int_eq(world->rest.status, 503);
    ck_assert_str_eq(world->rest.body, "restart failed");
    world->stub.state.postgres.state = MEMBER_RUNNING;
    rest_expect(&world->rest, "POST /restart", "{\"timeout\":1}", 503, "restart failed");
    ck_assert(!world->view.requests.restart);
    rest_expect(&world->rest, "POST /restart?async=1", NULL, 202, NULL);
    rest_expect(&world->rest, "POST /restart", "{\"timeout\":1}", 503,
                "restart already in progress");
    world_free(world);
}
END_TEST

/* Patroni's timeout is for the start: a long checkpoint and shutdown before it are no failure. */
START_TEST(restart_that_stops_slowly)
{
    struct world *world = world_new();
    struct api_state *state = &world->stub.state;
    world->machine.decision.action = ACT_RESTART;
    world->view.policy.primary_start_timeout_ms = 300;
    struct http_call *call = rest_start(&world->rest, "POST /restart", NULL);
    WAIT_UNTIL(world->loop, world->view.requests.restart);
    run_for(world->loop, 400);
    world->machine.decision.action = ACT_WAIT;
    state->postgres.state = MEMBER_STOPPING;
    run_for(world->loop, 400);
    ck_assert(!world->rest.done);
    state->postgres.state = MEMBER_STARTING;
    rest_wait(&world->rest);
    ck_assert_int_eq(world->rest.status, 503);
    ck_assert_str_eq(world->rest.body, "postgres is still starting");
    http_call_free(call);
    world_free(world);
}
END_TEST

/* A scheduled restart is shown, is due once, and can be withdrawn. */
START_TEST(scheduled)
{
    struct world *world = world_new();
    char at[CLOCK_ISO_MAX], body[128];
    rest_expect(&world->rest, "DELETE /restart", NULL, 404, "no restarts are scheduled");
    rest_expect(&world->rest, "POST /restart",
                "{\"schedule\":\"2099-01-01T00:00Z\",\"timeout\":\"5min\"}", 202,
                "Restart scheduled");
    ck_assert_str_eq(control_local_scheduled_restart(world->local),
                     "{\"schedule\":\"2099-01-01T00:00:00+00:00\",\"timeout\":300,"
                     "\"postmaster_start_time\":\"2026-01-31 23:59:59.123456+00:00\"}");
    rest_expect(&world->rest, "POST /restart", "{\"schedule\":\"2099-01-01T00:00:00+00:00\"}", 409,
                "Another restart is already scheduled");
    world->saving = true;
    struct http_call *call = rest_start(&world->rest, "DELETE /restart", NULL);
    run_for(world->loop, 100);
    ck_assert(!world->rest.done);
    world->saving = false;
    rest_wait(&world->rest);
    http_call_free(call);
    ck_assert_str_eq(world->rest.body, "scheduled restart deleted");
    ck_assert_ptr_null(control_local_scheduled_restart(world->local));
    const struct wall due = { clock_wall().ms + 1000 };
    clock_iso(due, at);
    snprintf(body, sizeof(body), "{\"schedule\":\"%s\",\"role\":\"replica\"}", at);
    rest_expect(&world->rest, "POST /restart", body, 202, "Restart scheduled");
    WAIT_UNTIL(world->loop, world->view.requests.restart);
    ck_assert_int_ge(clock_wall().ms, due.ms);
    ck_assert_ptr_null(control_local_scheduled_restart(world->local));
    world_free(world);
}
END_TEST

/* Patroni compatibility: Postgres was restarted since: dropped at once, so that another one can be
 * scheduled. While nobody knows when it was started, nothing is. */
START_TEST(scheduled_for_another)
{
    struct world *world = world_new();
    struct pg_facts *postgres = &world->stub.state.postgres;
    int64_t started_us = postgres->postmaster_start_us;
    rest_expect(&world->rest, "POST /restart", "{\"schedule\":\"2099-01-01T00:00:00Z\"}", 202,
                "Restart scheduled");
    postgres->postmaster_start_us = 0;
    run_for(world->loop, 1200);
    ck_assert_ptr_nonnull(control_local_scheduled_restart(world->local));
    postgres->postmaster_start_us = started_us + 1;
    int cycles = world->cycles;
    WAIT_UNTIL(world->loop, control_local_scheduled_restart(world->local) == NULL);
    ck_assert(!world->view.requests.restart);
    ck_assert_int_gt(world->cycles, cycles); /* the member key shows it */
    world_free(world);
}
END_TEST

/* The conditions are looked at when it is due, as Patroni does, each of them. */
START_TEST(scheduled_with_conditions)
{
    static const char *const filters[] = { "\"role\":\"primary\"", "\"postgres_version\":\"9.6\"",
                                           "\"restart_pending\":true" };
    struct world *world = world_new();
    for (size_t i = 0; i < sizeof(filters) / sizeof(filters[0]); i++) {
        char at[CLOCK_ISO_MAX], body[128];
        clock_iso((struct wall){ clock_wall().ms + 200 }, at);
        snprintf(body, sizeof(body), "{\"schedule\":\"%s\",%s}", at, filters[i]);
        rest_expect(&world->rest, "POST /restart", body, 202, "Restart scheduled");
        WAIT_UNTIL(world->loop, control_local_scheduled_restart(world->local) == NULL);
        ck_assert_msg(!world->view.requests.restart, "%s", filters[i]);
    }
    world_free(world);
}
END_TEST

START_TEST(reload_and_reinitialize)
{
    struct world *world = world_new();
    rest_expect(&world->rest, "POST /reload", NULL, 202, "reload scheduled");
    ck_assert(world->view.requests.reload);
    rest_expect(&world->rest, "POST /reinitialize", NULL, 200, "reinitialize started");
    ck_assert(world->view.requests.reinit);
    rest_expect(&world->rest, "POST /reinitialize", NULL, 503, "reinitialize already in progress");
    rest_expect(&world->rest, "POST /reinitialize", "{\"force\":true}", 200,
                "reinitialize started");
    world_free(world);
}
END_TEST

static json_t *list_pending(void *)
{
    return json_pack(
        "[o,o]", operation_to_json(&(struct operation){ .id = "r-1", .kind = OPERATION_RESTART }),
        operation_to_json(&(struct operation){ .id = "p-1", .kind = OPERATION_PROMOTE_CLUSTER }));
}

START_TEST(only_local_operations_are_followed_without_etcd)
{
    struct world *world = world_new();
    world->stub.state.view = &world->view;
    world->stub.state.operations.list = list_pending;
    world->view.dcs.reachable = true;
    rest_expect(&world->rest, "GET /pgvigil/operations/p-1", NULL, 200, NULL);
    world->view.dcs.reachable = false;
    rest_expect(&world->rest, "GET /pgvigil/operations/p-1", NULL, 503, NULL);
    rest_expect(&world->rest, "GET /pgvigil/operations/r-1", NULL, 200, NULL);
    world_free(world);
}
END_TEST

int main(void)
{
    json_setup();
    http_setup();
    Suite *suite = suite_create("api/control_local");
    TCase *tcase = tcase_create("orders");
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, restart);
    tcase_add_test(tcase, restart_on_fallback);
    tcase_add_test(tcase, restart_that_fails);
    tcase_add_test(tcase, restart_that_stops_slowly);
    tcase_add_test(tcase, scheduled);
    tcase_add_test(tcase, scheduled_for_another);
    tcase_add_test(tcase, scheduled_with_conditions);
    tcase_add_test(tcase, reload_and_reinitialize);
    tcase_add_test(tcase, only_local_operations_are_followed_without_etcd);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
