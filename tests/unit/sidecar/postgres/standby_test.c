/* What a standby cannot get out of by itself, against real PostgreSQL. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "../../support/loopback.h"
#include "../../support/pg_node.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/text.h"
#include "tests/unit/support/suite.h"

enum { PATIENCE_MS = 15000 };

static char folder[64];
static struct pg_node a;
static struct pg_node b;
static struct pg_node *const peers_of_a[] = { &b, NULL };
static struct pg_node *const peers_of_b[] = { &a, NULL };
static struct loop *loop;
static const char usual[] =
    "{\"postgresql\":{\"use_slots\":false,\"parameters\":{\"max_connections\":30}}}";
static const char raised[] =
    "{\"postgresql\":{\"use_slots\":false,\"parameters\":{\"max_connections\":60}}}";

static const char synchronising[] =
    "{\"postgresql\":{\"use_slots\":false,\"parameters\":{\"wal_level\":\"logical\","
    "\"sync_replication_slots\":true}}}";

static void look(struct pg_node *node)
{
    (void)postgres_facts(node->postgres); /* as the cycle does */
    pg_node_look(node, node == &a ? peers_of_a : peers_of_b);
}

static void do_step(struct pg_node *node, enum step_kind kind, const char *name)
{
    struct step step = { .kind = kind };
    text_copy(step.name, sizeof(step.name), name);
    look(node);
    enum err_code code = pg_node_step(node, &step);
    ck_assert_msg(code == ERR_OK, "%s: %s: %s", node->name, step_name(kind), node->err.text);
}

static bool is_held(struct pg_node *node, void *)
{
    look(node);
    return node->view.pg.standby.needs_higher_limits;
}

static bool says(struct pg_node *node, void *arg)
{
    return strstr(postgres_facts(node->postgres)->last_error, arg) != NULL;
}

static void await(struct pg_node *node, pg_until_fn *until, const char *what)
{
    bool met = pg_node_wait(node, until, (void *)(uintptr_t)what, PATIENCE_MS);
    ck_assert_msg(met, "%s: %s: %s", node->name, what, postgres_facts(node->postgres)->last_error);
}

static void clone(void)
{
    pg_node_bootstrap(&a, peers_of_a);
    await(&b, pg_node_is_down, "looked at");
    do_step(&b, STEP_BASE_BACKUP, "a");
    do_step(&b, STEP_START_STANDBY, "a");
    await(&b, pg_node_is_streaming, "streaming");
}

static void restart_primary(const char *settings)
{
    pg_node_leave(&a);
    pg_node_open(&a, loop, settings);
    await(&a, pg_node_is_up, "taken over");
    do_step(&a, STEP_STOP_FAST, "");
    await(&a, pg_node_is_down, "down");
    pg_node_grant(&a);
    do_step(&a, STEP_START_PRIMARY, "");
    await(&a, pg_node_is_up, "up");
}

/* A standby that lags meets WAL of a primary with higher settings, which nobody wants any more by then. */
START_TEST(test_held_replay)
{
    char value[64];
    clone();
    pg_node_leave(&b);
    pg_node_open(&b, loop, usual); /* no look at the directory is due any more */
    await(&b, pg_node_is_streaming, "taken over");
    pg_node_sql(&b, "SELECT pg_wal_replay_pause()", value, sizeof(value));
    await(&b, says, "pg_wal_replay_resume");
    restart_primary(raised);
    restart_primary(usual);
    ck_assert(!is_held(&b, NULL));
    pg_node_sql(&b, "SELECT pg_wal_replay_resume()", value, sizeof(value));
    await(&b, is_held, "held");
    await(&b, says, "a restart applies them");
    do_step(&b, STEP_STOP_FAST, "");
    await(&b, pg_node_is_down, "down");
    do_step(&b, STEP_START_STANDBY, "a");
    await(&b, pg_node_is_streaming, "streaming");
    ck_assert_str_eq(pg_node_sql(&b, "SHOW max_connections", value, sizeof(value)), "60");
    ck_assert(!b.view.pg.standby.needs_higher_limits);
}
END_TEST

static bool has_pending_restart(struct pg_node *node, void *)
{
    return postgres_facts(node->postgres)->n_pending > 0;
}

/* A restart would end the user's pause, and the primary does not have the higher value yet. */
START_TEST(test_pause_with_pending_restart)
{
    char value[64];
    clone();
    pg_node_leave(&b);
    pg_node_open(&b, loop, raised);
    await(&b, has_pending_restart, "a pending restart");
    pg_node_sql(&b, "SELECT pg_wal_replay_pause()", value, sizeof(value));
    await(&b, says, "replay is paused");
    ck_assert_ptr_nonnull(strstr(postgres_facts(b.postgres)->last_error, "by request"));
    ck_assert(!is_held(&b, NULL));
    restart_primary(raised);
    pg_node_sql(&b, "SELECT pg_wal_replay_resume()", value, sizeof(value));
    await(&b, is_held, "held");
}
END_TEST

