/* doctor: checks the cluster and prints each problem with its remedy. It changes nothing. */
#include <stdio.h>
#include <stdlib.h>

#include "base/clean.h"
#include "ctl/doctor/doctor.h"

enum { DEFAULT_TIMEOUT_S = 3, CONFIRM_AFTER_MS = 1000 };

static json_t *examine(struct ctl *ctl, int64_t timeout_ms)
{
    auto_json json_t *survey = doctor_collect(ctl, timeout_ms);
    return doctor_evaluate(survey);
}

int ctl_cmd_doctor(struct ctl *ctl)
{
    const char *timeout = ctl->args.timeout;
    int64_t timeout_s = timeout != NULL ? strtoll(timeout, NULL, 10) : DEFAULT_TIMEOUT_S;
    auto_json json_t *report = examine(ctl, timeout_s * 1000);
    /* On a busy machine, one late reply makes a member report that for a moment. */
    if (doctor_has_finding(report, "etcd-unreachable")) {
        loop_run_for(ctl->loop, CONFIRM_AFTER_MS);
        json_decref(report);
        report = examine(ctl, timeout_s * 1000);
    }
    auto_text struct text text = text_new(LIMIT_HTTP_BODY);
    doctor_write(&text, report, ctl->args.format);
    if (text.overflow)
        return ctl_fail("the report is too large to print");
    fputs(text_str(&text), stdout);
    return doctor_exit_status(report);
}
