#include "backup/core/keep.h"

#include <check.h>
#include <string.h>

#include "tests/unit/support/suite.h"

/* F: ordinary, T: a try's first, V: the same and verified, U: an undo's, D: damaged, O: before the window.
 * R: a T at the last restore's point. Lower case: abandoned. Each R, T, V and U begins a timeline. */
static const struct {
    const char *backups, *released;
    uint32_t original, restored;
} histories[] = {
    { "FFtU", "..x.", 1, 3 },     { "FftR", "..x.", 1, 3 },
    { "FrfR", "....", 2, 3 },     /* the original came from a restore */
    { "FrfrfR", ".xx...", 3, 4 }, /* resets to one point */
    { "FtftfR", "......", 3, 4 }, /* three incidents */
    { "FtfTFR", "......", 3, 4 }, { "FrftfR", "......", 3, 4 },
    { "FtfrfR", "......", 3, 4 }, { "FtfTtU", "....x.", 3, 5 },
    { "FtutR", ".....", 4, 5 },   { "FRtf", "....", 1, 2 }, /* another cluster's */
    { "Ft", ".x", 1, 3 },         { "Ft", "..", 0, 3 },
    { "FvU", "...", 1, 3 },       { "DtU", "...", 1, 3 },
    { "OtU", "...", 1, 3 },       { "tU", "..", 1, 3 },
};

START_TEST(only_a_try_after_a_usable_backup_is_released)
{
    struct full_backups all = { .original = histories[_i].original,
                                .restored = histories[_i].restored };
    uint32_t timeline = 1;
    for (const char *kind = histories[_i].backups; *kind != '\0'; kind++) {
        bool extra = strchr("RrTtvUu", *kind) != NULL;
        timeline += extra;
        all.backup[all.n++] = (struct full_backup){ .timeline = timeline,
                                                    .extra = extra,
                                                    .begins_try = strchr("RrTtv", *kind) != NULL,
                                                    .same_point = strchr("Rr", *kind) != NULL,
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
