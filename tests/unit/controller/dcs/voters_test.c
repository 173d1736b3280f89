/* With three real etcd members. libcurl resolves names below "localhost" itself. */
#include "controller/dcs/voters.h"

#include <check.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "tests/unit/support/etcd_server.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"
#include "json/json.h"

static const char *const names[] = { "db-0", "db-1", "db-witness" };
static struct loop *loop;
static struct voters *voters;

/* `arg` has a '+' for each member that votes. */
static bool are_voting(void *arg)
{
    char found[] = "---";
    voters_poll(voters, loop_now(loop));
    const struct voters_view seen = voters_current_view(voters, loop_now(loop));
    for (int i = 0; i < 3; i++)
        if (names_has(&seen.voting, names[i]))
            found[i] = '+';
    return seen.known && strcmp(found, arg) == 0;
}

START_TEST(only_a_member_that_sees_a_leader_votes)
{
    static char all[] = "+++", two[] = "+-+", none[] = "---";
    struct etcd_cluster cluster;
    char urls[3][LIMIT_URL];
    json_setup();
    http_setup();
    loop = loop_new();
    etcd_cluster_start(&cluster, loop, 3, NULL);
    for (int i = 0; i < 3; i++)
        (void)snprintf(urls[i], sizeof(urls[i]), "http://%s.localhost:%d", names[i],
                       cluster.servers[i].client_port);
    const char *const endpoints[] = { urls[0], urls[1], urls[2], NULL };
    struct http *http = http_new(loop, 5000);
    struct etcd *etcd = etcd_new(loop, http, &(struct etcd_config){ .endpoints = endpoints });
    voters = voters_new(etcd);
    ck_assert(!voters_current_view(voters, loop_now(loop)).known);
    ck_assert(until(loop, are_voting, all, 30000));
    ck_assert(!voters_current_view(voters, mono_add(loop_now(loop), 10000)).known);
    etcd_server_signal(&cluster, 1, SIGSTOP);
    ck_assert(until(loop, are_voting, two, 30000));
    etcd_server_kill(&cluster, 2);
    ck_assert(until(loop, are_voting, none, 30000));
    voters_free(voters);
    etcd_free(etcd);
    http_free(http);
    etcd_cluster_stop(&cluster);
    loop_free(loop);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("voters");
    tcase_add_test(suite_add_slow(suite, "etcd", 100), only_a_member_that_sees_a_leader_votes);
    return suite_run(suite);
}
