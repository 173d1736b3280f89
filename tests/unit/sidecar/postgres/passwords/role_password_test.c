#include "sidecar/postgres/passwords/role_password.h"

#include <check.h>

#include "tests/unit/support/suite.h"

#define OF_SECRET                                                                                  \
    "SCRAM-SHA-256$4096:MDEyMzQ1Njc4OWFiY2RlZg==$bpSY5Ze9NUH+I35LC3gVq+DpBfK46iXBxvhAKqVu9pE=:VpYlBuxyzeCI1KnctrefdljpB1mk3Gp7sBI/t11+NkQ="
#define OF_UMLAUT                                                                                  \
    "SCRAM-SHA-256$4096:MDEyMzQ1Njc4OWFiY2RlZg==$MvR47/EDbBpoagpi8WKI1iwGBxwkKceo3BxmS+5DJpA=:k9rMP+zVRJV882eIwje4cCJhkJ2gHLm1XlOZ/LZVhbg="

static const struct {
    const char *password, *stored;
    enum password_match expected;
} cases[] = {
    { "secret", OF_SECRET, PASSWORD_SAME },
    { "Secret", OF_SECRET, PASSWORD_OTHER },
    { "\u00e4 ':\\", OF_UMLAUT, PASSWORD_SAME },
    { "a\u0308 ':\\", OF_UMLAUT, PASSWORD_UNKNOWN }, /* the same after SASLprep */
    { "secret", "md56a422f785c9e20873908ce25d1736ae2", PASSWORD_SAME },
    { "other", "md56a422f785c9e20873908ce25d1736ae2", PASSWORD_OTHER },
    { "secret", NULL, PASSWORD_OTHER },
    { "secret", "", PASSWORD_OTHER },
    { "secret", "SCRAM-SHA-256$", PASSWORD_OTHER },
    { "secret", "SCRAM-SHA-256$4096:", PASSWORD_OTHER },
    { "secret", "SCRAM-SHA-256$4096:!!!!$a:b", PASSWORD_OTHER },
    { "secret", "SCRAM-SHA-256$4096:AAAA", PASSWORD_OTHER },
    { "secret", "SCRAM-SHA-256$2000000000:AAAA$a:b", PASSWORD_UNKNOWN },
};

START_TEST(a_password_is_compared_with_its_verifier)
{
    ck_assert_int_eq(password_matches("app", cases[_i].password, cases[_i].stored),
                     cases[_i].expected);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("role_password");
    TCase *tcase = tcase_create("role_password");
    tcase_add_loop_test(tcase, a_password_is_compared_with_its_verifier, 0,
                        sizeof(cases) / sizeof(cases[0]));
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
