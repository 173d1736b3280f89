/* Bootstrap and clone by a user's own commands, and starts that fail. */
#include <check.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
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
static struct pg_node c;
static struct pg_node d;
static struct pg_node e;
static struct pg_node *const peers_of_d[] = { &c, NULL };
static struct loop *loop;

static const char settings[] = "{\"ttl\":10,\"postgresql\":{\"use_slots\":false}}";

static void write_script(const char *name, const char *text)
{
    char path[LIMIT_PATH];
    /* Missing, it fails the test below. */
    (void)file_replace(path_join(path, folder, name), text, strlen(text), 0700, NULL);
}

static void do_step(struct pg_node *node, enum step_kind kind, const char *name)
{
    struct step step = { .kind = kind };
    text_copy(step.name, sizeof(step.name), name);
    pg_node_look(node, node == &d ? peers_of_d : NULL);
    enum err_code code = pg_node_step(node, &step);
    ck_assert_msg(code == ERR_OK, "%s: %s: %s", node->name, step_name(kind), node->err.text);
}

static void fail_step(struct pg_node *node, enum step_kind kind)
{
    const struct step step = { .kind = kind };
    pg_node_look(node, NULL);
    ck_assert_int_ne(pg_node_step(node, &step), ERR_OK);
}

static bool has_failed_twice(struct pg_node *node, void *)
{
    pg_node_look(node, NULL);
    return node->view.pg.start_failures == 2 && node->view.pg.state == PG_DOWN;
}

static void await(struct pg_node *node, pg_until_fn *until, const char *what)
{
    bool met = pg_node_wait(node, until, NULL, PATIENCE_MS);
    ck_assert_msg(met, "%s: %s: %s", node->name, what, postgres_facts(node->postgres)->last_error);
}

/* "command + --scope= --datadir= + every other key of the section as --key=value" */
static void bootstrap(void)
{
    char value[64];
    await(&c, pg_node_is_down, "looked at");
    do_step(&c, STEP_INITDB, "");
    do_step(&c, STEP_INSTALL_NEW_CLUSTER, "");
    await(&c, pg_node_is_down, "looked at");
    pg_node_grant(&c);
    do_step(&c, STEP_START_PRIMARY, "");
    await(&c, pg_node_is_up, "up");
    do_step(&c, STEP_CREATE_ROLES, "");
    fail_step(&c, STEP_POST_BOOTSTRAP); /* the script wants a table that is not there */
    pg_node_sql(&c, "CREATE TABLE wanted (); SELECT ''", value, sizeof(value));
    do_step(&c, STEP_POST_BOOTSTRAP, "");
    do_step(&c, STEP_POST_BOOTSTRAP, ""); /* once: the table that it makes is there already */
    ck_assert_str_eq(pg_node_sql(&c, "SELECT word FROM made_by_user", value, sizeof(value)),
                     "it works");
    ck_assert_str_eq(pg_node_sql(&c,
                                 "SELECT string_agg(type || address, ' ' ORDER BY rule_number) FROM"
                                 " pg_hba_file_rules WHERE address IN ('127.0.0.0', 'all')",
                                 value, sizeof(value)),
                     "host127.0.0.0 hostall"); /* after initdb's own lines */
}

/* Methods are tried in their order until one succeeds. */
static void clone(void)
{
    char path[LIMIT_PATH];
    await(&d, pg_node_is_down, "looked at");
    do_step(&d, STEP_BASE_BACKUP, "c");
    ck_assert(file_exists(path_join(path, folder, "first-was-tried")));
    ck_assert(file_exists(path_join(path, folder, "second-was-tried")));
    do_step(&d, STEP_START_STANDBY, "c");
    await(&d, pg_node_is_up, "up");
    ck_assert(d.view.pg.in_recovery);
}

