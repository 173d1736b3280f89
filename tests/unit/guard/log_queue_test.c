/* Which outputs count as blocked. The test is the reader of its own stderr. */
#include "guard/log_queue.h"

#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "guard/os.h"
#include "tests/unit/support/suite.h"

static struct log_queue *queue;
static int saved_stderr, output[2];
static _Atomic int pause_ms;

static void setup(void)
{
    static struct log_queue queues[4]; /* their threads never end */
    static size_t used;
    queue = &queues[used++];
    (void)signal(SIGPIPE, SIG_IGN);
    saved_stderr = dup(STDERR_FILENO);
    ck_assert(pipe(output) == 0 && dup2(output[1], STDERR_FILENO) >= 0);
    close(output[1]);
    ck_assert(log_queue_start(queue));
}

static void teardown(void)
{
    dup2(saved_stderr, STDERR_FILENO);
    close(saved_stderr);
}

static void *read_output(void *arg)
{
    char buffer[4096];
    int fd = output[0];
    while (read(fd, buffer, sizeof(buffer)) > 0)
        (void)poll(NULL, 0, pause_ms);
    return arg;
}

static void start_reader(int ms)
{
    pthread_t thread;
    pause_ms = ms;
    ck_assert(pthread_create(&thread, NULL, read_output, NULL) == 0 && pthread_detach(thread) == 0);
}

static void flood(int lines)
{
    char line[1000];
    memset(line, 'x', sizeof(line));
    line[sizeof(line) - 1] = '\n';
    while (lines-- > 0)
        log_queue_add(queue, line, sizeof(line));
}

static void wait_until_caught_up(void)
{
    while (log_queue_is_blocked(queue) || !log_queue_is_empty(queue))
        (void)poll(NULL, 0, 10);
}

START_TEST(a_failing_output_is_blocked_until_it_works)
{
    close(output[0]);
    if (_i == 1)
        dup2(open("/dev/full", O_WRONLY | O_CLOEXEC), STDERR_FILENO);
    flood(1);
    while (!log_queue_is_blocked(queue))
        (void)poll(NULL, 0, 10);
    dup2(open("/dev/null", O_WRONLY | O_CLOEXEC), STDERR_FILENO);
    wait_until_caught_up();
    ck_assert_uint_eq(queue->dropped, 0);
}
END_TEST

START_TEST(a_trickling_reader_delays_a_flood_only_once)
{
    start_reader(300);
    flood(3000);
    ck_assert(log_queue_is_blocked(queue) && queue->dropped > 0);
    struct mono before = os_now();
    flood(3000);
    ck_assert_int_lt(mono_diff(os_now(), before), LOG_BLOCKED_MS);
    pause_ms = 0;
    wait_until_caught_up();
}
END_TEST

START_TEST(a_steady_reader_loses_nothing_of_a_long_flood)
{
    start_reader(1);
    struct mono until = mono_add(os_now(), LOG_SLOW_MS + 1000);
    while (mono_before(os_now(), until))
        flood(100);
    ck_assert(!log_queue_is_blocked(queue) && queue->dropped == 0);
    wait_until_caught_up();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("log queue");
    TCase *tcase = tcase_create("log_queue");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_set_timeout(tcase, 30);
    tcase_add_loop_test(tcase, a_failing_output_is_blocked_until_it_works, 0, 2);
    tcase_add_test(tcase, a_trickling_reader_delays_a_flood_only_once);
    tcase_add_test(tcase, a_steady_reader_loses_nothing_of_a_long_flood);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
