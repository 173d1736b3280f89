#include "backup/core/keep.h"

#include <check.h>
#include <string.h>

#include "tests/unit/support/suite.h"

/* F: ordinary, T: a try's first, V: the same and verified, U: an undo's, D: damaged, O: before the window.
 * Lower case: abandoned. Each T, V and U begins a timeline. */
static const struct {
    const char *backups, *released;
    uint32_t original, restored;
} histories[] = {
    { "FFtU", "..x.", 0, 3 },     { "FftT", "..x.", 1, 3 },
    { "FtfT", "....", 2, 3 },                               /* the original came from a restore */
    { "FtftfT", ".xx...", 3, 4 },                           /* resets to one point */
    { "FtutT", ".x...", 4, 5 },   { "FTtf", "....", 1, 2 }, /* another cluster's */
    { "Ft", ".x", 0, 3 },         { "FvU", "...", 0, 3 },
    { "DtU", "...", 0, 3 },       { "OtU", "...", 0, 3 },
    { "tU", "..", 0, 3 },
};

START_TEST(only_a_try_after_a_usable_backup_is_released)
{
    struct full_backups all = { .original = histories[_i].original,
                                .restored = histories[_i].restored };
    uint32_t timeline = 1;
    for (const char *kind = histories[_i].backups; *kind != '\0'; kind++) {
        bool extra = strchr("TtvUu", *kind) != NULL;
        timeline += extra;
        all.backup[all.n++] = (struct full_backup){ .timeline = timeline,
                                                    .extra = extra,
                                                    .begins_try = strchr("Ttv", *kind) != NULL,
                                                    .abandoned = *kind >= 'a',
                                                    .damaged = *kind == 'D',
                                                    .in_window = *kind != 'O',
                                                    .verified = *kind == 'v' };
    }
    for (size_t at = 0; at < all.n; at++)
        ck_assert(keep_releases_try(&all, at) == (histories[_i].released[at] == 'x'));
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
