/* A clone that fails after pg_basebackup has begun with the tablespaces, which it fills first and does not
 * clean up, against real PostgreSQL. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "../../../support/loopback.h"
#include "../../../support/pg_node.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "tests/unit/support/suite.h"

enum { PATIENCE_MS = 15000 };

static char folder[64];
static struct pg_node a;
static struct pg_node b;
static struct pg_node *const peers_of_a[] = { &b, NULL };
static struct pg_node *const peers_of_b[] = { &a, NULL };

static void do_step(struct pg_node *node, enum step_kind kind)
{
    const struct step step = { .kind = kind, .name = "a" };
    pg_node_look(node, node == &a ? peers_of_a : peers_of_b);
    enum err_code code = pg_node_step(node, &step);
    ck_assert_msg(code == ERR_OK, "%s: %s: %s", node->name, step_name(kind), node->err.text);
}

static bool is_looked_at(struct pg_node *node, void *)
{
    pg_node_look(node, NULL);
    return node->view.pg.state == PG_DOWN && guard_client_status(node->guard)->connected;
}

static void make_tablespace(void)
{
    char space[LIMIT_PATH], sql[LIMIT_PATH + 64], value[16];
    ck_assert_int_eq(mkdir(path_join(space, folder, "space"), 0700), 0);
    (void)snprintf(sql, sizeof(sql), "CREATE TABLESPACE space LOCATION '%s'", space);
    pg_node_sql(&a, sql, value, sizeof(value));
    pg_node_sql(&a, "CREATE TABLE t TABLESPACE space AS SELECT generate_series(1, 300000) AS i",
                value, sizeof(value));
    ck_assert_str_eq(pg_node_sql(&a, "SELECT count(*) FROM t", value, sizeof(value)), "300000");
}

/* b's programs, of which pg_basebackup notes how it was called, and fails at its end the first time. */
static void wrap_programs(void)
{
    static const char *const others[] = { "postgres", "psql", "pg_controldata" };
    char bin[LIMIT_PATH], path[LIMIT_PATH], real[LIMIT_PATH], script[4 * LIMIT_PATH];
    char **bin_dir = &b.config->postgresql.bin_dir;
    ck_assert_int_eq(mkdir(path_join(bin, folder, "bin"), 0700), 0);
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++)
        ck_assert_int_eq(
            symlink(path_join(real, *bin_dir, others[i]), path_join(path, bin, others[i])), 0);
    (void)snprintf(script, sizeof(script),
                   "#!/bin/sh\necho \"$*\" >>%s/calls\n"
                   "%s/pg_basebackup \"$@\" && test -e %s/failed || { : >%s/failed; exit 1; }\n",
                   folder, *bin_dir, folder, folder);
    ck_assert_int_eq(
        file_replace(path_join(path, bin, "pg_basebackup"), script, strlen(script), 0700, NULL),
        ERR_OK);
    free(*bin_dir);
    *bin_dir = mem_strdup(bin);
}

static bool was_called_with(const char *argument)
{
    char path[LIMIT_PATH];
    struct text calls = text_new(LIMIT_FILE);
    ck_assert_int_eq(file_read(path_join(path, folder, "calls"), &calls, NULL), ERR_OK);
    bool found = strstr(text_str(&calls), argument) != NULL;
    text_done(&calls);
    return found;
}

/* The second attempt wants the tablespace's folder empty. A slot that the source does not have, as a standby
 * never has it, is not asked for. */
START_TEST(test_tablespace)
{
    char mapping[512], copy[LIMIT_PATH], value[16];
    bool empty = true;
    (void)snprintf(mapping, sizeof(mapping),
                   "  create_replica_methods: [basebackup, basebackup]\n"
                   "  basebackup: [{tablespace-mapping: %s/space=%s/copy}]\n",
                   folder, folder);
    pg_node_init(&a, "a", loopback_free_port(), folder, NULL);
    pg_node_init(&b, "b", loopback_free_port(), folder, mapping);
    wrap_programs();
    struct loop *loop = loop_new();
    pg_node_open(&a, loop, "{\"ttl\":10}");
    pg_node_open(&b, loop, "{\"ttl\":10}");
    pg_node_bootstrap(&a, peers_of_a);
    make_tablespace();
    ck_assert(pg_node_wait(&b, is_looked_at, NULL, PATIENCE_MS));
    do_step(&b, STEP_BASE_BACKUP);
    ck_assert(was_called_with("--pgdata=") && !was_called_with("--slot="));
    ck_assert_int_eq(dir_is_empty(path_join(copy, folder, "copy"), &empty, NULL), ERR_OK);
    ck_assert(!empty);
    do_step(&b, STEP_REMOVE_DATA);
    ck_assert_int_eq(dir_is_empty(copy, &empty, NULL), ERR_OK);
    ck_assert(empty);
    do_step(&a, STEP_SLOTS);
    do_step(&b, STEP_BASE_BACKUP);
    ck_assert(was_called_with("--slot=b"));
    ck_assert_str_eq(pg_node_sql(&a, "SELECT count(*) FROM t", value, sizeof(value)), "300000");
    pg_node_close(&a);
    pg_node_close(&b);
    loop_free(loop);
}
END_TEST

int main(void)
{
    if (!pg_node_become_postgres()) {
        fputs("no PostgreSQL, or no user for it\n", stderr);
        return EXIT_FAILURE;
    }
    snprintf(folder, sizeof(folder), "/tmp/pgvigil-clone-%d", (int)getpid());
    if (mkdir(folder, 0700) != 0)
        return EXIT_FAILURE;
    log_open("test", getenv("PG_TEST_VERBOSE") != NULL ? LOG_LEVEL_DEBUG : LOG_LEVEL_ERROR, false);
    Suite *suite = suite_create("clone");
    TCase *tcase = suite_add_slow(suite, "real servers", 110);
    tcase_add_test(tcase, test_tablespace);
    int status = suite_run(suite);
    (void)dir_remove(folder, NULL);
    return status;
}
