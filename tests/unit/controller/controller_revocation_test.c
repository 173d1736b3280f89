/* The controller revokes a change of the settings that it no longer waits for. */
#include <check.h>
#include <stdio.h>

#include "base/text.h"
#include "tests/unit/support/settings_world.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"

enum { PATCH_TIMEOUT_MS = 10000 };

/* Nothing is sent after the first patch, so that only a revocation can stop that one. */
static bool hold_all_patches(const char *head, int fd)
{
    return hold_first_patch(head, fd) || text_starts_with(head, "PATCH /config");
}

enum giving_up { ROLLBACK, OMISSION, UNINSTALL, RESTART, TIMEOUT, UNKNOWN_OUTCOME, GIVING_UPS };

/* The member has accepted the promotion and hangs. control_dcs_test has its side. */
START_TEST(a_patch_that_is_given_up_is_revoked)
{
    static const char standby[] = "{\"ttl\":30,\"standby_cluster\":{\"host\":\"a\"}}";
    world_key(&world, "pgvigil/values", standby);
    world_key(&world, "config", standby);
    kube_api_intercept(world.api, hold_all_patches);
    put_promoted_settings("ttl: 30\n");
    (void)world_begin(&world, 0, "c-0");
    run_until(world.loop, &held_patch.arrived, 20000);
    run_for(world.loop, REPLY_MS);
    ck_assert_int_eq(world_revision(&world, "pgvigil/values"), held_patch.values_revision);
    ck_assert_int_eq(world_revision(&world, "config"), held_patch.config_revision);
    if (_i == ROLLBACK)
        put_settings("ttl: 30\nstandby_cluster: {host: a}\n");
    if (_i == OMISSION)
        put_settings("ttl: 30\n");
    if (_i == UNINSTALL)
        kube_api_delete(world.api, "/api/v1/namespaces/x/configmaps/db-settings");
    if (_i == UNKNOWN_OUTCOME)
        ck_assert_int_gt(dprintf(held_patch.fd, "HTTP/1.1 503 No\r\nContent-Length: 2\r\n\r\nno"),
                         0);
    if (_i == RESTART) {
        world_end(&world, 0);
        (void)world_begin(&world, 0, "c-0");
    }
    struct mono given_up = clock_mono();
    WAIT_UNTIL(world.loop, world_revision(&world, "pgvigil/values") > held_patch.values_revision);
    if (_i != TIMEOUT && _i != RESTART)
        ck_assert_msg(mono_diff(clock_mono(), given_up) < PATCH_TIMEOUT_MS - 1000,
                      "only the timeout revoked it");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("controller_revocation");
    TCase *tcase = tcase_create("controller_revocation");
    tcase_add_checked_fixture(tcase, settings_world_setup, settings_world_teardown);
    tcase_set_timeout(tcase, 60);
    tcase_add_loop_test(tcase, a_patch_that_is_given_up_is_revoked, 0, GIVING_UPS);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
