#include "settings/standby_cluster.h"

#include <check.h>
#include <string.h>

#include "base/clean.h"
#include "settings/settings.h"
#include "tests/unit/support/suite.h"
#include "json/json.h"

static const struct {
    const char *section;
    const char *host; /* NULL: refused */
    int port;
    bool active;
} rows[] = {
    { "null", "", 0, false },
    { "{\"primary_slot_name\":\"a\",\"host\":\"\",\"restore_command\":null}", "", 0, false },
    { "{\"host\":\"a, b\"}", "a,b", 5432, true },
    { "{\"host\":[\"::1\",\"/run\"],\"port\":\"5433\"}", "::1,/run", 5433, true },
    { "{\"port\":5433}", "localhost", 5433, true },
    { "{\"restore_command\":\"cp %f %p\",\"recovery_min_apply_delay\":100}", "", 0, true },
    { "{\"host\":\"a:5432\"}", NULL, 0, false },
    { "{\"host\":\"a sslmode=disable\"}", NULL, 0, false },
    { "{\"host\":\"a\",\"port\":70000}", NULL, 0, false },
    { "{\"host\":\"a\",\"primary_slot_name\":\"it's\"}", NULL, 0, false },
    { "{\"host\":\"a\",\"recovery_min_apply_delay\":\"soon\"}", NULL, 0, false },
    { "{\"host\":[\"a,b\"]}", NULL, 0, false },
    { "{\"host\":[\"a\",\"\"]}", NULL, 0, false },
    { "{\"host\":\"a\",\"recovery_min_apply_delay\":\"-1s\"}", NULL, 0, false },
    { "{\"host\":\"a\",\"recovery_min_apply_delay\":\"25d\"}", NULL, 0, false },
};

START_TEST(sections)
{
    auto_json json_t *tree = json_object();
    auto_json json_t *dcs =
        json_pack("{s:o}", "standby_cluster", json_loads(rows[_i].section, JSON_DECODE_ANY, NULL));
    auto_text struct text warnings = text_new(LIMIT_LOG_LINE);
    struct settings *settings;
    struct err err = { .code = ERR_OK };
    enum err_code code =
        settings_new(dcs, &(struct config){ .tree = tree }, &settings, &warnings, &err);
    if (rows[_i].host == NULL) {
        ck_assert_int_eq(code, ERR_INVALID);
        ck_assert_ptr_nonnull(strstr(err.text, "standby_cluster."));
        return;
    }
    ck_assert_msg(code == ERR_OK, "%s", err.text);
    ck_assert_str_eq(text_str(&warnings), "");
    ck_assert_str_eq(settings->standby.host, rows[_i].host);
    ck_assert_int_eq(settings->standby.port, rows[_i].port);
    ck_assert(settings->standby.active == rows[_i].active);
    ck_assert(standby_cluster_is_set(dcs) == rows[_i].active);
    settings_free(settings);
}
END_TEST

int main(void)
{
    json_setup();
    Suite *suite = suite_create("standby_cluster");
    TCase *tcase = tcase_create("settings");
    tcase_add_loop_test(tcase, sections, 0, sizeof(rows) / sizeof(rows[0]));
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
