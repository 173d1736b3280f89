/* H2: two lists of lost files count as the same damage only if both are complete. */
#include "sidecar/postgres/access/findings.h"

#include <check.h>
#include <stdlib.h>

#include "base/file.h"
#include "sidecar/core/health/damage.h"
#include "sidecar/postgres/access/damage_file.h"
#include "tests/unit/support/suite.h"

enum { FEW = 3, MANY = 30, TOO_MANY = LOST_FILES_MAX + 1 };

static const int sizes[] = { FEW, MANY, LOST_FILES_MAX, TOO_MANY };
static struct damage source, copy;

static void setup(void)
{
    source = copy = (struct damage){ .n_lost = 0 };
}

static void lose(struct damage *damage, int files)
{
    for (int i = 0; i < files; i++)
        findings_add(damage, (struct lost_file){ .database = 16384, .filenode = 20000 + i });
}

static bool copy_has_only_damage_of_source(void)
{
    char part[LIMIT_REASON], whole[LIMIT_REASON];
    findings_list(&copy, part);
    findings_list(&source, whole);
    return damage_is_within(part, whole);
}

static void clone_source(void)
{
    char data[] = "/tmp/findings_test.XXXXXX", lost[LIMIT_REASON];
    ck_assert_ptr_nonnull(mkdtemp(data));
    findings_list(&source, lost);
    ck_assert(damage_file_inherit(data, lost) && damage_file_read(data, &copy));
    (void)dir_remove(data, NULL);
}

START_TEST(one_more_file_is_other_damage)
{
    lose(&source, sizes[_i]);
    lose(&copy, sizes[_i]);
    ck_assert(copy_has_only_damage_of_source() == (sizes[_i] != TOO_MANY));
    findings_add(&copy, (struct lost_file){ .database = 30000, .filenode = 30001 });
    ck_assert(!copy_has_only_damage_of_source());
}
END_TEST

/* Recovery has created the files again, so the clone's own search finds nothing. */
START_TEST(a_clone_is_never_sound)
{
    lose(&source, sizes[_i]);
    clone_source();
    ck_assert(!findings_match_inherited(&copy));
    ck_assert_str_ne(copy.text, "");
    ck_assert(copy.untracked || copy.n_lost == (size_t)sizes[_i]);
}
END_TEST

START_TEST(a_clone_that_finds_the_files_has_the_same_damage)
{
    lose(&source, sizes[_i]);
    clone_source();
    lose(&copy, sizes[_i]);
    (void)findings_match_inherited(&copy);
    ck_assert(copy_has_only_damage_of_source() == (sizes[_i] != TOO_MANY));
}
END_TEST

START_TEST(the_clone_of_a_sound_member_is_sound)
{
    clone_source();
    ck_assert(copy.text[0] == '\0' && copy.n_lost == 0 && !copy.untracked);
}
END_TEST

int main(void)
{
    enum { SIZES = sizeof(sizes) / sizeof(sizes[0]) };
    Suite *suite = suite_create("postgres/findings");
    TCase *tests = tcase_create("findings");
    tcase_add_checked_fixture(tests, setup, NULL);
    tcase_set_timeout(tests, 60);
    tcase_add_loop_test(tests, one_more_file_is_other_damage, 0, SIZES);
    tcase_add_loop_test(tests, a_clone_is_never_sound, 0, SIZES);
    tcase_add_loop_test(tests, a_clone_that_finds_the_files_has_the_same_damage, 0, SIZES);
    tcase_add_test(tests, the_clone_of_a_sound_member_is_sound);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