/* "recovery_conf written before start": the recovery is one, to the wanted point, and ends in a primary. */
static void restore(void)
{
    char value[64];
    await(&e, pg_node_is_down, "looked at");
    do_step(&e, STEP_INITDB, "");
    do_step(&e, STEP_INSTALL_NEW_CLUSTER, "");
    await(&e, pg_node_is_down, "looked at");
    ck_assert(e.view.pg.down.restoring && !e.view.pg.down.was_primary);
    pg_node_grant(&e);
    do_step(&e, STEP_START_PRIMARY, "");
    await(&e, pg_node_is_up, "up");
    ck_assert(!e.view.pg.in_recovery);
    ck_assert_str_eq(pg_node_sql(&e,
                                 "SELECT timeline_id || current_setting('recovery_target') FROM"
                                 " pg_control_checkpoint()",
                                 value, sizeof(value)),
                     "2immediate");
    ck_assert_uint_eq(postgres_facts(e.postgres)->n_pending, 0); /* nobody need restart it */
}

/* The port is taken: each start fails, is counted, and a person is told. */
static void fail_to_start(void)
{
    struct sockaddr_in address = { .sin_family = AF_INET, .sin_port = htons((uint16_t)d.port) };
    int one = 1;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    do_step(&d, STEP_STOP_FAST, "");
    await(&d, pg_node_is_down, "down");
    ck_assert_uint_eq(d.view.pg.start_failures, 0); /* told to */
    int taken = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    ck_assert_int_eq(setsockopt(taken, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one)), 0);
    ck_assert_int_eq(bind(taken, (struct sockaddr *)&address, sizeof(address)), 0);
    ck_assert_int_eq(listen(taken, 1), 0);
    do_step(&d, STEP_START_STANDBY, "c");
    await(&d, pg_node_is_down, "failed");
    do_step(&d, STEP_START_STANDBY, "c");
    await(&d, has_failed_twice, "failed again");
    ck_assert_int_eq(postgres_facts(d.postgres)->state, MEMBER_START_FAILED);
    ck_assert_ptr_nonnull(strstr(postgres_facts(d.postgres)->last_error, "2 times in a row"));
    close(taken);
    do_step(&d, STEP_START_STANDBY, "c");
    await(&d, pg_node_is_up, "up at last");
    ck_assert_uint_eq(d.view.pg.start_failures, 0);
}

START_TEST(test_users_commands)
{
    char yaml_c[1024];
    char yaml_d[1024];
    char yaml_e[1024];
    int port = loopback_free_port();
    snprintf(yaml_c, sizeof(yaml_c),
             "bootstrap:\n  method: mine\n  mine:\n    command: %s/make 'two words'\n"
             "    locale: C\n  post_bootstrap: %s/after 'it works'\n"
             "  pg_hba: [host all all 127.0.0.0/8 scram-sha-256, host replication all all "
             "scram-sha-256]\n",
             folder, folder);
    snprintf(yaml_d, sizeof(yaml_d),
             "  create_replica_methods: [broken, copy]\n"
             "  broken: {command: %s/broken}\n  copy: {command: %s/copy, speed: fast}\n",
             folder, folder);
    snprintf(yaml_e, sizeof(yaml_e),
             "bootstrap:\n  method: past\n  past:\n    command: %s/restore %d\n"
             "    recovery_conf: {restore_command: /bin/false, recovery_target: immediate}\n",
             folder, port);
    pg_node_init(&c, "c", port, folder, yaml_c);
    pg_node_init(&d, "d", loopback_free_port(), folder, yaml_d);
    pg_node_init(&e, "e", loopback_free_port(), folder, yaml_e);
    loop = loop_new();
    pg_node_open(&c, loop, settings);
    pg_node_open(&d, loop, settings);
    pg_node_open(&e, loop, settings);
    bootstrap();
    clone();
    restore();
    fail_to_start();
    pg_node_close(&c);
    pg_node_close(&d);
    pg_node_close(&e);
    loop_free(loop);
}
END_TEST

