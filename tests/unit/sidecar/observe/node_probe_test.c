/* Probes of a port on this machine that accepts, refuses or ignores them. */
#include "sidecar/observe/node_probe.h"

#include <arpa/inet.h>
#include <check.h>
#include <stdio.h>
#include <sys/socket.h>

#include "base/text.h"
#include "sidecar/core/sync/sync.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

enum port { FALLS_SILENT, NEVER_ANSWERS, ACCEPTS, REFUSES, NO_ADDRESS, N_PORTS };

static struct view view;

/* The kernel drops the connections to a port whose queue is full, as it is after one with a backlog of 0. */
static int open_port(enum port kind)
{
    struct sockaddr_in address = { .sin_family = AF_INET,
                                   .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    socklen_t size = sizeof(address);
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    ck_assert(bind(fd, (struct sockaddr *)&address, size) == 0 &&
              getsockname(fd, (struct sockaddr *)&address, &size) == 0);
    if (kind != REFUSES)
        ck_assert_int_eq(listen(fd, kind == ACCEPTS ? 100 : 0), 0);
    if (kind == NEVER_ANSWERS)
        ck_assert_int_eq(
            connect(socket(AF_INET, SOCK_STREAM, 0), (struct sockaddr *)&address, size), 0);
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

START_TEST(only_silence_counts)
{
    struct node_probes *probes = node_probes_new();
    view_of_leader(&view);
    struct peer *peer = view_edit_peer(&view, "b");
    (void)snprintf(peer->member.api_url, sizeof(peer->member.api_url), "http://b:%d/patroni",
                   open_port((enum port)_i));
    ck_assert(text_copy(view_edit_walsender(&view, "b")->address, LIMIT_NAME,
                        _i == NO_ADDRESS ? "a Unix socket" : "127.0.0.1"));
    view.policy.short_lease_ms = 2000;
    view.pg.primary.waiters = 1;
    peer->progress_at = mono_add(view.now, -2000);
    ck_assert_uint_eq(after_rounds(probes, 20, 1), 0);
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

int main(void)
{
    Suite *suite = suite_create("observe/node_probe");
    TCase *tests = tcase_create("probes");
    tcase_add_loop_test(tests, only_silence_counts, 0, N_PORTS);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
