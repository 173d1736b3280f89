#include <string.h>

#include "base/clean.h"
#include "controller/kube/pods.h"
#include "tests/unit/support/suite.h"

static struct pod parse(const char *states)
{
    struct pod pod;
    auto_text struct text text = text_newf(
        LIMIT_FILE,
        "{'metadata':{'name':'db-0','uid':'u','resourceVersion':'1',"
        "'labels':{'app.kubernetes.io/component':'data'}},'status':{'initContainerStatuses':["
        "{'name':'pgvigil-new-version',%s},{'name':'sidecar'}]}}",
        states);
    for (char *quote; (quote = strchr(text.data, '\'')) != NULL;)
        *quote = '"';
    auto_json json_t *json = json_loads(text.data, 0, NULL);
    ck_assert_int_eq(pod_from_json(json, "role", &pod, NULL), ERR_OK);
    return pod;
}

START_TEST(a_fault_has_the_reason_of_the_last_exit)
{
    static const char *const cases[][2] = {
        { "'state':{'waiting':{'reason':'CrashLoopBackOff'}},'lastState':{'terminated':{'reason':'OOMKilled','exitCode':137}}",
          "OOMKilled" },
        { "'state':{'terminated':{'reason':'Error','exitCode':1}}", "Error" },
        { "'state':{'waiting':{'reason':'ErrImagePull'}}", "ErrImagePull" },
        { "'state':{'waiting':{'reason':'PodInitializing'}}", "" },
        { "'state':{'waiting':{'reason':'ContainerCreating'}}", "" },
    };
    const struct pod pod = parse(cases[_i][0]);
    ck_assert_str_eq(pod.fault.reason, cases[_i][1]);
    ck_assert_int_eq(pod.fault.exited, _i < 2);
}
END_TEST

START_TEST(only_two_major_versions_are_a_report)
{
    static const char *const messages[] = { "17 18", "Obstacle", "17", "170000 18", "17 180000" };
    auto_text struct text state =
        text_newf(LIMIT_FILE, "'state':{'terminated':{'message':'%s'}}", messages[_i]);
    ck_assert_int_eq(parse(state.data).upgrade.to, _i == 0 ? 18 : 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("pod_containers");
    TCase *tests = tcase_create("pod_containers");
    tcase_add_loop_test(tests, a_fault_has_the_reason_of_the_last_exit, 0, 5);
    tcase_add_loop_test(tests, only_two_major_versions_are_a_report, 0, 5);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
