/* The section `watchdog`. Reading it opens no device. */
#include "lib/settings/config_sections.h"

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "tests/unit/support/suite.h"
#include "json/json.h"

static const struct {
    const char *tree;
    int mode; /* -1: refused */
} rows[] = {
    { "{}", CONFIG_WATCHDOG_OFF },
    { "{\"watchdog\":null}", CONFIG_WATCHDOG_OFF },
    { "{\"watchdog\":{\"mode\":false}}", CONFIG_WATCHDOG_OFF },
    { "{\"watchdog\":{\"mode\":\"disabled\"}}", CONFIG_WATCHDOG_OFF },
    { "{\"watchdog\":{\"safety_margin\":5}}", CONFIG_WATCHDOG_AUTOMATIC },
    { "{\"watchdog\":{\"mode\":\"auto\"}}", CONFIG_WATCHDOG_AUTOMATIC },
    { "{\"watchdog\":{\"mode\":\"Require\"}}", CONFIG_WATCHDOG_REQUIRED },
    { "{\"watchdog\":{\"mode\":\"requierd\"}}", -1 },
};

START_TEST(modes)
{
    static struct config config;
    json_t *tree = json_loads(rows[_i].tree, 0, NULL);
    config_normalize_watchdog_mode(tree);
    enum err_code code = option_set(option_find(config_options(), "watchdog.mode"), &config,
                                    json_at_path(tree, "watchdog.mode"), NULL);
    ck_assert_int_eq(code == ERR_OK ? config.watchdog.mode : -1, rows[_i].mode);
    json_decref(tree);
}
END_TEST

START_TEST(paths)
{
    struct config_watchdog watchdog = { CONFIG_WATCHDOG_REQUIRED, .device = mem_strdup("fifo") };
    ck_assert_int_eq(config_complete_watchdog(&watchdog, NULL), ERR_OK);
    ck_assert(watchdog.device[0] == '/' && strstr(watchdog.device, "/fifo") != NULL);
    free(watchdog.device);
    watchdog.device =
        memset(mem_array(CONFIG_WATCHDOG_DEVICE_MAX + 1, 1), '/', CONFIG_WATCHDOG_DEVICE_MAX);
    ck_assert_int_eq(config_complete_watchdog(&watchdog, NULL), ERR_INVALID);
    free(watchdog.device);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("settings/config_watchdog");
    TCase *tests = tcase_create("config_watchdog");
    tcase_add_loop_test(tests, modes, 0, (int)(sizeof(rows) / sizeof(rows[0])));
    tcase_add_test(tests, paths);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
