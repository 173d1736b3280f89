/* Which changes of tls.mode the controller applies. */
#include <check.h>

#include "controller/core/tls_gate.h"
#include "tests/unit/support/suite.h"

static struct tls_gate gate(const char *mode, enum tls_stage stage, bool https, const char *problem)
{
    struct tls_survey survey = { 0 };
    tls_survey_add(&survey, &(struct tls_report){ .stage = stage, .https = https });
    return tls_gate_decide(tls_mode_from_name(mode), &survey, problem);
}

static bool passes(struct tls_gate decided)
{
    return decided.refusal == NULL && decided.pending == NULL && !decided.holds_settings;
}

static bool refuses(struct tls_gate decided)
{
    return decided.refusal != NULL && decided.holds_settings;
}

START_TEST(unchanged_modes_pass)
{
    ck_assert(passes(gate(NULL, TLS_STAGE_NONE, true, "")));
    ck_assert(passes(gate("later", TLS_STAGE_ON, true, "")));
    ck_assert(passes(gate("off", TLS_STAGE_OFFERED, false, "")));
    ck_assert(passes(gate("auto", TLS_STAGE_NONE, false, "")));
    ck_assert(passes(gate("auto", TLS_STAGE_ON, false, "")));
    ck_assert(passes(gate("require", TLS_STAGE_ON, false, "")));
    ck_assert(passes(gate("make", TLS_STAGE_ON, true, "")));
}
END_TEST

START_TEST(tls_is_not_turned_off)
{
    ck_assert(refuses(gate("off", TLS_STAGE_VERIFIED, false, "")));
    ck_assert(refuses(gate("inherited", TLS_STAGE_NONE, true, "")));
    ck_assert(refuses(gate("auto", TLS_STAGE_NONE, true, "")));
    ck_assert(refuses(gate("require", TLS_STAGE_ON, true, "")));
}
END_TEST

START_TEST(settings_and_rollout_wait_for_the_members)
{
    ck_assert(gate("make", TLS_STAGE_OFFERED, false, "").holds_settings);
    ck_assert(!gate("make", TLS_STAGE_VERIFIED, false, "").holds_settings);
    ck_assert(!gate("make", TLS_STAGE_NONE, true, "").holds_settings);
    ck_assert_ptr_nonnull(gate("require", TLS_STAGE_VERIFIED, false, "").pending);
    ck_assert_ptr_nonnull(gate("make", TLS_STAGE_ON, false, "").pending);
}
END_TEST

START_TEST(bad_certificates_are_not_rolled_out)
{
    ck_assert(refuses(gate("given", TLS_STAGE_NONE, false, "missing")));
    ck_assert(refuses(gate("require", TLS_STAGE_PLAIN, false, "foreign")));
    ck_assert(passes(gate("auto", TLS_STAGE_PLAIN, false, "foreign")));
    ck_assert(passes(gate("given", TLS_STAGE_ON, true, "expired")));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("tls_gate");
    TCase *tcase = tcase_create("tls_gate");
    tcase_add_test(tcase, unchanged_modes_pass);
    tcase_add_test(tcase, tls_is_not_turned_off);
    tcase_add_test(tcase, settings_and_rollout_wait_for_the_members);
    tcase_add_test(tcase, bad_certificates_are_not_rolled_out);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
