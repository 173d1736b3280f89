/* What may change between two lives of a Postgres, against a real one. */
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
#include "sidecar/postgres/context.h"
#include "tests/unit/support/suite.h"

enum { PATIENCE_MS = 15000 };

static const char settings[] = "{\"ttl\":10,\"synchronous_mode\":true}";
static char folder[64];
static struct pg_node node;
static struct loop *loop;

static void setup(void)
{
    pg_node_init(&node, "a", loopback_free_port(), folder, NULL);
    loop = loop_new();
    pg_node_open(&node, loop, settings);
    pg_node_bootstrap(&node, NULL);
}

static void teardown(void)
{
    pg_node_close(&node);
    loop_free(loop);
    (void)dir_remove(node.folder, NULL);
}

static void await(pg_until_fn *until, const char *what)
{
    bool met = pg_node_wait(&node, until, NULL, PATIENCE_MS);
    ck_assert_msg(met, "%s: %s", what, postgres_facts(node.postgres)->last_error);
}

static enum err_code do_step(enum step_kind kind)
{
    const struct step step = { .kind = kind };
    pg_node_look(&node, NULL);
    return pg_node_step(&node, &step);
}

static void stop(void)
{
    ck_assert_int_eq(do_step(STEP_STOP_FAST), ERR_OK);
    await(pg_node_is_down, "down");
    pg_node_grant(&node);
}

/* As a reload brings it. */
static void listen_elsewhere(void)
{
    struct text listen = text_new(64);
    text_addf(&listen, "127.0.0.1:%d", loopback_free_port());
    free(node.config->postgresql.listen);
    node.config->postgresql.listen = text_take(&listen);
    postgres_config_changed(node.postgres, node.config);
}

/* A server is asked where it was started, by the next sidecar as well; a new one where it is told to listen. */
START_TEST(test_another_address)
{
    int port = node.postgres->server.paths.port;
    listen_elsewhere();
    ck_assert_int_eq(do_step(STEP_WRITE_CONF), ERR_OK);
    pg_node_leave(&node);
    pg_node_open(&node, loop, settings);
    await(pg_node_is_up, "taken over");
    ck_assert_int_eq(node.postgres->server.paths.port, port);
    stop();
    ck_assert_int_eq(do_step(STEP_START_PRIMARY), ERR_OK);
    await(pg_node_is_up, "started elsewhere");
    ck_assert_int_ne(node.postgres->server.paths.port, port);
    ck_assert_int_eq(do_step(STEP_CHECKPOINT), ERR_OK);
}
END_TEST

/* What was refused as too old is asked for its version again: the package has been updated since. */
START_TEST(test_updated_programs)
{
    stop();
    tools_set_version(node.postgres->server.tools, 170004);
    ck_assert_int_eq(do_step(STEP_START_PRIMARY), ERR_REFUSED);
    ck_assert_msg(strstr(node.err.text, "PostgreSQL 17.4") != NULL, "%s", node.err.text);
    enum err_code code = do_step(STEP_START_PRIMARY);
    ck_assert_msg(code == ERR_OK, "%s", node.err.text);
}
END_TEST

static bool is_up_or_alarmed(struct pg_node *starting, void *arg)
{
    return postgres_facts(starting->postgres)->last_error[0] != '\0' ||
           alarm_active(postgres_alarms(starting->postgres), ALARM_PROBE_FAILING) ||
           pg_node_is_up(starting, arg);
}

/* The postmaster takes 7 s to listen, and its recovery takes seconds more. */
START_TEST(test_slow_start_raises_no_alarm)
{
    char bin[LIMIT_PATH], path[LIMIT_PATH], real[LIMIT_PATH], script[4 * LIMIT_PATH];
    const char *bin_dir = node.config->postgresql.bin_dir;
    stop();
    ck_assert_int_eq(mkdir(path_join(bin, node.folder, "bin"), 0700), 0);
    ck_assert_int_eq(
        symlink(path_join(real, bin_dir, "pg_controldata"), path_join(path, bin, "pg_controldata")),
        0);
    (void)snprintf(
        script, sizeof(script),
        "#!/bin/sh\ncase \"$*\" in *--port=*) sleep 7; set -- \"$@\" -c 'restore_command=sleep 1; false';; esac\n"
        "exec %s/postgres \"$@\"\n",
        bin_dir);
    ck_assert_int_eq(
        file_replace(path_join(path, bin, "postgres"), script, strlen(script), 0700, NULL), ERR_OK);
    tools_set_bin_dir(node.postgres->server.tools, bin);
    struct mono began = clock_mono();
    ck_assert_msg(do_step(STEP_START_STANDBY) == ERR_OK, "%s", node.err.text);
    ck_assert(pg_node_wait(&node, is_up_or_alarmed, NULL, 3 * PATIENCE_MS));
    ck_assert_msg(pg_node_is_up(&node, NULL), "%s", postgres_facts(node.postgres)->last_error);
    ck_assert_int_gt(mono_diff(clock_mono(), began), 8000);
}
END_TEST

int main(void)
{
    if (!pg_node_become_postgres()) {
        fputs("no PostgreSQL, or no user for it\n", stderr);
        return EXIT_FAILURE;
    }
    snprintf(folder, sizeof(folder), "/tmp/pgvigil-restart-%d", (int)getpid());
    if (mkdir(folder, 0700) != 0)
        return EXIT_FAILURE;
    log_open("test", getenv("PG_TEST_VERBOSE") != NULL ? LOG_LEVEL_DEBUG : LOG_LEVEL_ERROR, false);
    Suite *suite = suite_create("restart");
    TCase *tcase = suite_add_slow(suite, "a real server", 60);
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, test_another_address);
    tcase_add_test(tcase, test_updated_programs);
    tcase_add_test(tcase, test_slow_start_raises_no_alarm);
    int status = suite_run(suite);
    (void)dir_remove(folder, NULL);
    return status;
}
