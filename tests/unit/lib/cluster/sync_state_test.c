#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cluster/sync_state.h"
#include "tests/unit/support/suite.h"

static struct names of(const char *a, const char *b, const char *c)
{
    struct names names = { .n = 0 };
    const char *const all[] = { a, b, c };
    for (size_t i = 0; i < 3; i++)
        if (all[i] != NULL)
            names_add(&names, all[i]);
    return names;
}

static const char *joined(const struct names *names)
{
    static char buffer[LIMIT_MEMBERS * LIMIT_NAME];
    return names_join(names, buffer, sizeof(buffer));
}

/* The set is the same whatever order its names came in. */
START_TEST(order_does_not_matter)
{
    static const char *const orders[][3] = { { "a", "b", "c" }, { "a", "c", "b" },
                                             { "b", "a", "c" }, { "b", "c", "a" },
                                             { "c", "a", "b" }, { "c", "b", "a" } };
    struct names names = of(orders[_i][0], orders[_i][1], orders[_i][2]);
    struct names expected = of("a", "b", "c");
    ck_assert_str_eq(joined(&names), "a,b,c");
    ck_assert(names_equal(&names, &expected));
    ck_assert_int_eq(memcmp(&names, &expected, sizeof(names)), 0);
}
END_TEST

/* Names are compared without regard to case. */
START_TEST(case_does_not_matter)
{
    struct names names = of("Pg-0", "pG-0", NULL);
    ck_assert_uint_eq(names.n, 1);
    ck_assert(names_has(&names, "PG-0"));
    ck_assert(!names_has(&names, "pg-1"));
    ck_assert(!names_has(&names, "pg"));
    ck_assert(!names_has(&names, "pg-00"));
    names_remove(&names, "pg-0");
    ck_assert_uint_eq(names.n, 0);
}
END_TEST

START_TEST(removes)
{
    struct names names = of("a", "b", "c"), rest = of("a", "c", NULL);
    names_remove(&names, "b");
    names_remove(&names, "x");
    ck_assert_str_eq(joined(&names), "a,c");
    ck_assert_int_eq(memcmp(&names, &rest, sizeof(names)), 0);
    names_remove(&names, "c");
    names_remove(&names, "a");
    ck_assert_uint_eq(names.n, 0);
}
END_TEST

START_TEST(covers_and_equals)
{
    struct names abc = of("a", "b", "c"), ab = of("a", "b", NULL), ac = of("a", "c", NULL);
    struct names none = of(NULL, NULL, NULL);
    ck_assert(names_contains_all(&abc, &ab));
    ck_assert(!names_contains_all(&ab, &abc));
    ck_assert(names_contains_all(&ab, &none));
    ck_assert(!names_equal(&ab, &ac));
    ck_assert(!names_equal(&abc, &ab));
    ck_assert(names_equal(&none, &none));
}
END_TEST

/* A22: a full set takes no more and says so; a name that would be cut is not taken either. */
START_TEST(limits)
{
    struct names names = { .n = 0 };
    char name[LIMIT_NAME + 1];
    for (int i = 0; i < LIMIT_MEMBERS; i++) {
        ck_assert(!names_full(&names));
        snprintf(name, sizeof(name), "m%02d", i);
        names_add(&names, name);
    }
    ck_assert(names_full(&names));
    names_add(&names, "one-more");
    ck_assert(!names_has(&names, "one-more"));

    struct names few = { .n = 0 };
    memset(name, 'x', LIMIT_NAME);
    name[LIMIT_NAME] = '\0';
    names_add(&few, name);
    names_add(&few, "");
    ck_assert_uint_eq(few.n, 0);
    name[LIMIT_NAME - 1] = '\0';
    names_add(&few, name);
    ck_assert_uint_eq(few.n, 1);
}
END_TEST

/* A buffer that is too small holds whole names only. */
START_TEST(join_never_cuts_a_name)
{
    struct names names = of("aa", "bb", NULL);
    char buffer[6];
    ck_assert_str_eq(names_join(&names, buffer, 6), "aa,bb");
    ck_assert_str_eq(names_join(&names, buffer, 5), "aa");
    ck_assert_str_eq(names_join(&names, buffer, 3), "aa");
    ck_assert_str_eq(names_join(&names, buffer, 2), "");
}
END_TEST

