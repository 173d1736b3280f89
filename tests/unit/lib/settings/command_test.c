/* Commands are split as Python's shlex.split does it. */
#include "settings/command.h"

#include <check.h>

#include "base/clean.h"
#include "tests/unit/support/suite.h"

static const struct {
    const char *command, *words; /* NULL: refused */
} rows[] = {
    { " \t\n", "" },
    { " a  b\n", "[a][b]" },
    { "a 'b c' \"d e\" f\\ g", "[a][b c][d e][f g]" },
    { "a '' x\"y\"'z'", "[a][][xyz]" },
    { "'\\' \"\\\"\\\\\\n\" \"'\"", "[\\][\"\\\\n][']" },
    { "a $HOME ~ * >x; b&c #d", "[a][$HOME][~][*][>x;][b&c][#d]" },
    { "a 'b", NULL },
    { "a \"b\\\"", NULL },
    { "a \\", NULL },
};

START_TEST(words)
{
    struct text_list list = { .n = 0 };
    auto_text struct text joined = text_new(256);
    ck_assert_int_eq(command_split(rows[_i].command, &list, NULL),
                     rows[_i].words != NULL ? ERR_OK : ERR_INVALID);
    for (size_t i = 0; i < list.n; i++)
        text_addf(&joined, "[%s]", list.item[i]);
    if (rows[_i].words != NULL)
        ck_assert_str_eq(text_str(&joined), rows[_i].words);
    text_list_done(&list);
}
END_TEST

START_TEST(too_many_words)
{
    struct text_list list = { .n = 0 };
    auto_text struct text command = text_new(1024);
    for (int i = 0; i <= COMMAND_WORDS_MAX; i++)
        text_add(&command, "x ");
    ck_assert_int_eq(command_split(text_str(&command), &list, NULL), ERR_INVALID);
    text_list_done(&list);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("settings/command");
    TCase *tests = tcase_create("command");
    tcase_add_loop_test(tests, words, 0, (int)(sizeof(rows) / sizeof(rows[0])));
    tcase_add_test(tests, too_many_words);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
