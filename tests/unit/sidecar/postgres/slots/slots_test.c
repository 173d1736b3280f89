/* Member slots: made for members, dropped only when they are ours. */
#include "base/file.h"
#include "sidecar/postgres/slots/slots.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/list.h"
#include "base/text.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"

enum { WAIT_MS = 30000 };

static char folder[64];
static char path[128];
static struct loop *loop;
static struct slots *slots;
static struct view view;
static struct pg_facts facts;
static struct pg_slot_fact existing[LIMIT_MEMBERS];
static enum err_code written;

static bool has_member(void *)
{
    struct slot_member member;
    return slots_member_at(slots, 0, view.now, 0, &member);
}

/* No member is listed until the file has been read. This one is only there to be listed. */
static void wait_until_read(void)
{
    static struct view probe;
    probe = (struct view){ .now = view.now, .dcs.n_peers = 1, .dcs.peers[0].has_key = true };
    text_copy(probe.dcs.peers[0].member.name, LIMIT_NAME, "probe");
    slots_update_members(slots, &probe, 1800);
    ck_assert(until(loop, has_member, NULL, WAIT_MS));
    probe.dcs.peers[0].member.tags.nostream = true;
    slots_update_members(slots, &probe, 1800);
}

static bool file_is(void *expected)
{
    auto_text struct text content = text_new(LIMIT_FILE);
    return file_read(path, &content, NULL) == ERR_OK && strcmp(text_str(&content), expected) == 0;
}

static void setup(void)
{
    snprintf(folder, sizeof(folder), "/tmp/pgvigil-slots-%d", (int)getpid());
    snprintf(path, sizeof(path), "%s/slots", folder);
    ck_assert_int_eq(mkdir(folder, 0700), 0);
    loop = loop_new();
    slots = slots_new(loop, path);
    view = (struct view){ .now = clock_mono() };
    facts = (struct pg_facts){ .slots = existing };
    wait_until_read();
}

static void teardown(void)
{
    slots_free(slots);
    loop_free(loop);
    ck_assert_int_eq(dir_remove(folder, NULL), ERR_OK);
}

static void add_peer(const char *name, bool has_key)
{
    struct peer *peer = &view.dcs.peers[view.dcs.n_peers++];
    peer->has_key = has_key;
    text_copy(peer->member.name, sizeof(peer->member.name), name);
}

static struct pg_slot_fact *slot_named(const char *name)
{
    return named_find(existing, facts.n_slots, name);
}

static void add_slot(const char *name, bool active)
{
    struct pg_slot_fact *slot = named_insert(existing, &facts.n_slots, sizeof(*slot), name);
    *slot = (struct pg_slot_fact){ .active = active, .physical = true };
    text_copy(slot->name, sizeof(slot->name), name);
}

static void on_written(void *, enum err_code code, const struct err *)
{
    written = code;
}

static bool is_written(void *)
{
    return written != ERR_MAX;
}

static void make(const struct slot_plan *plan)
{
    written = ERR_MAX;
    slots_save_plan(slots, plan, on_written, NULL);
    ck_assert(until(loop, is_written, NULL, WAIT_MS));
    ck_assert_int_eq(written, ERR_OK);
    for (size_t i = 0; i < plan->n_create; i++)
        add_slot(plan->create[i], false);
}

/* A cycle: who is there is noted, then it is seen what is to be done. */
static struct slot_plan look(int64_t ttl_s)
{
    struct slot_plan plan;
    slots_update_members(slots, &view, ttl_s);
    slots_plan(slots, view.now, &facts, ttl_s, &plan);
    return plan;
}

static void expect_create(const struct slot_plan *plan, const char *name)
{
    ck_assert_uint_eq(plan->n_create, 1);
    ck_assert_str_eq(plan->create[0], name);
    ck_assert_uint_eq(plan->n_drop, 0);
}

static void expect_drop(const struct slot_plan *plan, const char *name)
{
    ck_assert_uint_eq(plan->n_create, 0);
    ck_assert_uint_eq(plan->n_drop, 1);
    ck_assert_str_eq(plan->drop[0], name);
}

