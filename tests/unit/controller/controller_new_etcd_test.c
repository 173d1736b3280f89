#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/file.h"
#include "tests/unit/support/controller_world.h"
#include "tests/unit/support/suite.h"

static struct controller_world world;

static void setup(void)
{
    world_setup(&world);
    setenv("PGVIGIL_MANAGE", "events", 1);
}

static void teardown(void)
{
    world_teardown(&world);
}

static void report(const char *kind)
{
    char at[CLOCK_ISO_MAX];
    auto_text struct text entry =
        text_newf(LIMIT_FILE, "{\"at\":\"%s\",\"member\":\"db-0\",\"kind\":\"%s\",\"text\":\"x\"}",
                  clock_iso(clock_wall(), at), kind);
    world_key(&world, "pgvigil/events/00", entry.data);
}

START_TEST(events_are_copied_from_a_rebuilt_etcd)
{
    report("promoted");
    (void)world_begin(&world, 0, "c-0");
    world_expect_event(&world, "Promoted");
    etcd_server_kill(&world.dcs, 0);
    ck_assert_int_eq(dir_remove(world.dcs.dir, NULL), ERR_OK);
    ck_assert_int_eq(dir_make(world.dcs.dir, 0700, NULL), ERR_OK);
    etcd_server_start(&world.dcs, 0);
    etcd_server_wait(&world.dcs, world.etcd, 0);
    report("one-copy");
    world_expect_event(&world, "OneCopy");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("controller_new_etcd");
    TCase *tests = suite_add_slow(suite, "controller_new_etcd", 90);
    tcase_add_checked_fixture(tests, setup, teardown);
    tcase_add_test(tests, events_are_copied_from_a_rebuilt_etcd);
    return suite_run(suite);
}
