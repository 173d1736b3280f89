#include "sidecar/service/start_watch.h"

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "sidecar/service/start_check.h"

struct start_watch {
    struct start_watch_spec spec;
    struct source *timer, *work;
    bool failed_last; /* the last check found a problem, which may not be reported yet */
    struct start_problem problem;
};

struct job {
    struct start_watch *watch; /* used only on the loop thread */
    struct start_check check;
    struct start_problem problem;
};

static struct start_check describe_check(const struct start_watch *watch)
{
    const struct config *config = *watch->spec.config;
    struct start_check check = { .witness = watch->spec.witness,
                                 .uses_tls = config->tls.use.report.stage >= TLS_STAGE_VERIFIED };
    if (watch->spec.config_path != NULL)
        (void)text_copy(check.config_path, sizeof(check.config_path), watch->spec.config_path);
    (void)text_copy(check.state_dir, sizeof(check.state_dir), config->state_dir);
    return check;
}

static void report_change(const struct start_watch *watch, const char *cause)
{
    auto_text struct text status = text_new(LIMIT_LOG_LINE);
    if (cause[0] != '\0') {
        text_addf(&status, "a restart would fail: %s", cause);
        log_error("files: %s", text_str(&status));
    } else {
        log_info("files: a restart would succeed again");
    }
    systemd_set_status(watch->spec.systemd, text_str(&status));
}

static void note_result(struct start_watch *watch, const struct start_problem *problem,
                        bool certain)
{
    bool failed = problem->cause[0] != '\0';
    if ((!failed || certain) && !text_equal(problem->cause, watch->problem.cause)) {
        watch->problem = *problem;
        report_change(watch, problem->cause);
    }
    watch->failed_last = failed;
    if (failed)
        source_arm_in(watch->timer, watch->spec.recheck_ms);
    else if (watch->spec.interval_ms > 0)
        source_arm_with_slack(watch->timer, watch->spec.interval_ms, watch->spec.recheck_ms);
    else
        source_disarm(watch->timer);
}

static void run_check(void *arg)
{
    struct job *job = arg;
    job->problem = start_check_run(&job->check);
}

/* One failure may be a file that is being written, or a certificate whose key comes next. */
static void on_checked(void *arg)
{
    auto_free struct job *job = arg;
    struct start_watch *watch = job->watch;
    watch->work = source_free(watch->work);
    note_result(watch, &job->problem, watch->failed_last);
}

static void on_timer(void *arg)
{
    struct start_watch *watch = arg;
    struct job *job = mem_struct(struct job);
    job->watch = watch;
    job->check = describe_check(watch);
    watch->work = loop_work(watch->spec.loop, run_check, on_checked, free, job);
}

const char *start_watch_check_now(struct start_watch *watch)
{
    const struct start_check check = describe_check(watch);
    const struct start_problem problem = start_check_run(&check);
    watch->work = source_free(watch->work); /* it may have read the files earlier */
    note_result(watch, &problem, true);
    return watch->problem.cause;
}

void start_watch_add_alarm(const struct start_watch *watch, struct alarms *alarms)
{
    if (watch->problem.cause[0] != '\0')
        alarm_raise(
            alarms, ALARM_RESTART_WOULD_FAIL,
            "this member would not start with its present files: %s. Correct that before it "
            "restarts, and reload. Its log has the whole cause",
            watch->problem.public_cause);
}

struct start_watch *start_watch_new(const struct start_watch_spec *spec)
{
    struct start_watch *watch = mem_struct(struct start_watch);
    watch->spec = *spec;
    watch->timer = loop_timer(spec->loop, on_timer, watch);
    if (spec->interval_ms > 0)
        source_arm_in(watch->timer, spec->recheck_ms);
    return watch;
}

struct start_watch *start_watch_free(struct start_watch *watch)
{
    if (watch == NULL)
        return NULL;
    source_free(watch->work);
    source_free(watch->timer);
    free(watch);
    return NULL;
}
