#include "backup/shared.h"

#include "tests/unit/support/suite.h"
#include "json/json.h"

static struct agent agent;

/* A standby that has seen the primary's backup. */
static void setup(void)
{
    agent.instructions = json_pack("{s:s}", "primary_backup", "F");
    agent.status = json_pack("{s:{s:[{s:s}]}}", "catalog", "backups", "label", "F");
}

static void teardown(void)
{
    json_decref(agent.instructions);
    json_decref(agent.status);
}

static bool is_missing_after(enum err_code code)
{
    shared_update(&agent, code, &(struct err){ .code = code });
    return json_object_get(agent.status, "missing_backup") != NULL;
}

START_TEST(only_a_lasting_failure_counts)
{
    ck_assert(!is_missing_after(ERR_OK));
    ck_assert(!is_missing_after(ERR_REFUSED));
    ck_assert(!is_missing_after(ERR_REFUSED));
    json_object_set_new(agent.status, "unreadable_since", json_integer(agent_now_s() - 120));
    ck_assert(is_missing_after(ERR_REFUSED));
    ck_assert(!is_missing_after(ERR_OK));
    ck_assert(!is_missing_after(ERR_REFUSED));
}
END_TEST

START_TEST(an_empty_repository_counts_at_once)
{
    ck_assert(is_missing_after(ERR_NOT_FOUND));
    ck_assert(is_missing_after(ERR_REFUSED));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("shared repository");
    TCase *tcase = tcase_create("shared");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, only_a_lasting_failure_counts);
    tcase_add_test(tcase, an_empty_repository_counts_at_once);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