static void expect_nothing(const struct slot_plan *plan)
{
    ck_assert_uint_eq(plan->n_create, 0);
    ck_assert_uint_eq(plan->n_drop, 0);
}

/* One for each member that lives, by Patroni's spelling. */
START_TEST(test_create)
{
    add_peer("node-2", true);
    add_peer("node.3", true);
    add_peer("gone", false);
    add_slot("node_3", true);
    struct slot_plan plan = look(1800);
    expect_create(&plan, "node_2");
}
END_TEST

/* The lost primary comes back for the WAL since the fork: who was there while this node was a standby has
 * a slot as well, for member_slots_ttl. */
START_TEST(test_create_for_the_lost)
{
    add_peer("node-1", true);
    slots_update_members(slots, &view, 1800);
    view.dcs.n_peers = 0;
    view.now = mono_add(view.now, 1800 * 1000);
    struct slot_plan plan = look(1800);
    expect_create(&plan, "node_1");
    view.now = mono_add(view.now, 1);
    plan = look(1800);
    expect_nothing(&plan);
}
END_TEST

/* After a power cut only /sync tells who led. */
START_TEST(test_create_for_who_led)
{
    text_copy(view.self, LIMIT_NAME, "node-2");
    view.dcs.sync.exists = true;
    text_copy(view.dcs.sync.leader, LIMIT_NAME, "node-1");
    struct slot_plan plan = look(1800);
    expect_create(&plan, "node_1");
    text_copy(view.dcs.sync.leader, LIMIT_NAME, "node-2");
    view.now = mono_add(view.now, 1800 * 1000 + 1);
    plan = look(1800);
    expect_nothing(&plan);
    text_copy(view.dcs.sync.leader, LIMIT_NAME, "/unreadable");
    plan = look(1800);
    expect_nothing(&plan);
}
END_TEST

/* A person's slot stays, whatever it is called; ours goes after member_slots_ttl, when unused. */
START_TEST(test_drop)
{
    add_peer("node-2", true);
    add_slot("archive", false);
    struct slot_plan plan = look(1800);
    make(&plan);
    view.dcs.n_peers = 0;
    plan = look(1800);
    expect_nothing(&plan);
    view.now = mono_add(view.now, 1800 * 1000 + 1);
    plan = look(1800);
    expect_drop(&plan, "node_2");
    slot_named("node_2")->active = true;
    plan = look(1800);
    expect_nothing(&plan);
}
END_TEST

/* Made by Patroni before the cluster moved: one on the primary that its member uses goes like ours. Others stay. */
START_TEST(test_adopted)
{
    add_peer("node-2", true);
    add_peer("node-3", true);
    add_slot("node_2", true);
    add_slot("node_3", false);
    add_slot("archive", true);
    struct slot_plan plan = look(1800);
    slots_manage_active_member_slots(slots, &facts);
    slot_named("node_2")->active = slot_named("archive")->active = false;
    view.dcs.n_peers = 0;
    view.now = mono_add(view.now, 1800 * 1000 + 1);
    plan = look(1800);
    expect_drop(&plan, "node_2");
}
END_TEST

/* A declared or ignored slot outlives its member. */
START_TEST(test_pinned)
{
    add_peer("node-2", true);
    struct slot_plan plan = look(0);
    make(&plan);
    view.dcs.n_peers = 0;
    view.now = mono_add(view.now, 1);
    plan = look(0);
    expect_drop(&plan, "node_2");
    slots_exempt_from_expiry(slots, "node_2");
    slots_plan(slots, view.now, &facts, 0, &plan);
    expect_nothing(&plan);
}
END_TEST

START_TEST(test_nostream)
{
    add_peer("node-2", true);
    struct slot_plan plan = look(1800);
    make(&plan);
    add_peer("node-3", true);
    view.dcs.peers[0].member.tags.nostream = view.dcs.peers[1].member.tags.nostream = true;
    plan = look(1800);
    expect_drop(&plan, "node_2");
}
END_TEST

