/* hostaddr in primary_conninfo, with real PostgreSQL and a getaddrinfo that the test controls. Only the
 * sidecar's look-ups reach it, so the standby cannot stream without the address. */
#include "base/file.h"
#include "sidecar/postgres/conf/upstream_address.h"

#include <arpa/inet.h>
#include <check.h>
#include <netdb.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/text.h"
#include "tests/unit/support/loopback.h"
#include "tests/unit/support/pg_node.h"
#include "tests/unit/support/suite.h"

#define NAME "a.pgvigil.invalid"

enum { PATIENCE_MS = 20000 };

static atomic_int lookups, dns_error;
static atomic_bool moved; /* to 127.0.0.2, where the server does not listen */

int getaddrinfo(const char *name, const char *service, const struct addrinfo *,
                struct addrinfo **ret_list)
{
    static thread_local struct sockaddr_in v4;
    static thread_local struct addrinfo entry;
    bool ours = strcmp(name, NAME) == 0;
    v4 = (struct sockaddr_in){
        .sin_family = AF_INET,
        .sin_port = htons(service != NULL ? (uint16_t)strtol(service, NULL, 10) : 0),
        .sin_addr.s_addr = htonl(INADDR_LOOPBACK + (ours && moved)),
    };
    entry = (struct addrinfo){ .ai_family = AF_INET,
                               .ai_socktype = SOCK_STREAM,
                               .ai_addrlen = sizeof(v4),
                               .ai_addr = (void *)&v4 };
    *ret_list = &entry;
    int error = ours ? dns_error : 0;
    lookups += ours;
    return error;
}

void freeaddrinfo(struct addrinfo *)
{
}

static char folder[64];
static struct loop *loop;
static struct pg_node a, b;
static struct pg_node *const peers_of_a[] = { &b, NULL };
static struct pg_node *const peers_of_b[] = { &a, NULL };
static const char settings[] = "{\"ttl\":3,\"postgresql\":{\"use_slots\":false}}";

static void run_step(struct pg_node *node, enum step_kind kind, const char *name)
{
    struct step step = { .kind = kind };
    text_copy(step.name, sizeof(step.name), name);
    pg_node_look(node, node == &a ? peers_of_a : peers_of_b);
    ck_assert_msg(pg_node_step(node, &step) == ERR_OK, "%s: %s", step_name(kind), node->err.text);
}

static bool reload_pending(struct pg_node *node, void *)
{
    pg_node_look(node, peers_of_b);
    return node->view.pg.pending_reload;
}

static void reload_when_pending(void)
{
    ck_assert(pg_node_wait(&b, reload_pending, NULL, PATIENCE_MS));
    run_step(&b, STEP_WRITE_CONF, "");
    run_step(&b, STEP_RELOAD, "");
}

static bool conninfo_has(struct pg_node *node, void *text)
{
    char value[1024];
    return strstr(pg_node_sql(node, "SHOW primary_conninfo", value, sizeof(value)), text) != NULL;
}

static void expect_conninfo(const char *text)
{
    ck_assert_msg(pg_node_wait(&b, conninfo_has, (void *)(uintptr_t)text, PATIENCE_MS), "%s", text);
}

static bool has_looked_up(struct pg_node *node, void *count)
{
    pg_node_look(node, peers_of_b);
    return lookups >= *(int *)count;
}

/* The second look-up starts only after the first one's result has been taken. */
static void wait_for_dns(void)
{
    int count = lookups + 2;
    ck_assert(pg_node_wait(&b, has_looked_up, &count, PATIENCE_MS));
}

static void setup(void)
{
    dns_error = 0;
    moved = false;
    ck_assert_int_eq(mkdir(folder, 0700), 0);
    pg_node_init(&a, "a", loopback_free_port(), folder, NULL);
    pg_node_init(&b, "b", loopback_free_port(), folder, NULL);
    loop = loop_new();
    pg_node_open(&a, loop, settings);
    pg_node_open(&b, loop, settings);
    pg_node_bootstrap(&a, peers_of_a);
    ck_assert(pg_node_wait(&b, pg_node_is_down, NULL, PATIENCE_MS));
    run_step(&b, STEP_BASE_BACKUP, "a");
    a.host = NAME;
}

