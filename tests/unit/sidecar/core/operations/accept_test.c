/* S6: what a member says of itself, and whom a person's accept must not pass over. */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "sidecar/core/operations/accept.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static struct view view;

static struct leading leads(void)
{
    return own_leadership_status(&view, &view.lease, view.now);
}

START_TEST(says_what_it_is)
{
    view_of_leader(&view);
    ck_assert_int_eq(leads().by, LEADING_LEASE);
    ck_assert_int_eq(leads().create_revision, VIEW_KEY_REVISION);
    view.lease.failsafe_until = view.lease.held_until;
    ck_assert_int_eq(leads().by, LEADING_FAILSAFE);
    view.lease.fencing_suspended = true; /* the live lease tells it before the view does */
    ck_assert_int_eq(leads().by, LEADING_NO_DEADLINE);
    view.lease.fencing_suspended = false;
    view.guard.fencing_suspended = true;
    ck_assert_int_eq(leads().by, LEADING_NO_DEADLINE);
    view_of_leader(&view);
    view.now = mono_add(view.now, 2 * VIEW_TTL_MS); /* the lease has ended, Postgres runs */
    ck_assert_int_eq(leads().by, LEADING_ENDING);
    view_of_lost_postmaster(&view); /* the key is ours: it may be started again */
    ck_assert_int_eq(leads().by, LEADING_LEASE);
    view.lease.owns_key = false;
    view.lease.keyless = true; /* so it may where the key has vanished and bars nobody */
    ck_assert_int_eq(leads().by, LEADING_FAILSAFE);
    view_of_standby(&view);
    ck_assert_int_eq(leads().by, LEADING_NO);
    view_of_stopped(&view);
    ck_assert_int_eq(leads().by, LEADING_NO);
    view.guard.connected = false; /* nobody knows what runs */
    ck_assert_int_eq(leads().by, LEADING_UNKNOWN);
    view.guard.dead = true;
    ck_assert_int_eq(leads().by, LEADING_NO);
}
END_TEST

START_TEST(names_and_back)
{
    for (int by = 0; by < LEADING_MAX; by++)
        ck_assert_int_eq(leadership_basis_from_name(leadership_basis_name((enum leading_by)by)),
                         by);
    ck_assert_int_eq(leadership_basis_from_name("potato"), LEADING_UNKNOWN);
}
END_TEST

/* Is a's accept refused because of b, and with these words? */
static void judged(enum leading_by by, int64_t create_revision, const char *refusal)
{
    struct accept_answer answers[] = { { "c", { LEADING_NO, 0 }, false },
                                       { "b", { by, create_revision }, false } };
    char why[ACCEPT_REASON_MAX] = "";
    bool allowed = etcd_accept_is_safe(&view, answers, 2, why);
    ck_assert_msg(allowed == (refusal == NULL), "%s", why);
    if (refusal != NULL)
        ck_assert_msg(strstr(why, refusal) != NULL, "%s", why);
}

/* b led when etcd was lost; the etcd that is there now shows no leader, or another one. */
START_TEST(unseen_primary_refuses)
{
    view_of_leaderless(&view);
    view.dcs.same_cluster = false;
    judged(LEADING_NO, 0, NULL);
    judged(LEADING_FAILSAFE, VIEW_KEY_REVISION, "b is running as primary (failsafe_mode)");
    judged(LEADING_NO_DEADLINE, VIEW_KEY_REVISION, "b is running as primary (pause)");
    judged(LEADING_LEASE, VIEW_KEY_REVISION, "pgvigilctl accept b");
    judged(LEADING_ENDING, 0, "b is running as primary but");
    judged((enum leading_by)(LEADING_MAX + 1), 0,
           "b is running as primary but"); /* by whatever else */
    view_of_standby(&view);
    view.dcs.leader[0] = 'd'; /* a recreated etcd can reach the same revision by chance */
    judged(LEADING_LEASE, view.dcs.leader_create_revision, "unknown to this etcd");
}
END_TEST

/* The second member accepts once the first one leads: that one is in this etcd. */
START_TEST(leader_of_this_etcd_does_not)
{
    view_of_standby(&view);
    judged(LEADING_LEASE, view.dcs.leader_create_revision, NULL);
    judged(LEADING_ENDING, view.dcs.leader_create_revision, NULL);
    judged(LEADING_LEASE, view.dcs.leader_create_revision + 1, "unknown to this etcd");
    judged(LEADING_FAILSAFE, view.dcs.leader_create_revision, "unknown to this etcd");
    judged(LEADING_NO_DEADLINE, view.dcs.leader_create_revision, "unknown to this etcd");
    view.dcs.holder = (struct lease_holder){
        .exists = true, .lease_id = 1, .fencing_suspended = true, .name = "b"
    };
    judged(LEADING_NO_DEADLINE, 0, NULL); /* L8: the mark bars everybody */
    view.dcs.holder.released = true;
    judged(LEADING_NO_DEADLINE, 0, "unknown to this etcd");
    view.dcs.holder.released = false;
    view.dcs.holder.name[0] = 'd'; /* that mark goes when d has seen the pause end */
    judged(LEADING_NO_DEADLINE, 0, "unknown to this etcd");
}
END_TEST

