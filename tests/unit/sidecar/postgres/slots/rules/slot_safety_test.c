/* I2 for slots: random histories of members, settings and slots, and what must hold for every plan. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/list.h"
#include "sidecar/postgres/slots/rules/slot_owners.h"
#include "sidecar/postgres/slots/rules/slot_tracking.h"
#include "tests/sim/rng.h"
#include "tests/unit/support/suite.h"

enum { HISTORIES = 20000, CYCLES = 8, TTL_S = 10, MEMBERS = 4 };

/* Sorted. "a" is this member, up to MEMBERS they are members' names, and the last one is never declared. */
static const char *const names[] = { "a", "b", "c", "d", "p", "q", "user" };
enum { NAMES = sizeof(names) / sizeof(names[0]) };

static struct rng rng;
static struct view view;
static struct pg_facts facts;
static struct pg_slot_fact existing[NAMES];
static struct slots members, managed;
static struct slot_specs specs;
static struct status status, seen, announced, acknowledged, published;
static struct slot_tasks tasks;
static struct slot_input scene;
static json_t *ignored, *entries;

/* What the test itself remembers. */
static bool was_declared[NAMES]; /* while a slot of the name existed */
static struct mono present_at[NAMES];

static bool chance(int percent)
{
    return rng_chance(&rng, percent * 10);
}

static lsn_t any_lsn(void)
{
    return (lsn_t)rng_range(&rng, 0, 4) * 100;
}

static size_t index_of(const char *name)
{
    size_t i = 0;
    while (strcmp(names[i], name) != 0)
        i++;
    return i;
}

static struct tags any_tags(void)
{
    struct tags tags = { .nofailover = chance(15), .nostream = chance(15) };
    if (chance(40))
        text_copy(tags.replicatefrom, LIMIT_NAME, names[rng_range(&rng, 0, MEMBERS - 1)]);
    return tags;
}

static void draw_peers(void)
{
    view.dcs.n_peers = 0;
    for (size_t i = 1; i < MEMBERS; i++) {
        if (chance(25))
            continue;
        struct peer *peer = &view.dcs.peers[view.dcs.n_peers++];
        peer->has_key = chance(80);
        text_copy(peer->member.name, LIMIT_NAME, names[i]);
        peer->member.tags = any_tags();
        peer->member.state = chance(85) ? MEMBER_RUNNING : MEMBER_CREATING_REPLICA;
        peer->member.role = chance(85) ? MEMBER_ROLE_REPLICA : MEMBER_ROLE_UNINITIALIZED;
        if (strcmp(view.dcs.leader, names[i]) == 0 && chance(85))
            peer->member.role = MEMBER_ROLE_PRIMARY;
        peer->member.streaming = chance(80);
        peer->member.xlog_location = any_lsn();
        if (peer->has_key)
            present_at[i] = peer->member.tags.nostream ? (struct mono){ 0 } : view.now;
    }
}

static void draw_view(void)
{
    bool leads = chance(50);
    view.now = mono_add(view.now, rng_range(&rng, 0, TTL_S * 1000));
    view.tags = any_tags();
    view.policy.pause = chance(10);
    view.lease.owns_key = leads;
    view.dcs.loaded = chance(90);
    view.dcs.leader_exists = true;
    text_copy(view.dcs.leader, LIMIT_NAME, leads ? "a" : "b");
    view.dcs.sync.exists = chance(20);
    text_copy(view.dcs.sync.leader, LIMIT_NAME, chance(30) ? "a" : chance(50) ? "d" : "/");
    view.pg.state = chance(95) ? PG_UP : PG_DOWN;
    view.pg.in_recovery = facts.in_recovery = chance(leads ? 20 : 95);
    view.pg.standby.streaming = facts.streaming = chance(80);
    view.pg.position = facts.location = facts.replayed = 300;
    view.memory.promoted_at = chance(3) ? view.now : (struct mono){ 0 };
    facts.server_version = chance(70) ? 170005 : 160009;
    draw_peers();
}

