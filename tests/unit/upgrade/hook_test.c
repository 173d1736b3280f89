#include <stdlib.h>

#include "tests/unit/support/suite.h"
#include "upgrade/hook.h"

#define REFUSAL "{\"obstacle\": \"no\"}"

static const struct {
    const char *wanted, *installed, *cluster, *new_system;
    bool unrehearsed;
    size_t obstacles;
    const char *pgbackrest;
} rows[] = {
    { "", "", "", "", false, 0 },
    { "upgrade a b", "", "{}", "debian 13", false, 0 },
    { "upgrade a b", "", "", "debian 13", false, 1 },
    { "upgrade a b", "check a b", REFUSAL, "debian 14", false, 2 },
    { "upgrade a b", "", "{\"upgraded\": true}", "debian 13", true, 0 },
    { "upgrade a b", "upgrade a b", REFUSAL, "debian 13", true, 0 },
    { "check a b", "check a b", REFUSAL, "debian 13", true, 1 },
    { "upgrade a b", "", "{}", "debian 13", false, 1, "pgBackRest 2.55.1" },
    { "upgrade a b", "", "{}", "debian 13", false, 0, "pgBackRest 2.60.0" },
};

START_TEST(only_a_repair_passes_without_evidence)
{
    struct findings findings = findings_new(&(struct upgrade_options){ .accept = "" });
    setenv("HOOK_WANTED", rows[_i].wanted, 1);
    setenv("HOOK_INSTALLED", rows[_i].installed, 1);
    setenv("HOOK_CLUSTER", rows[_i].cluster, 1);
    setenv("HOOK_OLD_SYSTEM", "debian 13", 1);
    setenv("HOOK_NEW_SYSTEM", rows[_i].new_system, 1);
    setenv("HOOK_PGBACKREST", rows[_i].pgbackrest != NULL ? rows[_i].pgbackrest : "", 1);
    struct hook hook = hook_read();
    hook_check_pgbackrest(&hook, 19, &findings);
    hook_add_obstacles(&hook, &findings);
    ck_assert(hook_allows_unrehearsed(&hook) == rows[_i].unrehearsed);
    ck_assert_uint_eq(json_array_size(findings.obstacles), rows[_i].obstacles);
    hook_done(&hook);
    findings_done(&findings);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("hook");
    TCase *tcase = tcase_create("hook");
    tcase_add_loop_test(tcase, only_a_repair_passes_without_evidence, 0,
                        sizeof(rows) / sizeof(rows[0]));
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
