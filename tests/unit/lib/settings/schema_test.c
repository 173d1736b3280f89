#include <stdio.h>
#include <stdlib.h>

#include "base/clean.h"
#include "settings/settings.h"
#include "tests/unit/support/suite.h"
#include "json/json.h"

static json_t *printed_schema(void)
{
    auto_free char *text = NULL;
    size_t len;
    FILE *to = open_memstream(&text, &len);
    settings_print_schema(to);
    ck_assert_int_eq(fclose(to), 0);
    return json_parse_or_null(text, len);
}

static bool lists(const json_t *list, json_t *value)
{
    auto_json json_t *wanted = value;
    for (size_t i = 0; i < json_array_size(list); i++)
        if (json_equal(json_array_get(list, i), wanted))
            return true;
    return false;
}

START_TEST(the_schema_has_each_key_with_its_type_where_it_may_be_set)
{
    auto_json json_t *schema = printed_schema();
    const json_t *dynamic = json_at_path(schema, "properties.bootstrap.properties.dcs.properties");
    ck_assert(lists(json_at_path(schema, "properties.scope.type"), json_string("string")));
    ck_assert_ptr_null(json_object_get(dynamic, "scope"));
    ck_assert(lists(json_at_path(dynamic, "ttl.type"), json_string("integer")));
    ck_assert_ptr_nonnull(json_at_path(dynamic, "ttl.minimum"));
    ck_assert_ptr_nonnull(json_at_path(dynamic, "ttl.pattern"));
    ck_assert(lists(json_at_path(dynamic, "synchronous_mode.enum"), json_string("quorum")));
    ck_assert(lists(json_at_path(dynamic, "synchronous_mode.enum"), json_true()));
    ck_assert(lists(json_at_path(dynamic, "failsafe_mode.enum"), json_false()));
    ck_assert_ptr_nonnull(json_at_path(schema, "properties.postgresql.additionalProperties.type"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("lib/settings/schema");
    TCase *tests = tcase_create("schema");
    tcase_add_test(tests, the_schema_has_each_key_with_its_type_where_it_may_be_set);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
