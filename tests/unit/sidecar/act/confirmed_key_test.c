#include "sidecar/act/confirmed_key.h"

#include "base/clean.h"
#include "cluster/claims_json.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

START_TEST(the_value_names_the_timeline_and_the_position)
{
    static struct view view;
    auto_text struct text value = text_new(LIMIT_FILE);
    struct wal_boundaries boundaries = { .n = 0 };
    struct timeline timeline;
    int64_t revision = -1;
    lsn_t lsn = LSN_NONE;
    view_of_leader(&view);
    view.dcs.confirmed_exists = false;
    ck_assert(!confirmed_key_format(&boundaries, &view, &value, &revision));
    confirmed_add_record_boundary(&boundaries, 100);
    ck_assert(confirmed_key_format(&boundaries, &view, &value, &revision));
    ck_assert_int_eq(confirmed_lsn_from_json(text_str(&value), value.len, &timeline, &lsn, NULL),
                     ERR_OK);
    ck_assert(timeline_equal(&timeline, &view.pg.timeline));
    ck_assert_uint_eq(lsn, 100);
    ck_assert_int_eq(revision, view.dcs.sync.mod_revision);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("act/confirmed_key");
    TCase *tests = tcase_create("confirmed_key");
    tcase_add_test(tests, the_value_names_the_timeline_and_the_position);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