static void draw_slot(size_t i)
{
    struct pg_slot_fact *slot = &existing[facts.n_slots++];
    *slot = (struct pg_slot_fact){ .physical = chance(i < MEMBERS ? 85 : 30) };
    text_copy(slot->name, LIMIT_NAME, names[i]);
    slot->active = chance(20);
    slot->lost = chance(15);
    slot->has_xmin = chance(20);
    slot->restart_lsn = any_lsn();
    if (slot->physical)
        return;
    text_copy(slot->database, LIMIT_NAME, chance(90) ? "db" : "other");
    text_copy(slot->plugin, LIMIT_NAME, chance(90) ? "pgoutput" : "other");
    slot->confirmed_lsn = any_lsn();
    slot->failover = chance(50);
    slot->synced = chance(30);
    slot->stale = chance(10);
}

static void draw_declaration(size_t i)
{
    if (chance(50))
        json_object_set_new(entries, names[i], json_null());
    if (!chance(i < MEMBERS ? 20 : 70))
        return;
    struct slot_spec *spec = named_add(specs.item, specs.n, specs.capacity, names[i]);
    spec->logical = chance(i < MEMBERS ? 20 : 70);
    text_copy(spec->database, LIMIT_NAME, spec->logical ? "db" : "");
    text_copy(spec->plugin, LIMIT_NAME, spec->logical ? "pgoutput" : "");
    spec->cluster = chance(80) ? SLOT_ANY_CLUSTER : (enum slot_cluster)rng_range(&rng, 1, 2);
    was_declared[i] |= slots_find(&facts, names[i]) != NULL;
}

static void draw_slots(void)
{
    facts.n_slots = specs.n = status.n_slots = status.n_retain = acknowledged.n_slots = 0;
    json_array_clear(ignored);
    json_object_clear(entries);
    specs.incomplete = chance(10);
    status.slot_sync = chance(60);
    for (size_t i = 0; i < NAMES; i++) {
        if (chance(75))
            draw_slot(i);
        if (i < NAMES - 1)
            draw_declaration(i);
        if (chance(10))
            json_array_append_new(ignored, json_pack("{s:s}", "name", names[i]));
        if (i < MEMBERS && chance(10))
            status_add_retained(&status, chance(90) ? names[i] : "");
        status_add_slot(&status, names[i], any_lsn());
        status_add_slot(&acknowledged, names[i], any_lsn());
    }
}

static void draw_settings(void)
{
    scene.acknowledged = chance(20) ? &acknowledged : NULL;
    scene.queryable = chance(95);
    scene.use_slots = chance(90);
    scene.leader_is_standby = chance(15);
    scene.wal_logical = chance(90);
    scene.config_known = chance(85);
    scene.await_clones = chance(30);
}

static void check_drop(const struct pg_slot_fact *slot)
{
    size_t i = index_of(slot->name);
    bool declared = slot_find_declaration(&scene, slot->name) != NULL;
    if (slot->active || view.policy.pause)
        ck_abort_msg("%s is dropped while it is in use or in pause", slot->name);
    if (i < MEMBERS || declared || slot->stale)
        return;
    if (!was_declared[i] || slot_fact_is_ignored(&scene, slot))
        ck_abort_msg("%s is dropped although it is a user's", slot->name);
    if (!scene.config_known || specs.incomplete)
        ck_abort_msg("%s is dropped although it may still be declared", slot->name);
}

static void check_task(const struct slot_task *task)
{
    const struct pg_slot_fact *slot = slots_find(&facts, task->slot.name);
    if (task->action == SLOT_DROP || task->action == SLOT_REMOVE_FILES)
        check_drop(slot);
    if (task->action == SLOT_CREATE && slot != NULL)
        ck_abort_msg("%s is created although it exists", slot->name);
    if (task->action == SLOT_ADVANCE && (slot->active || task->lsn > view.pg.position))
        ck_abort_msg("%s is advanced while in use, or past the end of WAL", slot->name);
}