static bool has_no_stream(struct pg_node *node, void *)
{
    look(node);
    return !postgres_facts(node->postgres)->streaming;
}

static bool shows_no_stream(struct pg_node *node, void *)
{
    look(node);
    return !postgres_facts(node->postgres)->shown_streaming;
}

/* When a primary falls, its standbys are as good as before: others hear of the stream's end a second later. */
START_TEST(test_stream_that_ends)
{
    clone();
    ck_assert(!shows_no_stream(&b, NULL));
    do_step(&a, STEP_STOP_FAST, "");
    await(&b, has_no_stream, "the stream has ended");
    struct mono ended = clock_mono();
    ck_assert(!shows_no_stream(&b, NULL));
    await(&b, shows_no_stream, "it is shown");
    ck_assert_int_ge(mono_diff(clock_mono(), ended), 900);
}
END_TEST

/* A refused attempt also shows as streaming, and must not make a clone look like the only remedy. */
START_TEST(test_archive_of_a_standby_that_streams)
{
    pg_node_leave(&b);
    pg_node_open(&b, loop,
                 "{\"postgresql\":{\"use_slots\":false,\"parameters\":{\"max_connections\":30},"
                 "\"recovery_conf\":{\"restore_command\":\"false\"}}}");
    clone();
    look(&b);
    ck_assert(b.view.pg.standby.streaming && b.view.pg.standby.archive);
    ck_assert(!postgres_facts(b.postgres)->archive_recovery);
}
END_TEST

static bool has_one_slot(struct pg_node *node, void *)
{
    look(node);
    return postgres_facts(node->postgres)->n_slots == 1;
}

/* PostgreSQL 17 does not synchronise a failover slot over one that the former primary has kept. */
START_TEST(test_failover_slot_of_a_former_primary)
{
    static const char make[] =
        "SELECT count(pg_create_logical_replication_slot(name, 'pgoutput', failover => name ="
        " 'feed')) FROM unnest('{feed,own}'::text[]) AS name";
    char value[64];
    pg_node_leave(&a);
    pg_node_leave(&b);
    pg_node_open(&a, loop, synchronising);
    pg_node_open(&b, loop, synchronising);
    clone();
    if (postgres_facts(a.postgres)->server_version < 170000)
        return;
    ck_assert_str_eq(pg_node_sql(&a, make, value, sizeof(value)), "2");
    do_step(&a, STEP_STOP_FAST, "");
    await(&a, pg_node_is_down, "down");
    do_step(&b, STEP_PROMOTE, "");
    await(&b, pg_node_is_primary, "promoted");
    do_step(&a, STEP_START_STANDBY, "b");
    await(&a, pg_node_is_streaming, "streaming");
    await(&a, has_one_slot, "the failover slot is gone");
    ck_assert_str_eq(postgres_facts(a.postgres)->slots[0].name, "own");
}
END_TEST

static void setup(void)
{
    ck_assert_int_eq(mkdir(folder, 0700), 0);
    pg_node_init(&a, "a", loopback_free_port(), folder, NULL);
    pg_node_init(&b, "b", loopback_free_port(), folder, NULL);
    loop = loop_new();
    pg_node_open(&a, loop, usual);
    pg_node_open(&b, loop, usual);
}

static void teardown(void)
{
    pg_node_close(&a);
    pg_node_close(&b);
    loop_free(loop);
    ck_assert_int_eq(dir_remove(folder, NULL), ERR_OK);
}

int main(void)
{
    if (!pg_node_become_postgres()) {
        fputs("no PostgreSQL, or no user for it\n", stderr);
        return EXIT_FAILURE;
    }
    snprintf(folder, sizeof(folder), "/tmp/pgvigil-standby-%d", (int)getpid());
    log_open("test", getenv("PG_TEST_VERBOSE") != NULL ? LOG_LEVEL_DEBUG : LOG_LEVEL_ERROR, false);
    Suite *suite = suite_create("standby");
    TCase *tcase = suite_add_slow(suite, "real servers", 110);
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, test_held_replay);
    tcase_add_test(tcase, test_pause_with_pending_restart);
    tcase_add_test(tcase, test_stream_that_ends);
    tcase_add_test(tcase, test_archive_of_a_standby_that_streams);
    tcase_add_test(tcase, test_failover_slot_of_a_former_primary);
    return suite_run(suite);
}
