/* Repeats what the Kubernetes controller has found, and reports a controller that has gone silent. */
#include "cluster/problems.h"
#include "ctl/doctor/check.h"

void check_controller(struct check *check)
{
    const json_t *report = json_at_path(check->survey, "etcd.controller");
    if (report == NULL)
        return;
    bool silent = json_int_at(report, "at") < json_int_at(check->survey, "now") - PROBLEMS_VALID_S;
    if (silent)
        check_add_finding(
            check,
            (struct finding){ LEVEL_CRITICAL, "controller-silent", NULL,
                              "Check the Kubernetes API, the nodes' clocks, and \"kubectl describe "
                              "deployment RELEASE-controller\"." },
            "no controller has reported for %d s, so the Services may not follow a failover",
            PROBLEMS_VALID_S);
    size_t i;
    const json_t *problem;
    json_array_foreach (json_object_get(report, "problems"), i, problem)
        check_add_finding(
            check,
            (struct finding){ json_true_at(problem, "critical") ? LEVEL_CRITICAL : LEVEL_WARNING,
                              json_string_or_empty(problem, "code"),
                              json_string_at(problem, "member"),
                              silent ? "This may be outdated. Repair the controller first."
                                     : json_string_or_empty(problem, "remedy") },
            "%s", json_string_or_empty(problem, "message"));
}
