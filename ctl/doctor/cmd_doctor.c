/* doctor: checks the cluster and prints each problem with its remedy. It changes nothing. */
#include <stdio.h>
#include <stdlib.h>

#include "base/clean.h"
#include "ctl/doctor/doctor.h"

enum { DEFAULT_TIMEOUT_S = 3 };

int ctl_cmd_doctor(struct ctl *ctl)
{
    const char *timeout = ctl->args.timeout;
    int64_t timeout_s = timeout != NULL ? strtoll(timeout, NULL, 10) : DEFAULT_TIMEOUT_S;
    auto_json json_t *survey = doctor_collect(ctl, timeout_s * 1000);
    auto_json json_t *report = doctor_evaluate(survey);
    auto_text struct text text = text_new(LIMIT_HTTP_BODY);
    doctor_write(&text, report, ctl->args.format);
    if (text.overflow)
        return ctl_fail("the report is too large to print");
    fputs(text_str(&text), stdout);
    return doctor_exit_status(report);
}