static void write_scripts(void)
{
    char text[1024];
    /* A quoted word of the command, then --scope, --datadir, --locale. */
    write_script("make", "#!/bin/sh\nset -e\n[ \"$1\" = 'two words' ]; [ \"$2\" = --scope=demo ]\n"
                         "[ \"$4\" = --locale=C ]\nhere=$(dirname \"$0\")\n"
                         "printf %s \"super'se\\\\cret\" >\"$here/pw\"\n"
                         "initdb -D \"${3#--datadir=}\" -U postgres --pwfile=\"$here/pw\" -A "
                         "scram-sha-256 --locale=C\n");
    write_script("after", "#!/bin/sh\nset -e\npsql -X -w \"$2\" -c \"CREATE TABLE made_by_user AS "
                          "SELECT '$1' AS word FROM (SELECT count(*) FROM wanted) AS n\"\n");
    write_script("restore",
                 "#!/bin/sh\nPGPASSWORD=rep pg_basebackup -D \"${3#--datadir=}\" -X stream "
                 "-c fast -d \"host=127.0.0.1 port=$1 user=replicator\"\n");
    snprintf(text, sizeof(text), "#!/bin/sh\ntouch %s/first-was-tried\nexit 3\n", folder);
    write_script("broken", text);
    snprintf(text, sizeof(text),
             "#!/bin/sh\nset -e\ntouch %s/second-was-tried\nfor a; do case $a in\n"
             "--datadir=*) data=${a#*=};; --connstring=*) conn=${a#*=};; --speed=*) "
             "speed=${a#*=};;\nesac; done\npg_basebackup -D \"$data\" -d \"$conn\" -X stream -c "
             "$speed -w\n",
             folder);
    write_script("copy", text);
}

/* pgbackrest restore with no_params fills what its own file names, and is content: the next one is tried. */
START_TEST(test_method_that_makes_nothing)
{
    char yaml[512], script[1024], version[LIMIT_PATH];
    struct pg_node n;
    struct pg_node *const peers[] = { &n, NULL };
    const struct step step = { .kind = STEP_BASE_BACKUP, .name = "n" };
    (void)snprintf(yaml, sizeof(yaml),
                   "  create_replica_methods: [nothing, mine]\n"
                   "  nothing: {command: /bin/true, no_params: true}\n"
                   "  mine: {command: %s/mine, no_params: true}\n",
                   folder);
    pg_node_init(&n, "n", loopback_free_port(), folder, yaml);
    (void)snprintf(script, sizeof(script),
                   "#!/bin/sh\nmkdir %s/data.new/data && echo 17 >%s/data.new/data/PG_VERSION\n",
                   n.folder, n.folder);
    write_script("mine", script);
    loop = loop_new();
    pg_node_open(&n, loop, settings);
    await(&n, pg_node_is_down, "looked at");
    pg_node_look(&n, peers);
    ck_assert_msg(pg_node_step(&n, &step) == ERR_OK, "%s", n.err.text);
    (void)snprintf(version, sizeof(version), "%s/data/PG_VERSION", n.folder);
    ck_assert(file_exists(version));
    pg_node_close(&n);
    loop_free(loop);
}
END_TEST

int main(void)
{
    if (!pg_node_become_postgres()) {
        fputs("no PostgreSQL, or no user for it\n", stderr);
        return EXIT_FAILURE;
    }
    snprintf(folder, sizeof(folder), "/tmp/pgvigil-users-%d", (int)getpid());
    if (mkdir(folder, 0700) != 0)
        return EXIT_FAILURE;
    write_scripts();
    log_open("test", getenv("PG_TEST_VERBOSE") != NULL ? LOG_LEVEL_DEBUG : LOG_LEVEL_ERROR, false);
    Suite *suite = suite_create("users_commands");
    TCase *quick = tcase_create("no server");
    tcase_add_test(quick, test_method_that_makes_nothing);
    suite_add_tcase(suite, quick);
    TCase *tcase = suite_add_slow(suite, "real servers", 110);
    tcase_add_test(tcase, test_users_commands);
    int status = suite_run(suite);
    (void)dir_remove(folder, NULL);
    return status;
}
