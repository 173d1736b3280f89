#include "controller/kube/causes.h"

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "tests/unit/support/kube_world.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"

static struct kube_world world;

static void setup(void)
{
    kube_world_setup(&world);
}

static void teardown(void)
{
    kube_world_teardown(&world);
}

static bool list_events(const char *head, int fd)
{
    static const char body[] =
        "{\"items\":["
        "{\"type\":\"Warning\",\"lastTimestamp\":\"2\",\"message\":\"the cause\"},"
        "{\"type\":\"Warning\",\"lastTimestamp\":\"1\"},"
        "{\"type\":\"Normal\",\"lastTimestamp\":\"3\",\"reason\":\"ExternalProvisioning\"},"
        "{\"type\":\"Warning\",\"lastTimestamp\":\"4\",\"reportingComponent\":\"pgvigil-controller\"}]}";
    (void)dprintf(fd, "HTTP/1.1 %d X\r\nContent-Length: %zu\r\n\r\n%s",
                  strstr(head, "uid%3Da ") != NULL ? 200 : 403, strlen(body), body);
    return true;
}

START_TEST(the_cause_is_the_latest_warning_of_kubernetes_if_it_can_be_read)
{
    struct causes causes = { .kube = world.kube, .ns = "x" };
    const struct mono now = { 1 };
    kube_api_intercept(world.api, list_events);
    WAIT_UNTIL(world.loop, causes_lookup(&causes, "a", now) != NULL &&
                               causes_lookup(&causes, "b", now) != NULL);
    ck_assert_pstr_eq(causes_lookup(&causes, "a", now), "the cause");
    ck_assert_pstr_eq(causes_lookup(&causes, "b", now), "");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("causes");
    TCase *tcase = tcase_create("causes");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, the_cause_is_the_latest_warning_of_kubernetes_if_it_can_be_read);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
