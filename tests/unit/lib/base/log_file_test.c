/* The log file: rotation, permissions, and a disk that fails or hangs. */
#include "base/log_file.h"

#include <check.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/log.h"
#include "tests/unit/support/suite.h"

static char top[64], dir[128];

static const char *path_of(const char *suffix)
{
    static char path[256];
    snprintf(path, sizeof(path), "%s/" LOG_FILE_NAME "%s", dir, suffix);
    return path;
}

static bool holds(const char *path, const char *part)
{
    auto_text struct text text = text_new(LIMIT_FILE);
    return file_read(path, &text, NULL) == ERR_OK && strstr(text_str(&text), part) != NULL;
}

static void setup(void)
{
    text_copy(top, sizeof(top), "/tmp/pgvigil-log-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(top));
    snprintf(dir, sizeof(dir), "%s/a/b", top);
    log_open("n1", LOG_LEVEL_INFO, false);
}

static void teardown(void)
{
    log_file_set(&(struct log_file_spec){ .dir = NULL });
    (void)file_remove_tree(top, NULL);
}

START_TEST(rotation_keeps_the_newest_lines_in_order)
{
    static const char *const suffixes[] = { ".2", ".1", "" };
    auto_text struct text all = text_new(LIMIT_FILE);
    struct stat status;
    log_file_set(&(struct log_file_spec){ dir, 500, 2, 0640 });
    for (int i = 0; i < 100; i++)
        log_info("line %d", i);
    log_file_flush();
    for (size_t i = 0; i < 3; i++) {
        ck_assert_int_eq(stat(path_of(suffixes[i]), &status), 0);
        ck_assert_int_le(status.st_size, 500);
        ck_assert_uint_eq(status.st_mode & 0777, 0640);
        ck_assert_int_eq(file_read(path_of(suffixes[i]), &all, NULL), ERR_OK);
    }
    ck_assert_int_ne(access(path_of(".3"), F_OK), 0);
    long last = -1;
    for (const char *at = all.data; (at = strstr(at, "line ")) != NULL; at++) {
        long number = strtol(at + 5, NULL, 10);
        ck_assert(last == -1 || number == last + 1);
        last = number;
    }
    ck_assert_int_eq(last, 99);
}
END_TEST

START_TEST(zero_turns_rotation_off)
{
    log_file_set(&(struct log_file_spec){ dir, _i == 0 ? 0 : 10, _i == 0 ? 2 : 0, -1 });
    log_info("first");
    log_info("second");
    log_file_flush();
    ck_assert(holds(path_of(""), "first") && holds(path_of(""), "second"));
}
END_TEST

START_TEST(a_line_longer_than_the_limit_is_written_whole)
{
    log_file_set(&(struct log_file_spec){ dir, 10, 1, -1 });
    log_info("first");
    log_info("second");
    log_file_flush();
    ck_assert(holds(path_of(".1"), "first\n") && holds(path_of(""), "second\n"));
}
END_TEST

START_TEST(an_unwritable_directory_falls_back_and_recovers)
{
    char errors[128], obstacle[128];
    snprintf(errors, sizeof(errors), "%s/stderr", top);
    snprintf(obstacle, sizeof(obstacle), "%s/a", top);
    auto_close int saved = dup(STDERR_FILENO);
    auto_close int fd = open(errors, O_WRONLY | O_CREAT, 0600);
    ck_assert_int_ge(dup2(fd, STDERR_FILENO), 0);
    ck_assert_int_eq(symlink("stderr", obstacle), 0);
    log_file_set(&(struct log_file_spec){ dir, 0, 0, -1 });
    log_info("first");
    log_file_flush();
    ck_assert_int_eq(unlink(obstacle), 0);
    log_info("second");
    log_error("third");
    log_file_flush();
    ck_assert_int_ge(dup2(saved, STDERR_FILENO), 0);
    ck_assert(holds(errors, "first") && holds(errors, "log.dir") && !holds(errors, "second"));
    ck_assert(holds(path_of(""), "second") && holds(path_of(""), "third") &&
              holds(errors, "third"));
}
END_TEST

/* Opening a FIFO without a reader hangs like a dead disk. */
START_TEST(a_hung_file_drops_lines_and_blocks_nobody)
{
    uint64_t before = log_dropped();
    text_copy(dir, sizeof(dir), top);
    ck_assert_int_eq(mkfifo(path_of(""), 0600), 0);
    log_file_set(&(struct log_file_spec){ dir, 0, 0, -1 });
    for (int i = 0; i < 3 * LIMIT_LOG_QUEUE / 1000; i++)
        log_info("%01000d", i);
    ck_assert_uint_gt(log_dropped(), before);
    log_file_flush();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("base/log_file");
    TCase *tcase = tcase_create("log_file");
    tcase_set_timeout(tcase, 20);
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, rotation_keeps_the_newest_lines_in_order);
    tcase_add_loop_test(tcase, zero_turns_rotation_off, 0, 2);
    tcase_add_test(tcase, a_line_longer_than_the_limit_is_written_whole);
    tcase_add_test(tcase, an_unwritable_directory_falls_back_and_recovers);
    tcase_add_test(tcase, a_hung_file_drops_lines_and_blocks_nobody); /* last: the writer hangs */
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