/* The leader's plan for its members' slots. */
static void check_member_plan(void)
{
    struct slot_plan plan;
    slots_plan(&members, view.now, &facts, scene.ttl_s, &plan);
    for (size_t at = 0; at < plan.n_drop; at++) {
        const struct pg_slot_fact *slot = slots_find(&facts, plan.drop[at]);
        size_t i = index_of(slot->name);
        bool recent = mono_diff(view.now, present_at[i]) <= scene.ttl_s * 1000;
        if (i >= MEMBERS || slot->active || !slot->physical || (recent && !slot->lost))
            ck_abort_msg("member slot %s is dropped although it is needed", slot->name);
    }
}

static void run_cycle(void)
{
    draw_view();
    draw_slots();
    draw_settings();
    slots_update_members(&members, &view, scene.ttl_s);
    slots_manage_active_member_slots(&members, &facts);
    slot_tracking_update(&(struct slot_records){ &members, &managed, &seen, &announced }, &scene);
    slot_rules_plan(&scene, &tasks);
    for (size_t i = 0; i < tasks.n; i++)
        check_task(&tasks.item[i]);
    check_member_plan();
    struct slot_parameters parameters = slot_rules_parameters(&scene);
    if (parameters.sync && !parameters.feedback)
        ck_abort_msg("PostgreSQL does not synchronize slots without hot_standby_feedback");
    slot_rules_build_status(&scene, &published);
    if (status_slot_position(&published, names[NAMES - 1]) != LSN_NONE)
        ck_abort_msg("a user's slot is published");
}

static void setup(void)
{
    view = (struct view){ .self = "a", .now = { 1000000 } };
    facts = (struct pg_facts){ .slots = existing };
    members = managed = (struct slots){ .read = true };
    ignored = json_array();
    entries = json_object();
    scene = (struct slot_input){ .view = &view,
                                 .facts = &facts,
                                 .specs = &specs,
                                 .entries = entries,
                                 .ignored = ignored,
                                 .status = &status,
                                 .seen = &seen,
                                 .announced = &announced,
                                 .members = &members,
                                 .managed = &managed };
}

static void teardown(void)
{
    json_decref(ignored);
    json_decref(entries);
    slot_specs_done(&specs);
    status_done(&status);
    status_done(&seen);
    status_done(&announced);
    status_done(&acknowledged);
    status_done(&published);
    free(members.owners);
    free(managed.owners);
    free(tasks.item);
    tasks = (struct slot_tasks){ .n = 0 };
}

START_TEST(no_history_drops_a_slot_without_evidence)
{
    for (uint64_t seed = 1; seed <= HISTORIES; seed++) {
        rng = rng_seed(seed);
        members.n = managed.n = seen.n_slots = 0;
        memset(was_declared, 0, sizeof(was_declared));
        memset(present_at, 0, sizeof(present_at));
        scene.ttl_s = chance(85) ? TTL_S : 0;
        for (int cycle = 0; cycle < CYCLES; cycle++)
            run_cycle();
    }
}
END_TEST

/* The view holds LIMIT_MEMBERS peers. One more member's absence from it is no evidence. */
START_TEST(a_full_member_list_expires_no_slot)
{
    struct slot_plan plan;
    existing[facts.n_slots++] = (struct pg_slot_fact){ .name = "b", .physical = true };
    existing[facts.n_slots++] = (struct pg_slot_fact){ .name = "c", .physical = true };
    slots_start_managing(&members, "b");
    slots_start_managing(&members, "c");
    ck_assert(slots_expire_now(&members, "c"));
    for (size_t i = 0; i < LIMIT_MEMBERS; i++) {
        snprintf(view.dcs.peers[i].member.name, LIMIT_NAME, "m%02zu", i);
        view.dcs.peers[view.dcs.n_peers++].has_key = true;
    }
    for (int cycle = 0; cycle < 2; cycle++) {
        view.now = mono_add(view.now, 2 * TTL_S * 1000);
        slots_update_members(&members, &view, TTL_S);
    }
    slots_plan(&members, view.now, &facts, TTL_S, &plan);
    ck_assert_uint_eq(plan.n_drop, 1);
    ck_assert_str_eq(plan.drop[0], "c");

    view.dcs.peers[LIMIT_MEMBERS - 1].has_key = false;
    view.now = mono_add(view.now, 2 * TTL_S * 1000);
    slots_update_members(&members, &view, TTL_S);
    slots_plan(&members, view.now, &facts, TTL_S, &plan);
    ck_assert_uint_eq(plan.n_drop, 2);
}
END_TEST

