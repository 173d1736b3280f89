/* Lines of a configuration file. */
#include "sidecar/postgres/conf/conf_syntax.h"

#include <string.h>

#include "base/clean.h"
#include "tests/unit/support/suite.h"

static const struct {
    const char *line;
    enum conf_line kind;
    const char *name, *value;
} lines[] = {
    { " \t\r", CONF_LINE_EMPTY },
    { "  # it's a comment", CONF_LINE_EMPTY },
    { "Work_Mem=4MB# why", CONF_LINE_SETTING, "work_mem", "4MB" },
    { "a.b -1.5e+3\r", CONF_LINE_SETTING, "a.b", "-1.5e+3" },
    { "a = 0x1F", CONF_LINE_SETTING, "a", "0x1F" },
    { "a = Europe/Berlin", CONF_LINE_SETTING, "a", "Europe/Berlin" },
    { "a = b.c.d", CONF_LINE_SETTING, "a", "b.c.d" },
    { "a = ''", CONF_LINE_SETTING, "a", "" },
    { "a 'it''s \\'#\\\\\\n\\101'", CONF_LINE_SETTING, "a", "it's '#\\\nA" },
    { "a.b.c = 1", CONF_LINE_INVALID },
    { "a.1 = 1", CONF_LINE_INVALID },
    { "a = b.c", CONF_LINE_INVALID },
    { "a = 1.5GB", CONF_LINE_INVALID },
    { "a = /tmp", CONF_LINE_INVALID },
    { "a = \"b\"", CONF_LINE_INVALID },
    { "a = 'b\\'", CONF_LINE_INVALID },
    { "a = b c", CONF_LINE_INVALID },
    { "a =", CONF_LINE_INVALID },
};

START_TEST(reads_a_line_as_postgres_does)
{
    auto_text struct text name = text_new(100), value = text_new(100);
    const char *line = lines[_i].line;
    ck_assert_msg(conf_line_parse(line, strlen(line), &name, &value) == lines[_i].kind, "%s", line);
    ck_assert_str_eq(text_str(&name), lines[_i].name != NULL ? lines[_i].name : "");
    ck_assert_str_eq(text_str(&value), lines[_i].value != NULL ? lines[_i].value : "");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("postgres/conf_syntax");
    TCase *tests = tcase_create("conf_syntax");
    tcase_add_loop_test(tests, reads_a_line_as_postgres_does, 0, sizeof(lines) / sizeof(lines[0]));
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