/* Part 4: "in force when /sync names a leader". */
START_TEST(in_force)
{
    struct sync_state sync = { .exists = true, .leader = "a" };
    names_add(&sync.standbys, "b");
    ck_assert(sync_mode_is_active(&sync));
    ck_assert(sync_lists_member(&sync, "A"));
    ck_assert(sync_lists_member(&sync, "b"));
    ck_assert(!sync_lists_member(&sync, "c"));
    sync.leader[0] = '\0';
    ck_assert(!sync_mode_is_active(&sync));
    ck_assert(!sync_lists_member(&sync, "b"));
    sync = (struct sync_state){ .exists = false, .leader = "a" };
    ck_assert(!sync_mode_is_active(&sync));
}
END_TEST

/* Patroni compatibility: bare identifiers, everything else quoted, comma without blank, the
 * count. */
static const struct {
    const char *a, *b, *c;
    const char *sync_names;
} formats[] = {
    { NULL, NULL, NULL, "" },
    { "n1", NULL, NULL, "n1" },
    { "pg-1", NULL, NULL, "\"pg-1\"" },
    { "1n", NULL, NULL, "\"1n\"" },
    { "First", NULL, NULL, "\"First\"" },
    { "any", NULL, NULL, "\"any\"" },
    { "anyone", NULL, NULL, "anyone" },
    { "a\"b", NULL, NULL, "\"a\"\"b\"" },
    { "a(b", NULL, NULL, "\"a(b\"" },
    { "_a$1", NULL, NULL, "_a$1" },
    { "a{1", NULL, NULL, "\"a{1\"" },
    { "a:1", NULL, NULL, "\"a:1\"" },
    { "a[1", NULL, NULL, "\"a[1\"" },
    { "b", "a", NULL, "2 (a,b)" },
    { "b", "a-1", "C", "3 (C,\"a-1\",b)" },
    { "a(", "b,", NULL, "2 (\"a(\",\"b,\")" },
};

START_TEST(sync_names_goes_there_and_back)
{
    struct names names = of(formats[_i].a, formats[_i].b, formats[_i].c), back = { .n = 0 };
    char sync_names[LIMIT_SYNC_NAMES];
    sync_names_format(&names, 0, sync_names);
    ck_assert_str_eq(sync_names, formats[_i].sync_names);
    enum sync_names_kind expected = names.n == 0 ? SYNC_NAMES_EMPTY : SYNC_NAMES_LIST;
    ck_assert_int_eq(sync_names_parse(sync_names, &back, &(int){ 0 }), expected);
    ck_assert(names_equal(&names, &back));
}
END_TEST

/* The largest set, every byte of it doubled by quotes, has room. */
START_TEST(sync_names_of_the_largest_set)
{
    struct names names = { .n = 0 }, back;
    char name[LIMIT_NAME], sync_names[LIMIT_SYNC_NAMES];
    memset(name, '"', sizeof(name));
    name[LIMIT_NAME - 1] = '\0';
    for (int i = 0; i < LIMIT_MEMBERS; i++) {
        name[0] = (char)('a' + i);
        names_add(&names, name);
    }
    sync_names_format(&names, 0, sync_names);
    ck_assert_int_eq(sync_names_parse(sync_names, &back, &(int){ 0 }), SYNC_NAMES_LIST);
    ck_assert(names_equal(&names, &back));
}
END_TEST

/* Anything that would let a commit pass without every name is foreign (S1). */
static const struct {
    const char *sync_names;
    enum sync_names_kind kind;
} kinds[] = {
    { "", SYNC_NAMES_EMPTY },
    { "  ", SYNC_NAMES_EMPTY },
    { SYNC_PLACEHOLDER_NAME, SYNC_NAMES_PLACEHOLDER },
    { "*", SYNC_NAMES_FOREIGN },
    { "\"*\"", SYNC_NAMES_FOREIGN },
    { "2 (\"*\",a)", SYNC_NAMES_FOREIGN },
    { "2 (a," SYNC_PLACEHOLDER_NAME ")", SYNC_NAMES_FOREIGN },
    { "a,b", SYNC_NAMES_FOREIGN },
    { "1 (a,b)", SYNC_NAMES_FOREIGN },
    { SYNC_QUORUM_PLACEHOLDER, SYNC_NAMES_PLACEHOLDER },
    { "ANY 1 (*)", SYNC_NAMES_FOREIGN },
    { "ANY 0 (a,b)", SYNC_NAMES_FOREIGN },
    { "ANY -1 (a,b)", SYNC_NAMES_FOREIGN },
    { "ANY 3 (a,b)", SYNC_NAMES_FOREIGN },
    { "ANY 2 (a,a)", SYNC_NAMES_FOREIGN },
    { "ANY 4294967297 (a,b)", SYNC_NAMES_FOREIGN },
    { "any 1 (a,b)", SYNC_NAMES_FOREIGN },
    { "ANY 1 (" SYNC_QUORUM_PLACEHOLDER_NAME ",a)", SYNC_NAMES_FOREIGN },
    { "FIRST 2 (a,b)", SYNC_NAMES_FOREIGN },
    { "2 (a, b)", SYNC_NAMES_FOREIGN },
    { "2 (b,a)", SYNC_NAMES_FOREIGN },
    { "2 (a,a)", SYNC_NAMES_FOREIGN },
    { "3 (a,b)", SYNC_NAMES_FOREIGN },
    { "2 (a,b", SYNC_NAMES_FOREIGN },
    { "2 (a,", SYNC_NAMES_FOREIGN },
    { "2 (", SYNC_NAMES_FOREIGN },
    { "1 (a)", SYNC_NAMES_FOREIGN },
    { "a b", SYNC_NAMES_FOREIGN },
    { "pg-1", SYNC_NAMES_FOREIGN },
    { "\"a", SYNC_NAMES_FOREIGN },
    { "\"\"", SYNC_NAMES_FOREIGN },
    { "\"a\"", SYNC_NAMES_FOREIGN }, /* PostgreSQL would take it; we write it bare */
    { "xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx", SYNC_NAMES_FOREIGN },
};