static void teardown(void)
{
    pg_node_close(&a);
    pg_node_close(&b);
    loop_free(loop);
    ck_assert_int_eq(dir_remove(folder, NULL), ERR_OK);
}

START_TEST(test_follows_the_name_until_it_streams)
{
    moved = true;
    wait_for_dns();
    run_step(&b, STEP_START_STANDBY, "a");
    expect_conninfo("host='" NAME "' hostaddr='127.0.0.2'");
    moved = false;
    reload_when_pending();
    ck_assert(pg_node_wait(&b, pg_node_is_streaming, NULL, PATIENCE_MS));
    expect_conninfo("hostaddr='127.0.0.1'");
    moved = true;
    wait_for_dns();
    ck_assert(!reload_pending(&b, NULL));
}
END_TEST

START_TEST(test_address_outlives_the_sidecar_but_not_the_name)
{
    wait_for_dns();
    run_step(&b, STEP_START_STANDBY, "a");
    ck_assert(pg_node_wait(&b, pg_node_is_streaming, NULL, PATIENCE_MS));
    dns_error = EAI_AGAIN;
    pg_node_leave(&b);
    pg_node_open(&b, loop, settings);
    reload_when_pending(); /* as after every adoption */
    run_step(&b, STEP_STOP_FAST, "");
    ck_assert(pg_node_wait(&b, pg_node_is_down, NULL, PATIENCE_MS));
    run_step(&b, STEP_START_STANDBY, "a");
    ck_assert(pg_node_wait(&b, pg_node_is_streaming, NULL, PATIENCE_MS));

    dns_error = EAI_NONAME;
    run_step(&a, STEP_STOP_FAST, "");
    wait_for_dns();
    ck_assert(!reload_pending(&b, NULL));
    reload_when_pending();
    expect_conninfo("host='" NAME "' user=");
}
END_TEST

START_TEST(test_format)
{
    char list[CONF_HOSTADDR_MAX];
    hostaddr_format("", list);
    ck_assert_str_eq(list, "");
    hostaddr_format("[fe80::1],[fd00::1],10.0.0.1", list);
    ck_assert_str_eq(list, "fd00::1,10.0.0.1");
#define LONG "fd00:1111:2222:3333:4444:5555:6666:777"
    hostaddr_format("[" LONG "1],[" LONG "2],[" LONG "3],[" LONG "4]", list);
    ck_assert_str_eq(list, LONG "1," LONG "2," LONG "3");
}
END_TEST

START_TEST(test_same)
{
    ck_assert(hostaddr_same("10.0.0.1,fd00::1", "fd00::1,10.0.0.1"));
    ck_assert(hostaddr_same("", ""));
    ck_assert(!hostaddr_same("10.0.0.1", "10.0.0.11"));
    ck_assert(!hostaddr_same("10.0.0.1", "10.0.0.1,10.0.0.2"));
    ck_assert(!hostaddr_same("10.0.0.1", ""));
}
END_TEST

int main(void)
{
    if (!pg_node_become_postgres()) {
        fputs("no PostgreSQL, or no user for it\n", stderr);
        return EXIT_FAILURE;
    }
    snprintf(folder, sizeof(folder), "/tmp/pgvigil-hostaddr-%d", (int)getpid());
    Suite *suite = suite_create("upstream address");
    TCase *lists = tcase_create("lists");
    tcase_add_test(lists, test_format);
    tcase_add_test(lists, test_same);
    suite_add_tcase(suite, lists);
    TCase *servers = suite_add_slow(suite, "real servers", 110);
    tcase_add_checked_fixture(servers, setup, teardown);
    tcase_add_test(servers, test_follows_the_name_until_it_streams);
    tcase_add_test(servers, test_address_outlives_the_sidecar_but_not_the_name);
    return suite_run(suite);
}
