/* Which of a person's orders are refused (E4). */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "sidecar/etcd_member/recover.h"
#include "tests/unit/support/suite.h"
#include "json/json.h"

enum { SELF, OTHER, WITNESS, N };

static struct member_view view;
static struct recovery recovery;

/* n1 has data and a mark of its cluster; its etcd runs and hears nobody. The others are silent. */
static void setup(void)
{
    static const char *const names[N] = { "n1", "n2", "w" };
    memset(&view, 0, sizeof(view));
    recovery = RECOVERY_NONE;
    view.n = N;
    for (size_t at = 0; at < N; at++)
        (void)text_copy(view.peers[at].name, LIMIT_NAME, names[at]);
    view.peers[SELF].answered = view.disk_known = view.guard.connected = true;
    view.peers[SELF].status = (struct member_peer_status){
        .data = true, .marker = true, .cluster_id = 0xc1, .member_id = 1, .running = true
    };
    view.me = (struct member_self){ .answers = true, .id = 1, .cluster_id = 0xc1 };
}

/* "": the order would be taken. */
static void expect(bool join, bool force, const char *refusal)
{
    auto_text struct text body = text_new(LIMIT_LOG_LINE * 4);
    struct recovery_request order = { .member = "n1", .join = join, .force = force };
    if (refusal[0] != '\0') {
        ck_assert_int_eq(recovery_request(&recovery, &view, order, view.now, &body), 409);
        ck_assert_msg(strstr(text_str(&body), refusal) != NULL, "%s", text_str(&body));
        return;
    }
    order.only_check = true;
    ck_assert_int_eq(recovery_request(&recovery, &view, order, view.now, &body), 200);
    ck_assert_msg(strstr(text_str(&body), "\"refused\": null") != NULL, "%s", text_str(&body));
}

/* Only this member is cut off: nothing makes it found a second cluster beside the others. */
START_TEST(beside_a_quorum)
{
    view.peers[OTHER].answered = true;
    view.peers[OTHER].status = (struct member_peer_status){ .data = true, .voter = true };
    expect(false, false, "second cluster");
    expect(false, true, "second cluster");
    expect(true, false, "");
    view.peers[OTHER].answered = false;
    view.list.current = true; /* their etcd says it where their sidecars are silent */
    expect(false, true, "second cluster");
    expect(true, false, "");
}
END_TEST

/* The others are lost, or say that they have no quorum either. */
START_TEST(without_a_quorum)
{
    expect(false, false, "");
    expect(true, true, "no reachable member");
    view.peers[OTHER].answered = true;
    view.peers[OTHER].status = (struct member_peer_status){ .data = true, .running = true };
    expect(false, false, "n2 is reachable and has etcd data");
    expect(false, true, "");
    view.peers[OTHER].status.rebuilding = true; /* two orders at once */
    expect(false, true, "n2 is already rebuilding");
}
END_TEST

/* What comes back by itself needs no order. */
START_TEST(not_needed)
{
    view.me.leader = 2;
    expect(false, true, "nothing to recover");
    expect(true, true, "nothing to recover");
    view.peers[OTHER].answered = true; /* … but there are two */
    view.peers[OTHER].status =
        (struct member_peer_status){ .voter = true, .leader = 3, .generation = 1 };
    expect(false, true, "nothing to recover");
    expect(true, false, "");
    view.peers[OTHER].answered = false;
    view.me = (struct member_self){ .answers = false };
    view.list.current = true;
    view.list.cluster_id = 0xc1;
    view.peers[SELF].status.data = false;
    expect(true, true, "join it automatically");
    view.list.cluster_id = 0xc2; /* not with the mark of another cluster */
    expect(true, false, "");
}
END_TEST

static void agree(bool agreed, enum member_request wanted)
{
    recovery.agreed = agreed;
    recovery.request = MEMBER_REQUEST_REBUILD;
    recovery_update_view(&recovery, &view);
    ck_assert_int_eq(recovery.request, wanted);
    ck_assert_int_eq(view.request, wanted);
}

/* A quorum that comes back while etcd still ends here is not made an end of. */
START_TEST(given_up)
{
    struct member_peer *other = &view.peers[OTHER];
    agree(false, MEMBER_REQUEST_REBUILD);
    other->answered = other->status.rebuilding = true;
    agree(false, MEMBER_REQUEST_NONE);
    agree(true, MEMBER_REQUEST_REBUILD); /* it was ordered after us, and gives way itself */
    other->status = (struct member_peer_status){ .voter = true };
    agree(false, MEMBER_REQUEST_NONE);
    agree(true, MEMBER_REQUEST_NONE);
    view.awaits_peers = true;
    agree(true, MEMBER_REQUEST_REBUILD); /* the order is not carried out meanwhile */
}
END_TEST

int main(void)
{
    json_setup();
    Suite *suite = suite_create("recover");
    TCase *tcase = tcase_create("orders");
    tcase_add_checked_fixture(tcase, setup, NULL);
    tcase_add_test(tcase, beside_a_quorum);
    tcase_add_test(tcase, without_a_quorum);
    tcase_add_test(tcase, not_needed);
    tcase_add_test(tcase, given_up);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
