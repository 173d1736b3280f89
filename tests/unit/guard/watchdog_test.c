/* G4 against a model of the kernel's watchdog core. The "device" is a temporary file, and this program's own
 * syscall() answers its ioctls. */
#include "guard/watchdog.h"

#include <check.h>
#include <errno.h>
#include <linux/watchdog.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "tests/unit/support/suite.h"

static struct {
    bool is_watchdog, nowayout, fixed;
    int timeout_s;
} driver;
static struct watchdog watchdog;
static struct deadline deadline;
static struct mono now;
static char path[64];
static int reader;

long syscall(long number, ...)
{
    va_list args;
    va_start(args, number);
    (void)va_arg(args, int);
    unsigned long request = va_arg(args, unsigned long);
    int *value = va_arg(args, int *);
    va_end(args);
    errno = ENOTTY;
    if (number != SYS_ioctl || !driver.is_watchdog || (request == WDIOC_SETTIMEOUT && driver.fixed))
        return -1;
    errno = EBUSY;
    if (request == WDIOC_SETTIMEOUT)
        driver.timeout_s = *value;
    if (request == WDIOC_GETTIMEOUT)
        *value = driver.timeout_s;
    return request == WDIOC_SETOPTIONS && driver.nowayout ? -1 : 0;
}

/* Since the last call. Reopening does not append, so the file is emptied. */
static const char *written(void)
{
    static char bytes[256];
    ssize_t len = pread(reader, bytes, sizeof(bytes) - 1, 0);
    ck_assert(len >= 0 && ftruncate(reader, 0) == 0);
    bytes[len] = '\0';
    if (watchdog.device.open)
        (void)lseek(watchdog.device.fd, 0, SEEK_SET);
    return bytes;
}

static void expect(const char *bytes)
{
    const char *found = written();
    ck_assert_str_eq(found, bytes);
}

static void set_up(void)
{
    struct proto_watchdog settings = { PROTO_WATCHDOG_REQUIRED, 0, 5, 200, "" };
    (void)snprintf(path, sizeof(path), "/tmp/pgvigil-watchdog-XXXXXX");
    reader = mkstemp(path);
    ck_assert_int_ge(reader, 0);
    memcpy(settings.device, path, sizeof(path));
    memset(&driver, 0, sizeof(driver));
    driver.is_watchdog = true;
    driver.timeout_s = 60;
    now = (struct mono){ 1000000 };
    deadline = (struct deadline){ .child = true, .is_set = true, .at = mono_add(now, 9750) };
    watchdog = (struct watchdog){ .armed = false };
    watchdog_configure(&watchdog, &settings);
}

static void tear_down(void)
{
    (void)unlink(path);
    (void)close(reader);
}

START_TEST(no_ping_outlasts_the_lease)
{
    watchdog_update(&watchdog, &deadline, true, now);
    ck_assert(watchdog.armed && driver.timeout_s == 5);
    expect("1");
    watchdog_update(&watchdog, &deadline, true, mono_add(now, 4000));
    expect("");
    watchdog_feed(&watchdog, &deadline, mono_add(now, 4950));
    expect("1");
    watchdog_feed(&watchdog, &deadline, mono_add(now, 4951));
    now = deadline.at;
    ck_assert(deadline_check_expiry(&deadline, now));
    watchdog_update(&watchdog, &deadline, true, now);
    watchdog_feed(&watchdog, &deadline, now);
    expect("");
    ck_assert(watchdog.armed);
    watchdog_update(&watchdog, &deadline, false, now);
    expect("V");
}
END_TEST

START_TEST(the_timeout_follows_lease_and_settings)
{
    struct proto_watchdog settings = watchdog.settings;
    deadline.at = mono_add(now, 3500);
    watchdog_update(&watchdog, &deadline, true, now);
    ck_assert_int_eq(driver.timeout_s, 3);
    deadline.at = mono_add(now, 9750);
    watchdog_feed(&watchdog, &deadline, now);
    ck_assert_int_eq(driver.timeout_s, 5);
    settings.timeout_s = 2;
    watchdog_configure(&watchdog, &settings);
    watchdog_feed(&watchdog, &deadline, now);
    ck_assert_int_eq(driver.timeout_s, 2);
}
END_TEST

START_TEST(a_fixed_timeout_must_fit)
{
    driver.fixed = true;
    watchdog_update(&watchdog, &deadline, true, now);
    expect("V");
    ck_assert_ptr_nonnull(strstr(watchdog_failure_reason(&watchdog, now), "60 s"));
    driver.timeout_s = 8;
    watchdog_update(&watchdog, &deadline, true, mono_add(now, 1000));
    expect("1");
    ck_assert_ptr_null(watchdog_failure_reason(&watchdog, now));
}
END_TEST

START_TEST(another_file_is_not_written)
{
    driver.is_watchdog = false;
    ck_assert_ptr_nonnull(watchdog_failure_reason(&watchdog, now));
    watchdog_update(&watchdog, &deadline, true, now);
    ck_assert(!watchdog.armed && !watchdog.device.open);
    expect("");
}
END_TEST

START_TEST(nowayout_is_pinged_while_it_is_not_needed)
{
    driver.nowayout = true;
    watchdog_update(&watchdog, &deadline, true, now);
    expect("1");
    watchdog_update(&watchdog, &deadline, false, now);
    ck_assert(!watchdog.armed);
    ck_assert_int_lt(mono_diff(watchdog_next_wakeup(&watchdog), now), 5000);
    watchdog_update(&watchdog, &deadline, false, watchdog_next_wakeup(&watchdog));
    expect("1");
    watchdog_update(&watchdog, &deadline, true, mono_add(now, 2000));
    ck_assert(watchdog.armed && watchdog_next_wakeup(&watchdog).ms == MONO_NEVER.ms);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("guard/watchdog");
    TCase *tests = tcase_create("watchdog");
    tcase_add_checked_fixture(tests, set_up, tear_down);
    tcase_add_test(tests, no_ping_outlasts_the_lease);
    tcase_add_test(tests, the_timeout_follows_lease_and_settings);
    tcase_add_test(tests, a_fixed_timeout_must_fit);
    tcase_add_test(tests, another_file_is_not_written);
    tcase_add_test(tests, nowayout_is_pinged_while_it_is_not_needed);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
