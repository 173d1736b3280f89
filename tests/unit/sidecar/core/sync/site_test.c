/* The choice of synchronous standbys by site (S14). */
#include "sidecar/core/sync/site.h"

#include <check.h>
#include <string.h>

#include "base/text.h"
#include "cluster/sync_state.h"
#include "sidecar/core/health/alarms.h"
#include "sidecar/core/sync/follower.h"
#include "sidecar/core/sync/quorum.h"
#include "sidecar/core/sync/sync.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static struct view view;

/* One letter for each member. */
static struct names names_of(const char *letters)
{
    struct names names = { .n = 0 };
    for (; *letters != '\0'; letters++)
        names_add(&names, (const char[]){ *letters, '\0' });
    return names;
}

static void settled(const char *letters)
{
    const struct names names = names_of(letters);
    int any = view.policy.sync_quorum && names.n > 0;
    view.dcs.sync.standbys = view.pg.primary.sync_names_list = view.pg.sync_names_disk_list = names;
    view.dcs.sync.quorum = any ? (int)names.n - 1 : 0;
    view.pg.primary.sync_names_any = view.pg.sync_names_disk_any = any;
    view.pg.primary.sync_names = view.pg.sync_names_disk = sync_names_kind_for(&view, &names);
}

/* a leads in the east, in strict mode. b is in the east too, c and d are in the west, and e has no site. */
static void leads(enum cross_site rule, bool quorum, const char *standbys, const char *in_sync)
{
    const struct names names = names_of(standbys);
    view_of_leader(&view);
    view.dcs.n_peers = view.pg.n_walsenders = 0;
    view.policy.cross_site = rule;
    view.policy.sync_strict = true;
    view.policy.sync_quorum = quorum;
    copy_member_name(view.site, "east");
    for (size_t i = 0; i < names.n; i++) {
        struct member *member = &view_add_peer(&view, names.name[i])->member;
        char letter = names.name[i][0];
        copy_member_name(member->site, letter == 'b' ? "east" : letter == 'e' ? "" : "west");
        member->votes = quorum;
        view_add_walsender(&view, names.name[i]);
    }
    settled(in_sync);
}

static void expect(enum action action, const char *letters)
{
    const struct names names = names_of(letters);
    struct decision decision =
        DECIDES(&view, action == ACT_SYNC_ADD ? "sync-grow" : "sync-shrink", action);
    ck_assert(names_equal(&decision.names, &names));
    settled(letters);
}

static void expect_idle(const char *words)
{
    struct decision decision = DECIDES(&view, "idle", ACT_WAIT);
    SAYS(decision, words);
}

static const struct {
    enum cross_site rule;
    const char *standbys, *chosen, *voters;
} choices[] = {
    { CROSS_SITE_ANY, "bce", "b", "bce" },        { CROSS_SITE_REMOTE_ONLY, "bcde", "c", "cd" },
    { CROSS_SITE_LOCAL_ONLY, "ecb", "b", "b" },   { CROSS_SITE_PREFER_REMOTE, "bcde", "c", "cd" },
    { CROSS_SITE_PREFER_LOCAL, "ecb", "b", "b" }, { CROSS_SITE_PREFER_REMOTE, "b", "b", "b" },
    { CROSS_SITE_PREFER_LOCAL, "cd", "c", "c" },  { CROSS_SITE_PREFER_REMOTE, "e", "e", "e" },
};

START_TEST(the_rule_chooses_and_then_rests)
{
    for (int quorum = 0; quorum < 2; quorum++) {
        leads(choices[_i].rule, quorum, choices[_i].standbys, "");
        expect(ACT_SYNC_ADD, quorum ? choices[_i].voters : choices[_i].chosen);
        expect_idle("leading");
    }
}
END_TEST

START_TEST(strict_mode_blocks_rather_than_use_the_wrong_site)
{
    leads(CROSS_SITE_REMOTE_ONLY, _i, "be", "b");
    expect(ACT_SYNC_REMOVE, "");
    expect_idle("until a standby in another site is synchronous");
    leads(CROSS_SITE_LOCAL_ONLY, _i, "ce", "e");
    expect(ACT_SYNC_REMOVE, "");
    expect_idle("until a standby in this site is synchronous");
}
END_TEST

START_TEST(a_lost_site_stays_in_sync_and_nobody_replaces_it)
{
    leads(CROSS_SITE_REMOTE_ONLY, _i, "bc", "c");
    struct peer *lost = view_edit_peer(&view, "c");
    view.pg.primary.waiters = 1;
    lost->progress_at = mono_add(view.now, -VIEW_TTL_MS - 1);
    expect_idle("no commit is acknowledged");
    lost->has_key = false;
    expect_idle("no commit is acknowledged");
    view.pg.n_walsenders = 1;
    lost->walsender_gone = lost->progress_at;
    expect_idle("no commit is acknowledged");
}
END_TEST

/* The key of `name` expires on a quiet primary, while its WAL sender lasts. */
static void expire_key(const char *name, bool was_seen)
{
    struct follower followers[LIMIT_MEMBERS] = { 0 };
    if (was_seen)
        followers_fill_view(followers, &view.pg, view.now, &view);
    view_edit_peer(&view, name)->has_key = false;
    view_edit_peer(&view, name)->member.site[0] = '\0';
    followers_fill_view(followers, &view.pg, view.now, &view);
}

