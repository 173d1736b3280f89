#include "controller/kube/quota.h"

#include <check.h>

#include "tests/unit/support/suite.h"

#define REFUSAL(used, limited)                                                                     \
    "forbidden: exceeded quota: q, requested: x=1, used: " used ", limited: " limited
#define OF_CLASS "fast.storageclass.storage.k8s.io/requests.storage"

static const struct {
    const char *message;
    struct quota_swap swap;
    bool admitted;
} cases[] = {
    { REFUSAL("requests.storage=22", "requests.storage=30"), { 10, 18 }, true },
    { REFUSAL("requests.storage=22", "requests.storage=30"), { 10, 19 }, false },
    { REFUSAL("requests.storage=22", "requests.storage=30"), { 10, 18, true, 1 }, false },
    { REFUSAL("persistentvolumeclaims=4,requests.storage=2Gi",
              "persistentvolumeclaims=4,requests.storage=2Gi"),
      { 10, 10 },
      true },
    { REFUSAL("persistentvolumeclaims=4,requests.storage=2Gi",
              "persistentvolumeclaims=4,requests.storage=2Gi"),
      { 10, 11 },
      false },
    { REFUSAL("persistentvolumeclaims=4", "persistentvolumeclaims=3"), { 10, 10 }, false },
    { REFUSAL(OF_CLASS "=22", OF_CLASS "=30"), { 10, 10, true }, true },
    { REFUSAL(OF_CLASS "=22", OF_CLASS "=30"), { 10, 10, false }, false },
    { REFUSAL("requests.storage=many", "requests.storage=30"), { 10, 10 }, false },
    { "minimum storage usage per PersistentVolumeClaim is 2Gi", { 10, 10 }, false },
};

START_TEST(a_refusal_is_judged_without_the_old_claim)
{
    ck_assert_int_eq(quota_admits_swap(cases[_i].message, cases[_i].swap), cases[_i].admitted);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("quota");
    TCase *tcase = tcase_create("quota");
    tcase_add_loop_test(tcase, a_refusal_is_judged_without_the_old_claim, 0,
                        sizeof(cases) / sizeof(cases[0]));
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
