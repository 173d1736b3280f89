/* The scheme of a stopped etcd member, from its database. */
#include <check.h>
#include <stdio.h>

#include "base/file.h"
#include "base/limits.h"
#include "sidecar/etcd_member/stored_members.h"
#include "tests/unit/support/etcd_server.h"
#include "tests/unit/support/suite.h"

/* Debian's 3.5.16, which "make check" uses, does not write a changed member to its database. */
static bool etcd_stores_updates(struct etcd_cluster *cluster)
{
    char path[LIMIT_PATH];
    run_wait(cluster,
             (const char *const[]){ "/bin/sh", "-c",
                                    "! etcd --version | grep -Fq 3.5.16 || touch debian", NULL });
    return file_is_absent(path_join(path, cluster->dir, "debian"));
}

START_TEST(follows_the_peer_url_of_a_real_etcd)
{
    struct etcd_cluster cluster;
    struct loop *loop = loop_new();
    struct http *http = http_new(loop, 4000);
    char data[LIMIT_PATH], secure[LIMIT_URL];
    struct err err;
    bool plain = false;
    etcd_cluster_start(&cluster, loop, 1, NULL);
    struct etcd *etcd = etcd_new(loop, http, &(struct etcd_config){ .endpoints = cluster.urls });
    etcd_server_wait(&cluster, etcd, 0);
    (void)snprintf(data, sizeof(data), "%s/m0", cluster.dir);
    (void)snprintf(secure, sizeof(secure), "https%.60s", cluster.servers[0].peer_url + 4);
    for (int i = 0; i < 100 && !plain; i++) { /* etcd commits its database in batches */
        run_for(loop, 50);
        ck_assert_int_eq(stored_members_are_plain(data, secure, &plain, &err), ERR_OK);
    }
    ck_assert(plain);

    char script[1024];
    (void)snprintf(script, sizeof(script),
                   "export ETCDCTL_ENDPOINTS=%s; etcdctl member update"
                   " $(etcdctl member list | cut -d, -f1) --peer-urls=%s >/dev/null",
                   cluster.urls[0], secure);
    run_wait(&cluster, (const char *const[]){ "/bin/sh", "-c", script, NULL });
    bool stays = !etcd_stores_updates(&cluster);
    for (int i = 0; i < 100 && plain != stays; i++) {
        run_for(loop, 50);
        ck_assert_int_eq(stored_members_are_plain(data, secure, &plain, &err), ERR_OK);
    }
    ck_assert(plain == stays);
    etcd_free(etcd);
    http_free(http);
    etcd_cluster_stop(&cluster);
    loop_free(loop);

    plain = true;
    ck_assert_int_eq(stored_members_are_plain(data, secure, &plain, &err), ERR_OK);
    ck_assert(!plain);
}
END_TEST

int main(void)
{
    http_setup();
    Suite *suite = suite_create("stored_members");
    TCase *tcase = tcase_create("stored_members");
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, follows_the_peer_url_of_a_real_etcd);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