START_TEST(a_standby_without_a_key_is_judged_by_its_last_site)
{
    leads(CROSS_SITE_REMOTE_ONLY, _i, "bc", "c");
    expire_key("c", true);
    expect_idle("leading");
    leads(CROSS_SITE_REMOTE_ONLY, _i, "b", "b");
    expire_key("b", true);
    view.pg.n_walsenders = 0;
    expect(ACT_SYNC_REMOVE, "");
}
END_TEST

START_TEST(a_standby_of_unknown_site_confirms_nothing)
{
    leads(CROSS_SITE_REMOTE_ONLY, false, "c", "c");
    expire_key("c", false);
    expect(ACT_SYNC_REMOVE, "");
    leads(CROSS_SITE_PREFER_REMOTE, false, "c", "c");
    view_edit_peer(&view, "c")->has_key = false;
    expect_idle("leading");
}
END_TEST

START_TEST(a_primary_without_a_site_has_no_rule)
{
    leads(CROSS_SITE_LOCAL_ONLY, _i, "c", "c");
    view.site[0] = '\0';
    expect_idle("leading");
}
END_TEST

START_TEST(a_preferred_standby_joins_before_the_other_leaves)
{
    leads(CROSS_SITE_PREFER_REMOTE, false, "bc", "b");
    view_edit_peer(&view, "b")->member.tags.sync_priority = 9;
    expect(ACT_SYNC_ADD, "bc");
    expect(ACT_SYNC_REMOVE, "c");
    expect_idle("leading");
    leads(CROSS_SITE_PREFER_REMOTE, true, "bc", "b");
    expect(ACT_SYNC_ADD, "c");
    leads(CROSS_SITE_PREFER_REMOTE, true, "bc", "bc");
    expect(ACT_SYNC_REMOVE, "c");
}
END_TEST

START_TEST(a_preference_yields_to_a_failover_candidate)
{
    leads(CROSS_SITE_PREFER_REMOTE, _i, "bc", "b");
    view_edit_peer(&view, "c")->member.tags.nofailover = true;
    expect_idle("leading");
}
END_TEST

static const char *stall_alarm(void)
{
    static struct alarms alarms;
    memset(&alarms, 0, sizeof(alarms));
    alarms_from_view(&alarms, &view, &(struct decision){ .action = ACT_WAIT });
    return alarms.message[ALARM_SYNC_STALLED];
}

START_TEST(a_standby_in_the_wrong_site_does_not_hide_the_stall)
{
    leads(CROSS_SITE_REMOTE_ONLY, false, "b", "");
    ck_assert_str_eq(stall_alarm(), "");
    view.pg.primary.waiters = 1;
    view.pg.primary.stalled_ms = VIEW_TTL_MS;
    view_edit_peer(&view, "b")->progress_at = view.now;
    ck_assert_ptr_nonnull(strstr(stall_alarm(), "synchronous_cross_site=prefer_remote"));
}
END_TEST

START_TEST(an_extra_voter_is_taken_from_the_preferred_site)
{
    char why[LIMIT_REASON];
    view_of_leader(&view);
    text_copy(view.site, sizeof(view.site), "east");
    view.policy.cross_site = CROSS_SITE_PREFER_LOCAL;
    view.policy.sync_quorum = true;
    view_add_peer(&view, "c");
    view_add_walsender(&view, "c");
    text_copy(view.dcs.peers[1].member.site, sizeof(view.dcs.peers[1].member.site), "east");
    names_add(&view.dcs.sync.standbys, "c");
    const struct names kept = quorum_voters_to_keep(&view, why);
    ck_assert(kept.n == 1 && names_has(&kept, "c"));
}
END_TEST

START_TEST(a_standby_of_unknown_site_is_excluded_while_it_may_confirm)
{
    view_of_leader(&view);
    text_copy(view.site, sizeof(view.site), "east");
    view.policy.cross_site = CROSS_SITE_LOCAL_ONLY;
    view.dcs.peers[0].has_key = false;
    view.pg.primary.waiters = 1;
    ck_assert(site_excludes(&view, "b"));
    view.dcs.peers[0].progress_at = mono_add(view.now, -VIEW_TTL_MS);
    ck_assert(!site_excludes(&view, "b"));
    view.dcs.n_peers = 0;
    ck_assert(site_excludes(&view, "b"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("site");
    TCase *tests = tcase_create("site");
    tcase_add_loop_test(tests, the_rule_chooses_and_then_rests, 0,
                        sizeof(choices) / sizeof(choices[0]));
    tcase_add_loop_test(tests, strict_mode_blocks_rather_than_use_the_wrong_site, 0, 2);
    tcase_add_loop_test(tests, a_lost_site_stays_in_sync_and_nobody_replaces_it, 0, 2);
    tcase_add_test(tests, a_standby_of_unknown_site_confirms_nothing);
    tcase_add_loop_test(tests, a_primary_without_a_site_has_no_rule, 0, 2);
    tcase_add_test(tests, a_preferred_standby_joins_before_the_other_leaves);
    tcase_add_loop_test(tests, a_preference_yields_to_a_failover_candidate, 0, 2);
    tcase_add_test(tests, a_standby_in_the_wrong_site_does_not_hide_the_stall);
    tcase_add_loop_test(tests, a_standby_without_a_key_is_judged_by_its_last_site, 0, 2);
    tcase_add_test(tests, an_extra_voter_is_taken_from_the_preferred_site);
    tcase_add_test(tests, a_standby_of_unknown_site_is_excluded_while_it_may_confirm);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
