/* The steps of turning TLS on (E6). */
#include <check.h>
#include <string.h>

#include "sidecar/core/upkeep/tls_stage.h"
#include "tests/unit/support/suite.h"

static struct tls_view view;
static struct tls_state state;

/* A running cluster in which everybody is asked, and able, to turn TLS on. */
static void setup(void)
{
    const struct tls_report report = { .stage = TLS_STAGE_OFFERED, .ca = "a", .rest = true };
    view = (struct tls_view){ .now = { 1000 },
                              .require = true,
                              .problem = "",
                              .ca = "a",
                              .etcd_accepts = true,
                              .loaded = true,
                              .n_others = 2,
                              .others = { { "n2", report }, { "w", report } } };
    state = (struct tls_state){ .stage = TLS_STAGE_PLAIN };
}

static void others_at(enum tls_stage stage)
{
    view.others[0].report.stage = view.others[1].report.stage = stage;
}

static struct tls_state step(void)
{
    view.now.ms += TLS_STEADY_MS;
    return state = tls_next_state(state, &view);
}

static struct tls_state settle(void)
{
    (void)step();
    (void)step();
    return step();
}

static bool alarms(enum alarm_code code, const char *word)
{
    static struct alarms raised;
    raised = (struct alarms){ 0 };
    tls_raise_alarms(&state, &view, &raised);
    return alarm_active(&raised, code) && strstr(raised.message[code], word) != NULL;
}

START_TEST(each_step_waits_for_all_members)
{
    ck_assert(tls_postgres_offers_tls(&state, &view));
    ck_assert_int_eq(step().stage, TLS_STAGE_OFFERED);
    ck_assert(!tls_etcd_may_switch(&state, &view) && !alarms(ALARM_TLS_REFUSED, ""));
    ck_assert_int_eq(step().stage, TLS_STAGE_VERIFIED);
    ck_assert(!tls_etcd_may_switch(&state, &view) && alarms(ALARM_PLAINTEXT, ""));
    others_at(TLS_STAGE_VERIFIED);
    ck_assert_int_eq(settle().stage, TLS_STAGE_VERIFIED);
    ck_assert(tls_etcd_may_switch(&state, &view) && alarms(ALARM_PLAINTEXT, ""));
    view.etcd_secure = true;
    ck_assert_int_eq(step().stage, TLS_STAGE_ON);
    ck_assert(!alarms(ALARM_PLAINTEXT, ""));
}
END_TEST

START_TEST(nothing_is_verified_while_a_member_cannot_follow)
{
    view.others[1].report.stage = TLS_STAGE_NONE;
    ck_assert(settle().stage == TLS_STAGE_OFFERED && alarms(ALARM_PLAINTEXT, "for w "));
    setup();
    view.absent = "n3";
    ck_assert(settle().stage == TLS_STAGE_OFFERED && alarms(ALARM_PLAINTEXT, "n3"));
    setup();
    view.loaded = false;
    ck_assert(settle().stage == TLS_STAGE_OFFERED && !alarms(ALARM_PLAINTEXT, ""));
    setup();
    view.others[0].report.ca[0] = 'b';
    ck_assert(settle().stage == TLS_STAGE_OFFERED && alarms(ALARM_TLS_REFUSED, "n2"));
    setup();
    view.etcd_accepts = false;
    ck_assert(settle().stage == TLS_STAGE_PLAIN && alarms(ALARM_PLAINTEXT, "restart"));
    setup();
    view.problem = "expired";
    ck_assert(settle().stage == TLS_STAGE_PLAIN && alarms(ALARM_TLS_REFUSED, "expired"));
    ck_assert(!tls_postgres_offers_tls(&state, &view));
}
END_TEST

START_TEST(auto_keeps_plaintext_and_warns)
{
    view.require = false;
    view.problem = "missing";
    ck_assert(settle().stage == TLS_STAGE_PLAIN && !tls_postgres_offers_tls(&state, &view));
    ck_assert(alarms(ALARM_PLAINTEXT, "etcd") && !alarms(ALARM_TLS_REFUSED, ""));
    view.external = true;
    ck_assert(settle().stage == TLS_STAGE_PLAIN && alarms(ALARM_PLAINTEXT, "replication"));
}
END_TEST