START_TEST(sync_names_kinds)
{
    struct names untouched = of("keep", NULL, NULL), names = untouched;
    ck_assert_int_eq(sync_names_parse(kinds[_i].sync_names, &names, &(int){ 0 }), kinds[_i].kind);
    ck_assert(names_equal(&names, &untouched));
}
END_TEST

START_TEST(any_goes_there_and_back)
{
    struct names names = of("a", "b-1", NULL), one = of("a", NULL, NULL), back;
    char sync_names[LIMIT_SYNC_NAMES];
    int any;
    sync_names_format(&names, 2, sync_names);
    ck_assert_str_eq(sync_names, "ANY 2 (a,\"b-1\")");
    ck_assert_int_eq(sync_names_parse(sync_names, &back, &any), SYNC_NAMES_LIST);
    ck_assert(any == 2 && names_equal(&names, &back));
    sync_names_format(&one, 1, sync_names);
    ck_assert_str_eq(sync_names, "ANY 1 (a)");
    ck_assert_int_eq(sync_names_parse("a", &back, &any), SYNC_NAMES_LIST);
    ck_assert_int_eq(any, 0);
}
END_TEST

static struct commit_rule rule_of(unsigned members, int needed)
{
    struct commit_rule rule = { .needed = needed };
    for (int i = 0; i < 4; i++)
        if (members >> i & 1)
            names_add(&rule.names, (const char[]){ (char)('a' + i), '\0' });
    return rule;
}

/* Against every set of standbys that could have confirmed a commit. */
static void check_implies(unsigned a, int a_needed, unsigned b, int b_needed)
{
    bool always = true;
    for (unsigned have = 0; have < 16; have++)
        if (__builtin_popcount(have & a) >= a_needed && __builtin_popcount(have & b) < b_needed)
            always = false;
    const struct commit_rule rule = rule_of(a, a_needed), other = rule_of(b, b_needed);
    ck_assert(commit_rule_implies(&rule, &other) == always);
    ck_assert(commit_rule_equal(&rule, &other) == (a == b && a_needed == b_needed));
}

START_TEST(rule_implies_another)
{
    for (unsigned a = 0; a < 16; a++)
        for (unsigned b = 0; b < 16; b++)
            for (int a_needed = 0; a_needed <= __builtin_popcount(a); a_needed++)
                for (int b_needed = 0; b_needed <= __builtin_popcount(b); b_needed++)
                    check_implies(a, a_needed, b, b_needed);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("sync_state");
    TCase *tc = tcase_create("sync_state");
    tcase_add_loop_test(tc, order_does_not_matter, 0, 6);
    tcase_add_test(tc, case_does_not_matter);
    tcase_add_test(tc, removes);
    tcase_add_test(tc, covers_and_equals);
    tcase_add_test(tc, limits);
    tcase_add_test(tc, join_never_cuts_a_name);
    tcase_add_test(tc, in_force);
    tcase_add_loop_test(tc, sync_names_goes_there_and_back, 0,
                        sizeof(formats) / sizeof(formats[0]));
    tcase_add_test(tc, sync_names_of_the_largest_set);
    tcase_add_test(tc, any_goes_there_and_back);
    tcase_add_test(tc, rule_implies_another);
    tcase_add_loop_test(tc, sync_names_kinds, 0, sizeof(kinds) / sizeof(kinds[0]));
    suite_add_tcase(suite, tc);
    return suite_run(suite);
}
