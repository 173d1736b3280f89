#include "upgrade/inventory_sql.h"

#include <string.h>

#include "base/clean.h"
#include "base/limits.h"
#include "tests/unit/support/suite.h"

START_TEST(an_import_from_9_5_reads_no_later_catalog)
{
    static const char *const later[] = {
        " pg_init_privs", " pg_subscription",  " pg_publication",
        " pg_sequence",   " pg_statistic_ext", " pg_parameter_acl"
    };
    const struct inventory_scope scope = { _i ? INVENTORY_IMPORT_ONE : INVENTORY_IMPORT_LIST,
                                           .from = 9 };
    auto_text struct text sql = text_new(LIMIT_FILE);
    inventory_sql(&scope, INVENTORY_SHARED, &sql);
    inventory_sql(&scope, INVENTORY_DATABASE, &sql);
    ck_assert_ptr_nonnull(strstr(text_str(&sql), " pg_database"));
    for (size_t i = 0; i < sizeof(later) / sizeof(later[0]); i++)
        ck_assert_msg(strstr(text_str(&sql), later[i]) == NULL, "it reads%s", later[i]);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("inventory_sql");
    TCase *tcase = tcase_create("inventory_sql");
    tcase_add_loop_test(tcase, an_import_from_9_5_reads_no_later_catalog, 0, 2);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
