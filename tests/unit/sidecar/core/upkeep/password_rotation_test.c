#include "sidecar/core/upkeep/password_rotation.h"

#include <check.h>

#include "tests/unit/support/suite.h"

static const struct {
    const char *name;
    struct password_facts facts;
    enum password_action move;
} cases[] = {
    { "the new password has arrived by replication",
      { .in_force = true, .changed = true },
      PASSWORD_ACCEPT },
    { "a standby has the new file first",
      { .from_file = true, .changed = true, .has_previous = true },
      PASSWORD_FOLLOW },
    { "a new file, or restored data",
      { .leads = true, .from_file = true, .changed = true },
      PASSWORD_SET },
    { "a new password in the YAML file",
      { .leads = true, .changed = true, .has_previous = true },
      PASSWORD_SET },
    { "the YAML file never had the server's password",
      { .leads = true, .changed = true },
      PASSWORD_LEAVE },
    { "set by hand, without a password file",
      { .leads = true, .differs_ms = PASSWORD_PROPAGATION_MS },
      PASSWORD_LEAVE },
    { "the superuser's was set by hand before an upgrade",
      { .leads = true, .from_file = true, .foreign = true, .differs_ms = PASSWORD_PROPAGATION_MS },
      PASSWORD_LEAVE },
    { "then its file changes",
      { .leads = true, .from_file = true, .foreign = true, .changed = true },
      PASSWORD_SET },
    { "promoted before the new file arrived",
      { .leads = true, .from_file = true, .differs_ms = PASSWORD_PROPAGATION_MS - 1 },
      PASSWORD_WAIT },
    { "no new file has arrived",
      { .leads = true, .from_file = true, .differs_ms = PASSWORD_PROPAGATION_MS },
      PASSWORD_SET },
};

START_TEST(only_a_newer_password_is_set_at_once)
{
    ck_assert_msg(password_action(&cases[_i].facts) == cases[_i].move, "%s", cases[_i].name);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("password_rotation");
    TCase *tcase = tcase_create("password_rotation");
    tcase_add_loop_test(tcase, only_a_newer_password_is_set_at_once, 0,
                        sizeof(cases) / sizeof(cases[0]));
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
