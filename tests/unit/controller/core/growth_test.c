#include "controller/core/growth.h"

#include <check.h>

#include "controller/kube/quantity.h"
#include "tests/unit/support/suite.h"

#define GI(n) ((uint64_t)(n) << 30)

/* In GiB. The primary's volume has 400. */
static const struct {
    const char *name;
    unsigned wanted, limit, request, capacity, size, used, primary_used;
    bool other_class, failed;
    enum growth_state state;
    unsigned target;
} rows[] = {
    { "as wanted", 100, 0, 100, 100, 98, 97, .state = GROWTH_NONE },
    { "raised", 200, 0, 100, 100, .state = GROWTH_DUE, .target = 200 },
    { "unbound", 200, 0, 100, 0, .state = GROWTH_NONE },
    { "bound to a larger volume", 200, 0, 100, 300, .state = GROWTH_NONE },
    { "requested", 200, 500, 200, 100, 98, 97, .state = GROWTH_PENDING },
    { "enlarged by hand", 200, 0, 900, 100, .state = GROWTH_PENDING },
    { "corrected", 200, 0, 900, 100, .failed = true, .state = GROWTH_DUE, .target = 200 },
    { "lowered", 50, 0, 100, 100, .state = GROWTH_MISMATCH },
    { "to be moved", 100, 0, 100, 100, .other_class = true, .state = GROWTH_MISMATCH },
    { "below the threshold", 50, 500, 100, 100, 98, 78, 78, .state = GROWTH_NONE },
    { "not measured", 100, 500, 100, 100, .state = GROWTH_PENDING },
    { "filling", 100, 500, 100, 100, 98, 79, .state = GROWTH_DUE, .target = 147 },
    { "stale measurement", 100, 500, 147, 147, 98, 97, .state = GROWTH_PENDING },
    { "last step", 100, 120, 100, 100, 98, 79, .state = GROWTH_DUE, .target = 120 },
    { "stale at the limit", 100, 120, 120, 120, 98, 79, .state = GROWTH_PENDING },
    { "at the limit", 100, 120, 120, 120, 118, 99, .state = GROWTH_BLOCKED },
    { "shared file system", 100, 5000, 100, 100, 900, 800, .state = GROWTH_BLOCKED },
    { "new member", 100, 500, 100, 100, 0, 0, 300, .state = GROWTH_DUE, .target = 400 },
};

START_TEST(a_claim_grows_when_and_as_far_as_the_values_say)
{
    static struct storage_view storage;
    struct member_storage *member = &storage.members[1], *primary = &storage.members[0];
    storage.wanted[CLAIM_DATA] =
        (struct claim_wanted){ GI(rows[_i].wanted), "a", GI(rows[_i].limit), 80, 50 };
    member->claims[CLAIM_DATA] = (struct claim){ .class = { rows[_i].other_class ? 'b' : 'a' },
                                                 .request_bytes = GI(rows[_i].request),
                                                 .capacity_bytes = GI(rows[_i].capacity),
                                                 .resize_error = { rows[_i].failed ? 'x' : '\0' } };
    member->usage[CLAIM_DATA] =
        (struct volume){ .size = GI(rows[_i].size), .free = GI(rows[_i].size - rows[_i].used) };
    primary->claims[CLAIM_DATA].capacity_bytes = GI(400);
    primary->usage[CLAIM_DATA] =
        (struct volume){ .size = GI(400), .free = GI(400 - rows[_i].primary_used) };
    const struct growth growth = growth_decide(&storage, member, primary, CLAIM_DATA);
    ck_assert_msg(growth.state == rows[_i].state && growth.bytes == GI(rows[_i].target), "%s",
                  rows[_i].name);
}
END_TEST

START_TEST(quantities_are_read_as_kubernetes_writes_them)
{
    ck_assert_str_eq(quantity_format(quantity_parse("1.5Gi")).text, "1536Mi");
    ck_assert_uint_eq(quantity_parse("1.1Gi"), quantity_parse("1181116006400m"));
    ck_assert_uint_eq(quantity_parse("2G"), quantity_parse("2e9"));
    ck_assert_str_eq(quantity_format(quantity_parse("1k")).text, "1000");
    static const char *const invalid[] = { "", "Gi", "-1Gi", "1GB", "nan", "inf", "9Ei" };
    for (size_t i = 0; i < sizeof(invalid) / sizeof(invalid[0]); i++)
        ck_assert_uint_eq(quantity_parse(invalid[i]), 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("growth");
    TCase *tcase = tcase_create("growth");
    tcase_add_loop_test(tcase, a_claim_grows_when_and_as_far_as_the_values_say, 0,
                        sizeof(rows) / sizeof(rows[0]));
    tcase_add_test(tcase, quantities_are_read_as_kubernetes_writes_them);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
