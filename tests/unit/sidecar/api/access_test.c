#include "sidecar/api/access.h"

#include <check.h>
#include <stdlib.h>

#include "tests/unit/support/suite.h"

static const struct {
    const char *authorization;
    int64_t now_ms;
    bool granted;
} logins[] = {
    { "Basic dTpuZXc=", 999, true },                                     /* u:new */
    { "Basic dTpuZXc=", 1000, true },  { "Basic dTpvbGQ=", 999, true },  /* u:old */
    { "Basic dTpvbGQ=", 1000, false }, { "Basic eDpvbGQ=", 999, false }, /* x:old */
};

START_TEST(the_previous_password_expires)
{
    static const struct api_state state;
    const struct api_settings settings = {
        .username = "u", .password = "new", .previous_password = "old", .previous_until = { 1000 }
    };
    const struct origin origin = { .address = "127.0.0.1",
                                   .authorization = logins[_i].authorization,
                                   .now = { logins[_i].now_ms } };
    struct reply reply = { 0 };
    ck_assert_int_eq(access_granted(&settings, &state, &origin, true, &reply), logins[_i].granted);
    free(reply.body);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("access");
    TCase *tcase = tcase_create("access");
    tcase_add_loop_test(tcase, the_previous_password_expires, 0,
                        sizeof(logins) / sizeof(logins[0]));
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