START_TEST(silence_refuses_until_a_person_knows)
{
    view_of_leaderless(&view);
    struct accept_answer answer = { "b", { LEADING_UNKNOWN, 0 }, false };
    char why[ACCEPT_REASON_MAX] = "";
    ck_assert(!etcd_accept_is_safe(&view, &answer, 1, why));
    ck_assert_ptr_nonnull(strstr(why, "whether b is running"));
    ck_assert_ptr_nonnull(strstr(why, "--dead b"));
    answer.known_dead = true;
    ck_assert(etcd_accept_is_safe(&view, &answer, 1, why));
    answer.leading.by = LEADING_NO_DEADLINE; /* it lives, whatever was said */
    ck_assert(!etcd_accept_is_safe(&view, &answer, 1, why));
    (void)text_copy(answer.name, LIMIT_NAME, "a"); /* ourselves, by another address */
    ck_assert(etcd_accept_is_safe(&view, &answer, 1, why));
    ck_assert(etcd_accept_is_safe(&view, NULL, 0, why));
}
END_TEST

/* Nobody is asked twice, by whatever name or address he is known. */
START_TEST(each_member_once)
{
    struct known_members members = { .n = 0 };
    ck_assert(known_members_add(&members, "a", "http://a:8008/patroni"));
    ck_assert(!known_members_add(&members, "a", "http://elsewhere:8008/patroni"));
    ck_assert(!known_members_add(&members, "data-a", "http://a:8008/patroni"));
    ck_assert(known_members_add(&members, "b", "")); /* no address: each is to be spoken for */
    ck_assert(known_members_add(&members, "c", ""));
    ck_assert_uint_eq(members.n, 3);
    ck_assert_str_eq(members.member[0].api_url, "http://a:8008/patroni");
    ck_assert_str_eq(members.member[2].name, "c");
    members.n = LIMIT_MEMBERS;
    ck_assert(!known_members_add(&members, "d", "http://d:8008/patroni"));
}
END_TEST

START_TEST(an_empty_member_starts_only_a_new_cluster)
{
    char why[ACCEPT_REASON_MAX];
    view = (struct view){ .pg.dir = DATA_DIR_EMPTY, .dcs.same_cluster = true };
    ck_assert(!accept_starts_nothing(&view, why));
    view.dcs.config_mod_revision = 3;
    view.pg.repository = true;
    ck_assert(accept_starts_nothing(&view, why) && strstr(why, "--accept predecessor") != NULL);
    view.dcs.config_mod_revision = 0;
    view.pg.repository = false;
    view.dcs.initialize = 7;
    ck_assert(accept_starts_nothing(&view, why) && strstr(why, "pgvigilctl restore") == NULL);
    view.pg.repository = true;
    ck_assert(accept_starts_nothing(&view, why) && strstr(why, "pgvigilctl restore") != NULL);
    (void)text_copy(view.dcs.with_data, LIMIT_NAME, "b");
    ck_assert(accept_starts_nothing(&view, why) && strstr(why, "pgvigilctl restore") == NULL);
    view.dcs.leader_exists = true;
    ck_assert(!accept_starts_nothing(&view, why));
    view.dcs.leader_exists = false;
    view.pg.dir = DATA_DIR_VALID;
    ck_assert(!accept_starts_nothing(&view, why));
}
END_TEST

START_TEST(the_remedy_for_lost_data_begins_with_what_blocks_a_restore)
{
    view_of_stopped(&view);
    view.pg.repository = view.policy.pause = true;
    ck_assert_ptr_nonnull(strstr(lost_data_remedy(&view), "pgvigilctl resume"));
    view.dcs.same_cluster = false;
    ck_assert_ptr_nonnull(strstr(lost_data_remedy(&view), "pgvigilctl accept"));
    view.policy.standby_cluster = true;
    ck_assert_ptr_null(strstr(lost_data_remedy(&view), "pgvigilctl restore"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("accept");
    TCase *tcase = tcase_create("core");
    tcase_add_test(tcase, says_what_it_is);
    tcase_add_test(tcase, names_and_back);
    tcase_add_test(tcase, unseen_primary_refuses);
    tcase_add_test(tcase, leader_of_this_etcd_does_not);
    tcase_add_test(tcase, silence_refuses_until_a_person_knows);
    tcase_add_test(tcase, each_member_once);
    tcase_add_test(tcase, an_empty_member_starts_only_a_new_cluster);
    tcase_add_test(tcase, the_remedy_for_lost_data_begins_with_what_blocks_a_restore);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
