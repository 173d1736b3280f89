/* The recheck of the roles file takes the databases' extensions in turns. */
#include <check.h>
#include <stdlib.h>

#include "base/clean.h"
#include "base/mem.h"
#include "sidecar/postgres/declared/pass.h"
#include "tests/unit/support/suite.h"

enum { EXTENSIONS = 2 };

static const size_t sizes[] = { 1, RECHECK_DATABASES, RECHECK_DATABASES + 1, 500 };

static struct declared_spec *spec_with_databases(size_t n)
{
    json_t *databases = json_array();
    for (size_t i = 0; i < n; i++)
        json_array_append_new(databases, json_pack("{s:o,s:[s,s]}", "name", json_sprintf("d%zu", i),
                                                   "extensions", "citext", "cube"));
    auto_json json_t *tree = json_pack("{s:o}", "databases", databases);
    struct declared_spec *spec = NULL;
    ck_assert_int_eq(declared_spec_new(tree, (const char *const[]){ NULL }, &spec, NULL), ERR_OK);
    return spec;
}

START_TEST(each_extension_is_rechecked_once_in_a_round)
{
    struct declared_spec *spec = spec_with_databases(sizes[_i]);
    auto_free enum task_state *states = mem_array(spec->n, sizeof(*states));
    auto_free size_t *rechecks = mem_array(spec->n, sizeof(*rechecks));
    size_t turns = (sizes[_i] + RECHECK_DATABASES - 1) / RECHECK_DATABASES, from = 0;
    for (size_t turn = 0; turn < turns; turn++) {
        size_t extensions = 0;
        for (size_t i = 0; i < spec->n; i++)
            states[i] = TASK_SETTLED;
        from = pass_select_for_recheck(spec, from, states);
        for (size_t i = 0; i < spec->n; i++) {
            rechecks[i] += states[i] == TASK_RECHECKED;
            extensions += states[i] == TASK_RECHECKED && spec->tasks[i].kind == TASK_EXTENSION;
        }
        ck_assert_uint_le(extensions, (size_t)RECHECK_DATABASES * EXTENSIONS);
    }
    ck_assert_uint_eq(from, 0);
    for (size_t i = 0; i < spec->n; i++)
        ck_assert_uint_eq(rechecks[i], spec->tasks[i].kind == TASK_EXTENSION ? 1 : turns);
    declared_spec_free(spec);
}
END_TEST

/* A recheck only reports, so the task would no longer be retried. */
START_TEST(an_unapplied_task_stays_so)
{
    struct declared_spec *spec = spec_with_databases(1);
    auto_free enum task_state *states = mem_array(spec->n, sizeof(*states));
    (void)pass_select_for_recheck(spec, 0, states);
    for (size_t i = 0; i < spec->n; i++)
        ck_assert_int_eq(states[i], TASK_UNAPPLIED);
    declared_spec_free(spec);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("recheck");
    TCase *tcase = tcase_create("recheck");
    tcase_add_loop_test(tcase, each_extension_is_rechecked_once_in_a_round, 0,
                        sizeof(sizes) / sizeof(sizes[0]));
    tcase_add_test(tcase, an_unapplied_task_stays_so);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