START_TEST(what_does_not_fit_is_left_for_the_next_plan)
{
    static struct pg_slot_fact many[LIMIT_MEMBERS + 1];
    struct slot_plan plan;
    view.dcs.n_peers = 1;
    view.dcs.peers[0].has_key = true;
    for (size_t i = 0; i <= LIMIT_MEMBERS; i++) {
        many[i].physical = true;
        snprintf(many[i].name, LIMIT_NAME, "m%02zu", i);
        text_copy(view.dcs.peers[0].member.name, LIMIT_NAME, many[i].name);
        slots_update_members(&members, &view, TTL_S);
        slots_start_managing(&members, many[i].name);
    }
    slots_plan(&members, view.now, &facts, TTL_S, &plan);
    ck_assert_uint_eq(plan.n_create, LIMIT_MEMBERS);
    facts = (struct pg_facts){ .slots = many, .n_slots = LIMIT_MEMBERS + 1 };
    slots_plan(&members, mono_add(view.now, 2 * TTL_S * 1000), &facts, TTL_S, &plan);
    ck_assert_uint_eq(plan.n_drop, LIMIT_MEMBERS);
}
END_TEST

START_TEST(nothing_is_decided_from_an_unread_file_or_an_invalid_name)
{
    struct slot_member member;
    struct slot_plan plan;
    slots_start_managing(&members, "x'y");
    slots_exempt_from_expiry(&members, "x'y");
    slots_stop_managing(&members, "x'y");
    ck_assert(!slots_expire_now(&members, "x'y"));
    ck_assert(!slots_member_at(&members, 0, view.now, TTL_S, &member));
    existing[facts.n_slots++] = (struct pg_slot_fact){ .name = "b", .physical = true };
    slots_start_managing(&members, "b");
    members.read = false;
    slots_plan(&members, view.now, &facts, TTL_S, &plan);
    ck_assert_uint_eq(plan.n_drop, 0);
    ck_assert(!slots_member_at(&members, 0, view.now, TTL_S, &member));
}
END_TEST

/* As after a restart: the file names slots whose members this process has not seen. */
START_TEST(a_slot_from_the_file_is_kept_and_a_members_own_is_not_published_twice)
{
    struct slot_plan plan;
    existing[facts.n_slots++] = (struct pg_slot_fact){ .name = "a", .physical = true };
    slots_update_members(&members, &view, TTL_S);
    slots_start_managing(&members, "a");
    slots_manage_by_member_name(&members, &facts);
    slots_plan(&members, view.now, &facts, TTL_S, &plan);
    ck_assert(slots_is_managed(&members, "a") && plan.n_drop == 0);
    scene.use_slots = true;
    view.pg.position = 300;
    slot_rules_build_status(&scene, &published);
    ck_assert_uint_eq(published.n_slots, 1);
    ck_assert_uint_eq(status_slot_position(&published, "a"), 300);

    view.dcs.n_peers = 1;
    view.dcs.peers[0] = (struct peer){ .has_key = true, .member = { .name = "b" } };
    slots_update_members(&members, &view, TTL_S);
    ck_assert(!slots_expire_now(&members, "b"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("slot safety");
    TCase *tests = tcase_create("slot_safety");
    tcase_add_checked_fixture(tests, setup, teardown);
    tcase_set_timeout(tests, 60);
    tcase_add_test(tests, no_history_drops_a_slot_without_evidence);
    tcase_add_test(tests, a_full_member_list_expires_no_slot);
    tcase_add_test(tests, what_does_not_fit_is_left_for_the_next_plan);
    tcase_add_test(tests, nothing_is_decided_from_an_unread_file_or_an_invalid_name);
    tcase_add_test(tests, a_slot_from_the_file_is_kept_and_a_members_own_is_not_published_twice);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
