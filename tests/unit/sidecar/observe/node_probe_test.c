/* Probes of a port on this machine that accepts, refuses or ignores them. */
#include "sidecar/observe/node_probe.h"

#include <arpa/inet.h>
#include <check.h>
#include <linux/filter.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/text.h"
#include "sidecar/core/sync/sync.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

enum port { FALLS_SILENT, NEVER_ANSWERS, ACCEPTS, FILLS_QUEUE, REFUSES, NO_ADDRESS, N_PORTS };

static struct view view;
static int listener;

static void drop_packets(int fd)
{
    struct sock_filter none = BPF_STMT(BPF_RET | BPF_K, 0);
    const struct sock_fprog filter = { 1, &none };
    ck_assert_int_eq(setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof(filter)), 0);
}

/* As on a lost node, neither new nor established connections get a reply. */
static void fall_silent(void)
{
    drop_packets(listener);
    for (int fd; (fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC)) >= 0;)
        drop_packets(fd);
}

/* With a backlog of 0, the first connection fills the queue, and the kernel drops the others. */
static int open_port(enum port kind)
{
    struct sockaddr_in address = { .sin_family = AF_INET,
                                   .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    socklen_t size = sizeof(address);
    listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    ck_assert(bind(listener, (struct sockaddr *)&address, size) == 0 &&
              getsockname(listener, (struct sockaddr *)&address, &size) == 0);
    if (kind != REFUSES)
        ck_assert_int_eq(listen(listener, kind == FILLS_QUEUE ? 0 : 100), 0);
    if (kind == NEVER_ANSWERS)
        fall_silent();
    return ntohs(address.sin_port);
}

static unsigned after_rounds(struct node_probes *probes, unsigned rounds, int64_t ms)
{
    for (unsigned i = 0; i < rounds; i++) {
        view.now = mono_add(view.now, ms);
        node_probes_update(probes, &view);
    }
    return view.dcs.peers[0].unanswered_probes;
}

static struct peer *probed_standby(enum port kind)
{
    view_of_leader(&view);
    struct peer *peer = view_edit_peer(&view, "b");
    (void)snprintf(peer->member.api_url, sizeof(peer->member.api_url), "http://b:%d/patroni",
                   open_port(kind));
    ck_assert(text_copy(view_edit_walsender(&view, "b")->address, LIMIT_NAME,
                        kind == NO_ADDRESS ? "a Unix socket" : "127.0.0.1"));
    view.policy.short_lease_ms = 2000;
    return peer;
}

START_TEST(only_silence_counts)
{
    struct node_probes *probes = node_probes_new();
    struct peer *peer = probed_standby((enum port)_i);
    view.pg.primary.waiters = 1;
    peer->progress_at = mono_add(view.now, -2000);
    ck_assert_uint_eq(after_rounds(probes, 20, 1), 0);
    if (_i == FALLS_SILENT)
        fall_silent();
    ck_assert_int_eq(after_rounds(probes, 30, SYNC_PROBE_MS) >= SYNC_PROBES, _i == FALLS_SILENT);
    view.pg.primary.waiters = 0;
    view.dcs.sync.standbys.n = 0;
    (void)after_rounds(probes, 2, SYNC_PROBE_MS);
    ck_assert_int_eq(sync_may_join(&view, peer), _i != FALLS_SILENT);
    view_edit_walsender(&view, "b")->flush++;
    ck_assert_uint_eq(after_rounds(probes, 1, 1), 0);
    node_probes_free(probes);
}
END_TEST

/* The server closes silent connections, and may hang just afterwards. */
START_TEST(a_kept_connection_is_replaced_before_the_server_closes_it)
{
    struct node_probes *probes = node_probes_new();
    struct peer *peer = probed_standby(ACCEPTS);
    ck_assert_uint_eq(after_rounds(probes, 9, 1000), 0);
    ck_assert_int_eq(close(accept4(listener, NULL, NULL, SOCK_CLOEXEC)), 0);
    drop_packets(listener);
    view.pg.primary.waiters = 1;
    peer->progress_at = mono_add(view.now, -2000);
    ck_assert_uint_lt(after_rounds(probes, 30, SYNC_PROBE_MS), SYNC_PROBES);
    fall_silent();
    ck_assert_uint_ge(after_rounds(probes, 30, SYNC_PROBE_MS), SYNC_PROBES);
    node_probes_free(probes);
}
END_TEST

START_TEST(the_leader_is_probed_at_the_address_of_its_short_lease)
{
    struct node_probes *probes = node_probes_new();
    view_of_standby(&view);
    (void)snprintf(view.dcs.peers[0].member.api_url, LIMIT_URL, "http://b:%d/patroni",
                   open_port(FALLS_SILENT));
    view.memory.grant = (struct short_grant){ .revision = 5,
                                              .length_ms = 1000,
                                              .heard_at = mono_add(view.now, -1000),
                                              .address = "127.0.0.1" };
    ck_assert_uint_eq(after_rounds(probes, 20, 1), 0);
    fall_silent();
    ck_assert_uint_ge(after_rounds(probes, 30, SYNC_PROBE_MS), SYNC_PROBES);
    (void)snprintf(view.dcs.peers[0].member.api_url, LIMIT_URL, "http://b:%d/patroni",
                   open_port(ACCEPTS));
    ck_assert_uint_eq(after_rounds(probes, 1, 1), 0);
    node_probes_free(probes);
}
END_TEST

START_TEST(a_member_without_a_port_or_a_stream_is_never_lost)
{
    struct node_probes *probes = node_probes_new();
    probed_standby(NEVER_ANSWERS)->progress_at = mono_add(view.now, -2000);
    view.pg.primary.waiters = 1;
    text_copy(view.dcs.peers[0].member.api_url, sizeof(view.dcs.peers[0].member.api_url),
              "http://b/patroni");
    ck_assert_uint_eq(after_rounds(probes, 30, 10000), 0);
    text_copy(view.dcs.peers[0].member.api_url, sizeof(view.dcs.peers[0].member.api_url), "");
    ck_assert_uint_eq(after_rounds(probes, 30, 10000), 0);
    view.pg.n_walsenders = 0;
    ck_assert_uint_eq(after_rounds(probes, 1, 1), 0);
    node_probes_free(probes);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("observe/node_probe");
    TCase *tests = tcase_create("probes");
    tcase_add_loop_test(tests, only_silence_counts, 0, N_PORTS);
    tcase_add_test(tests, a_kept_connection_is_replaced_before_the_server_closes_it);
    tcase_add_test(tests, the_leader_is_probed_at_the_address_of_its_short_lease);
    tcase_add_test(tests, a_member_without_a_port_or_a_stream_is_never_lost);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
