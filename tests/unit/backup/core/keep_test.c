#include "backup/core/keep.h"

#include <check.h>
#include <string.h>

#include "tests/unit/support/suite.h"

/* F: ordinary, E: extra, V: extra and verified, D: damaged, O: before the window. Lower case: abandoned. */
static const char *const histories[][2] = {
    { "FFeE", "..x." },   /* a try and its undo */
    { "FfE", "..." },     /* the original's backup after the target */
    { "FefeE", ".xxx." }, /* resets to one point, with a scheduled backup in between */
    { "FeEfE", ".x..." }, { "Fe", ".x" },   { "FvE", "..." },
    { "DeE", "..." },     { "OeE", "..." }, { "eE", ".." },
};

START_TEST(only_a_try_after_a_usable_backup_is_released)
{
    struct full_backup backups[8];
    for (size_t at = 0; histories[_i][0][at] != '\0'; at++) {
        char kind = histories[_i][0][at];
        backups[at] = (struct full_backup){ .extra = strchr("Eev", kind) != NULL,
                                            .abandoned = kind >= 'a',
                                            .damaged = kind == 'D',
                                            .in_window = kind != 'O',
                                            .verified = kind == 'v' };
        ck_assert(keep_releases_try(backups, at) == (histories[_i][1][at] == 'x'));
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("keep");
    TCase *tcase = tcase_create("keep");
    tcase_add_loop_test(tcase, only_a_try_after_a_usable_backup_is_released, 0,
                        sizeof(histories) / sizeof(histories[0]));
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
