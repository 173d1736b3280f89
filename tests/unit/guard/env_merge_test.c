/* What children inherit from the guard's environment. */
#include "guard/env_merge.h"
#include "tests/unit/support/suite.h"

#include <check.h>
#include <stdint.h>

#include "base/env_filter.h"
#include "base/text.h"

static const char *const own[] = { "PATH=/image", "A=guard",
                                   "AB=guard",    "PGVIGIL_RESTAPI_PASSWORD=x",
                                   "PGOPTIONS=x", "PGHOST=h",
                                   "LANG=de",     "PGBACKREST_STANZA=s",
                                   NULL };

static const struct {
    const char *requested[5], *merged;
} rows[] = {
    { { "A=1" }, "A=1 " },
    { { "PATH=/pg:/bin", "A=1", "B=1", ENV_INHERIT_SERVER },
      "PATH=/pg:/image:/bin A=guard B=1 AB=guard PGHOST=h LANG=de PGBACKREST_STANZA=s " },
    { { ENV_INHERIT_TOOL, "A=1", "PGOPTIONS=ours" },
      "PATH=/image A=1 AB=guard PGBACKREST_STANZA=s PGOPTIONS=ours " },
};

static struct env_merge merge;

START_TEST(merges)
{
    struct text all = text_new(LIMIT_FILE);
    ck_assert(env_merge((char **)(uintptr_t)rows[_i].requested, (char **)(uintptr_t)own, &merge));
    for (char **item = merge.item; *item != NULL; item++)
        text_addf(&all, "%s ", *item);
    ck_assert_str_eq(text_str(&all), rows[_i].merged);
    text_done(&all);
}
END_TEST

START_TEST(is_bounded)
{
    static char *many[2 * ENV_INHERITED_MAX + 1];
    static char variable[] = "A=1", marker[] = ENV_INHERIT_SERVER;
    char *requested[] = { marker, NULL };
    for (int i = 0; i < 2 * ENV_INHERITED_MAX; i++)
        many[i] = variable;
    ck_assert(!env_merge(requested, many, &merge));
    ck_assert_uint_eq(merge.n, ENV_INHERITED_MAX);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("env_merge");
    TCase *tcase = tcase_create("inherit");
    tcase_add_loop_test(tcase, merges, 0, (int)(sizeof(rows) / sizeof(rows[0])));
    tcase_add_test(tcase, is_bounded);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