START_TEST(auto_follows_the_cluster_and_never_goes_back)
{
    for (enum tls_stage stage = TLS_STAGE_VERIFIED; stage <= TLS_STAGE_ON; stage++) {
        setup();
        view.require = false;
        view.others[1].report.stage = stage;
        ck_assert_int_eq(step().stage, stage);
        others_at(TLS_STAGE_NONE);
        view.problem = "expired";
        ck_assert_int_eq(settle().stage, stage);
        ck_assert(tls_postgres_offers_tls(&state, &view) && alarms(ALARM_TLS_REFUSED, ""));
    }
}
END_TEST

START_TEST(older_members_offer_tls_through_the_settings)
{
    others_at(TLS_STAGE_NONE);
    view.in_settings = true;
    ck_assert_int_eq(step().stage, TLS_STAGE_VERIFIED);
}
END_TEST

START_TEST(external_etcd_has_no_switch_to_wait_for)
{
    view.external = true;
    ck_assert_int_eq(settle().stage, TLS_STAGE_VERIFIED);
    others_at(TLS_STAGE_VERIFIED);
    ck_assert_int_eq(step().stage, TLS_STAGE_ON);

    setup();
    view.external = view.new_cluster = true;
    view.require = false;
    others_at(TLS_STAGE_NONE);
    ck_assert(settle().stage == TLS_STAGE_PLAIN && !alarms(ALARM_PLAINTEXT, ""));
    others_at(TLS_STAGE_PLAIN);
    ck_assert_int_eq(step().stage, TLS_STAGE_ON);
}
END_TEST

START_TEST(rest_serves_http_until_nobody_needs_it)
{
    view.rest = true;
    view.loaded = false;
    ck_assert_int_eq(step().rest, TLS_REST_UNKNOWN);
    view.loaded = true;
    ck_assert_int_eq(step().rest, TLS_REST_HTTP); /* not verified yet */
    view.others[0].report.rest = false;
    ck_assert_int_eq(settle().rest, TLS_REST_HTTP);
    view.others[0].report.rest = true;
    view.absent = "n3";
    ck_assert_int_eq(settle().rest, TLS_REST_HTTP);
    view.absent = NULL;
    ck_assert_int_eq(settle().rest, TLS_REST_HTTPS);
    view.others[0].report.https = view.others[1].report.https = true;
    ck_assert_int_eq(step().rest, TLS_REST_HTTPS);
    ck_assert_int_eq(step().rest, TLS_REST_CLOSED);
    view.others[0].report.https = false;
    ck_assert_int_eq(settle().rest, TLS_REST_CLOSED);
}
END_TEST

START_TEST(rest_follows_the_others_at_startup)
{
    view.rest = true;
    view.others[0].report.https = true;
    ck_assert_int_eq(tls_next_state(state, &view).rest, TLS_REST_HTTPS);
    view.others[1].report.https = true;
    ck_assert_int_eq(tls_next_state(state, &view).rest, TLS_REST_CLOSED);
    view.n_others = 0;
    ck_assert_int_eq(tls_next_state(state, &view).rest, TLS_REST_HTTP);
    view.new_cluster = true;
    ck_assert_int_eq(tls_next_state(state, &view).rest, TLS_REST_CLOSED);
}
END_TEST

START_TEST(a_shared_port_takes_https_once_tls_is_verified)
{
    view.shares = true;
    state.stage = TLS_STAGE_OFFERED;
    ck_assert(!tls_takes_https(&state, &view));
    state.stage = TLS_STAGE_VERIFIED;
    ck_assert(tls_takes_https(&state, &view));
    view.shares = false;
    ck_assert(!tls_takes_https(&state, &view));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("tls_stage");
    TCase *tcase = tcase_create("tls_stage");
    tcase_add_checked_fixture(tcase, setup, NULL);
    tcase_add_test(tcase, each_step_waits_for_all_members);
    tcase_add_test(tcase, nothing_is_verified_while_a_member_cannot_follow);
    tcase_add_test(tcase, auto_keeps_plaintext_and_warns);
    tcase_add_test(tcase, auto_follows_the_cluster_and_never_goes_back);
    tcase_add_test(tcase, older_members_offer_tls_through_the_settings);
    tcase_add_test(tcase, external_etcd_has_no_switch_to_wait_for);
    tcase_add_test(tcase, rest_serves_http_until_nobody_needs_it);
    tcase_add_test(tcase, rest_follows_the_others_at_startup);
    tcase_add_test(tcase, a_shared_port_takes_https_once_tls_is_verified);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