/* A slot beyond max_slot_wal_keep_size is of no use to anybody: ours is dropped, then made anew, once its member
 * is there. */
START_TEST(test_lost_slot)
{
    add_peer("node-2", true);
    add_peer("node-3", true);
    add_slot("node_3", false); /* a person's */
    slot_named("node_3")->lost = true;
    struct slot_plan plan = look(1800);
    make(&plan);
    slot_named("node_2")->lost = slot_named("node_2")->active = true;
    plan = look(1800);
    expect_nothing(&plan);
    slot_named("node_2")->active = false;
    view.dcs.peers[0].has_key = false;
    view.now = mono_add(view.now, 1);
    plan = look(1800);
    expect_nothing(&plan);
    view.dcs.peers[0].has_key = true;
    plan = look(1800);
    expect_drop(&plan, "node_2");
    slots_stop_managing(slots, "node_2");
    existing[0] = *slot_named("node_3");
    facts.n_slots = 1;
    plan = look(1800);
    expect_create(&plan, "node_2");
}
END_TEST

/* Who is gone for good by a person's word holds no WAL any longer, unless it is back. */
START_TEST(test_drop_soon)
{
    add_peer("node-2", true);
    add_slot("archive", false);
    struct slot_plan plan = look(1800);
    make(&plan);
    ck_assert(!slots_expire_now(slots, "archive"));
    ck_assert(slots_expire_now(slots, "node_2"));
    plan = look(1800);
    expect_nothing(&plan);
    view.dcs.n_peers = 0;
    plan = look(1800);
    expect_nothing(&plan);
    ck_assert(slots_expire_now(slots, "node_2"));
    plan = look(1800);
    expect_drop(&plan, "node_2");
    slots_stop_managing(slots, "node_2");
    facts.n_slots = 1;
    plan = look(1800);
    expect_nothing(&plan);
}
END_TEST

/* What is ours is known after a restart: it was written before the slot was made. */
START_TEST(test_remembered)
{
    add_peer("node-2", true);
    struct slot_plan plan = look(0);
    make(&plan);
    slots_free(slots);
    slots = slots_new(loop, path);
    facts.n_slots = 0;
    plan = look(0);
    expect_nothing(&plan); /* the file was not read yet */
    add_slot("node_2", false);
    wait_until_read();
    ck_assert(slots_is_managed(slots, "node_2"));
    facts.n_slots = 0;
    slots_stop_managing_absent(slots, &facts);
    slots_start_managing(slots, "other");
    slots_save(slots);
    char saved[] = "other\n";
    ck_assert(until(loop, file_is, saved, WAIT_MS));
    slots_free(slots);
    slots = slots_new(loop, path);
    wait_until_read();
    ck_assert(!slots_is_managed(slots, "node_2") && slots_is_managed(slots, "other"));
}
END_TEST

/* A name in the file alone makes no slot: its member may be gone for ever. */
START_TEST(test_only_remembered)
{
    add_peer("node-2", true);
    struct slot_plan plan = look(1800);
    make(&plan);
    slots_free(slots);
    slots = slots_new(loop, path);
    wait_until_read();
    view.dcs.n_peers = 0;
    view.now = clock_mono();
    plan = look(1800);
    expect_nothing(&plan);
    facts.n_slots = 0;
    plan = look(1800);
    expect_nothing(&plan);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("slots");
    TCase *tcase = tcase_create("plans");
    tcase_set_timeout(tcase, 120);
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, test_create);
    tcase_add_test(tcase, test_create_for_the_lost);
    tcase_add_test(tcase, test_create_for_who_led);
    tcase_add_test(tcase, test_drop);
    tcase_add_test(tcase, test_adopted);
    tcase_add_test(tcase, test_pinned);
    tcase_add_test(tcase, test_nostream);
    tcase_add_test(tcase, test_lost_slot);
    tcase_add_test(tcase, test_drop_soon);
    tcase_add_test(tcase, test_remembered);
    tcase_add_test(tcase, test_only_remembered);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
