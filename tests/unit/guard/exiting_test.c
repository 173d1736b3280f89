/* G1, on real processes: a tree counts as exiting only when nothing of it can run. */
#include "guard/exiting.h"

#include <check.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/file.h"
#include "tests/unit/support/suite.h"

static void *sleep_for_ever(void *arg)
{
    for (;;)
        pause();
    return arg;
}

static pid_t sleeper(void)
{
    pid_t pid = fork();
    if (pid == 0)
        sleep_for_ever(NULL);
    return pid;
}

static void kill_without_reaping(pid_t pid)
{
    siginfo_t info;
    ck_assert_int_eq(kill(pid, SIGKILL), 0);
    ck_assert_int_eq(waitid(P_PID, (id_t)pid, &info, WEXITED | WNOWAIT), 0);
}

START_TEST(every_child_counts)
{
    ck_assert(!all_descendants_are_exiting()); /* an empty list proves nothing */
    pid_t first = sleeper();
    pid_t second = sleeper();
    kill_without_reaping(first);
    ck_assert(!all_descendants_are_exiting());
    ck_assert_int_eq(kill(second, SIGSTOP), 0);
    ck_assert(!all_descendants_are_exiting());
    kill_without_reaping(second);
    ck_assert(all_descendants_are_exiting());
}
END_TEST

START_TEST(an_orphan_counts)
{
    int ends[2];
    pid_t orphan = 0;
    ck_assert_int_eq(prctl(PR_SET_CHILD_SUBREAPER, 1UL), 0);
    ck_assert_int_eq(pipe(ends), 0);
    pid_t parent = fork();
    if (parent == 0) {
        orphan = sleeper();
        if (write(ends[1], &orphan, sizeof(orphan)) > 0)
            sleep_for_ever(NULL);
    }
    ck_assert_int_eq(read(ends[0], &orphan, sizeof(orphan)), sizeof(orphan));
    kill_without_reaping(parent);
    ck_assert(!all_descendants_are_exiting());
    kill_without_reaping(orphan);
    ck_assert(all_descendants_are_exiting());
}
END_TEST

static bool main_thread_has_exited(pid_t pid)
{
    char path[64];
    auto_text struct text status = text_new(1 << 14);
    (void)snprintf(path, sizeof(path), "/proc/%d/status", (int)pid);
    ck_assert_int_eq(file_read(path, &status, NULL), ERR_OK);
    return strstr(text_str(&status), "State:\tZ") != NULL;
}

START_TEST(a_thread_that_outlives_the_main_one_counts)
{
    pid_t pid = fork();
    if (pid == 0) {
        pthread_t thread;
        pthread_create(&thread, NULL, sleep_for_ever, NULL);
        syscall(SYS_exit, 0);
    }
    while (!main_thread_has_exited(pid)) {
        ck_assert(!all_descendants_are_exiting());
        sched_yield();
    }
    ck_assert(!all_descendants_are_exiting());
    kill_without_reaping(pid);
    ck_assert(all_descendants_are_exiting());
}
END_TEST

START_TEST(only_children_lose_priority)
{
    int own = getpriority(PRIO_PROCESS, 0);
    pid_t pid = sleeper();
    kill_without_reaping(pid);
    deprioritize_exiting_children();
    ck_assert_int_eq(getpriority(PRIO_PROCESS, (id_t)pid), own > 10 ? own : 10);
    ck_assert_int_eq(getpriority(PRIO_PROCESS, 0), own);
    ck_assert_int_eq(waitpid(pid, NULL, 0), pid);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("guard/exiting");
    TCase *tests = tcase_create("exiting");
    tcase_add_test(tests, only_children_lose_priority);
    tcase_add_test(tests, every_child_counts);
    tcase_add_test(tests, an_orphan_counts);
    tcase_add_test(tests, a_thread_that_outlives_the_main_one_counts);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
