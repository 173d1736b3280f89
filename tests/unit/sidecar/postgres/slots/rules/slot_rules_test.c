#include "sidecar/postgres/slots/rules/slot_rules.h"

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "base/list.h"
#include "sidecar/postgres/slots/rules/slot_copies.h"
#include "sidecar/postgres/slots/rules/slot_tracking.h"
#include "sidecar/postgres/slots/slot_advice.h"
#include "tests/unit/support/suite.h"
#include "json/json.h"

static struct loop *loop;
static struct slots *members, *managed;
static struct view view;
static struct pg_facts facts;
static struct pg_slot_fact existing[2 * LIMIT_PERMANENT_SLOTS];
static struct slot_tasks tasks;
static struct slot_specs specs;
static struct status status, seen, announced;
static struct slot_input scene;
static json_t *ignored;

static void stop(void *)
{
    loop_stop(loop);
}

static struct member *add_peer(const char *name)
{
    struct peer *peer = &view.dcs.peers[view.dcs.n_peers++];
    *peer = (struct peer){ .has_key = true,
                           .member = { .state = MEMBER_RUNNING,
                                       .role = MEMBER_ROLE_REPLICA,
                                       .streaming = true,
                                       .xlog_location = 500 } };
    text_copy(peer->member.name, LIMIT_NAME, name);
    return &peer->member;
}

/* Member a streams from b, on PostgreSQL 17. */
static void setup(void)
{
    struct slot_member member;
    loop = loop_new();
    members = slots_new(loop, "/nonexistent/slots");
    managed = slots_new(loop, "/nonexistent/permanent_slots");
    view = (struct view){ .now = loop_now(loop),
                          .self = "a",
                          .pg = { .state = PG_UP, .in_recovery = true, .position = 1000 },
                          .dcs = { .leader_exists = true, .leader = "b" } };
    facts = (struct pg_facts){ .server_version = 170005,
                               .in_recovery = true,
                               .streaming = true,
                               .replayed = 1000,
                               .slots = existing };
    status = seen = (struct status){ .slot_sync = true };
    ignored = json_array();
    scene = (struct slot_input){ .view = &view,
                                 .facts = &facts,
                                 .specs = &specs,
                                 .ignored = ignored,
                                 .status = &status,
                                 .seen = &seen,
                                 .announced = &announced,
                                 .members = members,
                                 .managed = managed,
                                 .ttl_s = 1800,
                                 .queryable = true,
                                 .use_slots = true,
                                 .wal_logical = true,
                                 .config_known = true };
    add_peer("b")->role = MEMBER_ROLE_PRIMARY;
    slots_update_members(members, &view, 1800);
    struct source *timer = loop_timer(loop, stop, NULL);
    while (!slots_member_at(members, 0, view.now, 1800, &member)) {
        source_arm_in(timer, 5);
        loop_run(loop);
    }
    source_free(timer);
}

static void teardown(void)
{
    json_decref(ignored);
    slot_specs_done(&specs);
    status_done(&status);
    status_done(&seen);
    status_done(&announced);
    slots_free(members);
    slots_free(managed);
    loop_free(loop);
}

static void lead(void)
{
    text_copy(view.dcs.leader, LIMIT_NAME, "a");
    view.lease.owns_key = true;
    view.pg.in_recovery = facts.in_recovery = false;
    view.dcs.peers[0].member.role = MEMBER_ROLE_REPLICA;
    facts.location = 1000;
}

static struct slot_spec *declare(const char *name, bool logical)
{
    struct slot_spec *spec = named_add(specs.item, specs.n, specs.capacity, name);
    *spec = logical ? (struct slot_spec){ .logical = true, .database = "d", .plugin = "p" }
                    : (struct slot_spec){ .logical = false };
    text_copy(spec->name, LIMIT_NAME, name);
    return spec;
}

static struct pg_slot_fact *add_slot(const char *name, bool logical)
{
    struct pg_slot_fact *slot = named_insert(existing, &facts.n_slots, sizeof(*slot), name);
    *slot = logical ? (struct pg_slot_fact){ .database = "d", .plugin = "p", .confirmed_lsn = 100 }
                    : (struct pg_slot_fact){ .physical = true };
    slot->restart_lsn = 100;
    text_copy(slot->name, LIMIT_NAME, name);
    return slot;
}

/* The tasks as "act name lsn," each. */
static const char *plan(void)
{
    static const char *const acts[] = { "create", "drop", "advance", "adopt",  "seed",
                                        "settle", "wake", "copy",    "unload", "complain" };
    static char words[256];
    auto_text struct text text = text_new(sizeof(words) - 1);
    slots_update_members(members, &view, scene.ttl_s);
    slot_rules_plan(&scene, &tasks);
    for (size_t i = 0; i < tasks.n; i++) {
        text_addf(&text, "%s%s %s", i > 0 ? ", " : "",
                  tasks.item[i].trial ? "try" : acts[tasks.item[i].action],
                  tasks.item[i].slot.name);
        if (tasks.item[i].action == SLOT_ADVANCE)
            text_addf(&text, " %d", (int)tasks.item[i].lsn);
    }
    text_copy(words, sizeof(words), text_str(&text));
    return words;
}

#define PLANS(words) ck_assert_str_eq(plan(), words)

START_TEST(standby_follows_the_leaders_member_slots)
{
    PLANS(""); /* without a position it would retain WAL for ever */
    status_add_slot(&status, "b", 2000);
    PLANS("create b");
    struct pg_slot_fact *slot = add_slot("b", false);
    PLANS("advance b 1000");
    slot->restart_lsn = 1000;
    PLANS("");
    slot->has_xmin = true;
    PLANS("drop b");
    slot->has_xmin = false;
    scene.ttl_s = 0;
    PLANS("drop b");
    scene.ttl_s = 1800;
    view.tags.nofailover = true;
    PLANS("drop b");
    view.policy.pause = true;
    PLANS("");
}
END_TEST

START_TEST(retained_member_is_learnt_from_status)
{
    status_add_retained(&status, "a");
    status_add_retained(&status, "c");
    status_add_retained(&status, "x'y");
    status_add_slot(&status, "a", 300);
    status_add_slot(&status, "c", 300);
    status_add_slot(&status, "x'y", 300);
    slots_add_retained_members(members, &view, &status);
    PLANS("create c");
}
END_TEST

START_TEST(downstream_has_a_slot_in_any_case)
{
    struct member *member = add_peer("c");
    view.tags.nofailover = true;
    view.pg.standby.streaming = true;
    text_copy(member->tags.replicatefrom, LIMIT_NAME, "a");
    PLANS("create c");
    add_slot("c", false)->has_xmin = true;
    PLANS("");
    slots_manage_by_member_name(members, &facts);
    member->tags.nostream = true;
    PLANS("drop c");
}
END_TEST

START_TEST(leader_advances_for_a_cascading_member)
{
    lead();
    text_copy(add_peer("c")->tags.replicatefrom, LIMIT_NAME, "b");
    add_slot("b", false);
    add_slot("c", false);
    slots_start_managing(members, "b");
    slots_start_managing(members, "c");
    PLANS("advance c 500");

    auto_status struct status acknowledged = { .optime = LSN_NONE };
    status_add_slot(&acknowledged, "c", 600);
    scene.acknowledged = &acknowledged;
    PLANS("advance c 600");
}
END_TEST

START_TEST(only_managed_slots_are_dropped)
{
    lead();
    add_slot("by_hand", true);
    struct pg_slot_fact *slot = add_slot("cdc", true);
    PLANS("");
    slots_start_managing(managed, "cdc");
    PLANS("drop cdc");
    bool *const bars[] = { &slot->active, &view.policy.pause, &specs.incomplete,
                           &scene.config_known, &scene.use_slots };
    for (size_t i = 0; i < sizeof(bars) / sizeof(bars[0]); i++) {
        *bars[i] = !*bars[i];
        PLANS("");
        *bars[i] = !*bars[i];
    }
    json_array_append_new(ignored, json_pack("{s:s}", "plugin", "p"));
    PLANS("");
}
END_TEST

START_TEST(other_slot_of_a_declared_name)
{
    lead();
    declare("cdc", false);
    add_slot("cdc", true);
    PLANS("complain cdc");
    slots_start_managing(managed, "cdc");
    PLANS("drop cdc");
}
END_TEST

START_TEST(primary_creates_and_adopts)
{
    lead();
    declare("cdc", true);
    declare("a", false);
    declare("elsewhere", false)->cluster = SLOT_STANDBY_CLUSTER;
    PLANS("try cdc");
    scene.await_clones = true;
    view.dcs.peers[0].member.state = MEMBER_CREATING_REPLICA;
    PLANS("");
    struct pg_slot_fact *slot = add_slot("cdc", true);
    PLANS("adopt cdc");
    slot->failover = true;
    PLANS("");
    slot->lost = true;
    PLANS("complain cdc");
}
END_TEST

START_TEST(lost_logical_slot_is_not_replaced)
{
    auto_status struct status published = { .optime = LSN_NONE };
    lead();
    declare("cdc", true);
    status_add_slot(&status, "cdc", 300);
    PLANS("complain cdc");
    slot_rules_build_status(&scene, &published);
    ck_assert_uint_eq(status_slot_position(&published, "cdc"), 300);
    status_add_slot(&seen, "cdc", 300); /* a user has dropped it here */
    PLANS("try cdc");
}
END_TEST

START_TEST(logical_slot_is_listed_before_it_is_created)
{
    auto_status struct status published = { .optime = LSN_NONE };
    lead();
    declare("cdc", true);
    status_add_slot(&announced, "cdc", SLOT_ANNOUNCED);
    status_add_slot(&seen, "cdc", 1000);
    PLANS("");
    slot_rules_build_status(&scene, &status);
    PLANS("create cdc");
    announced.n_slots = seen.n_slots = 0; /* a successor */
    PLANS("complain cdc");
    slot_rules_build_status(&scene, &published);
    ck_assert_uint_gt(status_slot_position(&published, "cdc"), SLOT_ANNOUNCED);
}
END_TEST

START_TEST(slot_declared_just_before_a_failover_is_not_replaced)
{
    lead();
    add_slot("cdc", true);
    slot_rules_build_status(&scene, &status);
    facts.n_slots = 0; /* a successor */
    declare("cdc", true);
    PLANS("complain cdc");
}
END_TEST

/* A cycle on the primary, up to the /status that it would write. */
static void publish(struct status *ret_status)
{
    slot_tracking_update(&(struct slot_records){ members, managed, &seen, &announced }, &scene);
    slot_rules_build_status(&scene, ret_status);
    ret_status->optime = view.pg.position++;
}

static void write_status_twice(void)
{
    auto_status struct status published = { .optime = LSN_NONE };
    for (int i = 0; i < 2; i++) {
        publish(&published);
        status_copy(&status, &published);
    }
}

START_TEST(slot_declared_long_after_a_failover_is_not_replaced)
{
    lead();
    status_add_undeclared(&status, "cdc");
    write_status_twice();
    declare("cdc", true);
    write_status_twice();
    PLANS("complain cdc");
    add_slot("cdc", true)->failover = true; /* the alarm's remedy */
    write_status_twice();
    PLANS("");
}
END_TEST

START_TEST(slot_dropped_on_the_primary_is_forgotten)
{
    auto_status struct status delayed = { .optime = LSN_NONE }, next = { .optime = LSN_NONE };
    lead();
    add_slot("cdc", true);
    publish(&delayed);
    facts.n_slots = 0;
    publish(&next);
    status_copy(&status, &delayed);
    write_status_twice();
    ck_assert_uint_eq(status.n_undeclared + seen.n_slots, 0);
    declare("cdc", true);
    PLANS("try cdc");
}
END_TEST

START_TEST(lost_names_give_way_to_existing_slots)
{
    char name[LIMIT_NAME];
    lead();
    for (int i = 0; i < LIMIT_PERMANENT_SLOTS; i++) {
        snprintf(name, sizeof(name), "lost_%04d", i);
        status_add_undeclared(&status, name);
    }
    add_slot("own", true);
    write_status_twice();
    ck_assert_uint_eq(status.n_undeclared, LIMIT_PERMANENT_SLOTS);
    ck_assert(status_has_slot(&status, "own"));
    scene.leader_is_standby = view.pg.in_recovery = true;
    write_status_twice();
    ck_assert_uint_eq(status.n_undeclared, 1);
}
END_TEST

START_TEST(last_copy_of_a_lost_slot_is_not_advanced)
{
    auto_status struct status published = { .optime = LSN_NONE };
    const struct view standby = view;
    lead();
    declare("cdc", true);
    if (_i == 0)
        status_add_slot(&status, "cdc", SLOT_ANNOUNCED);
    else
        status_add_undeclared(&status, "cdc");
    slot_rules_build_status(&scene, &published);
    status_copy(&status, &published);
    view = standby; /* the former primary */
    facts.in_recovery = true;
    add_slot("cdc", true);
    PLANS("seed cdc");
    ck_assert_str_eq(slot_copies_compare(&scene).saves, "cdc");
}
END_TEST

START_TEST(spare_comes_before_everything_else)
{
    char name[LIMIT_NAME];
    auto_text struct text drop = text_newf(2 * LIMIT_NAME, "drop %s", slot_spare_name("cdc", name));
    add_slot(name, true);
    declare("cdc", true);
    status_add_slot(&status, "cdc", 300);
    PLANS("settle cdc");
    lead();
    PLANS("settle cdc");
    specs.n = 0;
    PLANS(text_str(&drop));
}
END_TEST

START_TEST(standby_synchronizes)
{
    declare("cdc", true);
    PLANS("");
    ck_assert(slot_rules_parameters(&scene).sync && slot_rules_parameters(&scene).feedback);
    status_add_slot(&status, "cdc", 300);
    PLANS("seed cdc");
    struct pg_slot_fact *slot = add_slot("cdc", true);
    slot->stale = true; /* of its time as primary: replaced, and not just dropped */
    PLANS("seed cdc, advance cdc 300");
    slot->stale = false;
    slot->synced = true;
    PLANS("wake cdc");
    ck_assert_uint_eq(tasks.item[0].room, 0);
    status_add_undeclared(&status, "by_hand");
    PLANS("wake cdc");
    ck_assert_uint_eq(tasks.item[0].room, 1);
    slots_start_managing(managed, "cdc");
    specs.n = 0;
    PLANS("");
    ck_assert(slot_rules_parameters(&scene).sync);
    facts.n_slots = 0;
    ck_assert(!slot_rules_parameters(&scene).sync && !slot_rules_parameters(&scene).feedback);
}
END_TEST

/* Under Patroni or PostgreSQL 16, or behind another standby. */
START_TEST(standby_copies)
{
    if (_i == 0)
        status.slot_sync = false;
    else
        text_copy(view.tags.replicatefrom, LIMIT_NAME, "c");
    declare("cdc", true);
    status_add_slot(&status, "cdc", 300);
    PLANS("copy cdc");
    struct pg_slot_fact *slot = add_slot("cdc", true);
    PLANS("advance cdc 300");
    slot->lost = true;
    PLANS("copy cdc");
    view.tags.nostream = true;
    PLANS("drop cdc");
    slot->synced = true;
    PLANS("unload cdc");
}
END_TEST

START_TEST(only_a_changed_declaration_moves_a_slot)
{
    struct slot_spec old = { .name = "cdc", .declared_database = "d" };
    const struct slot_specs before = { .n = 1, .item = &old };
    lead();
    struct slot_spec *spec = declare("cdc", true);
    struct pg_slot_fact *slot = add_slot("cdc", true);
    slot->failover = true;
    slots_start_managing(managed, "cdc");
    text_copy(_i == 0 ? slot->database : spec->database, LIMIT_NAME, "e");
    slot_tracking_redeclare(&specs, &before);
    ck_assert((slot_tracking_follow_renames(&specs, &scene) != NULL) == (_i == 0));
    PLANS(_i == 0 ? "" : "drop cdc");
    text_copy(slot->database, LIMIT_NAME, "e");
    (void)slot_tracking_follow_renames(&specs, &scene);
    text_copy(slot->database, LIMIT_NAME, "d"); /* renamed back */
    (void)slot_tracking_follow_renames(&specs, &scene);
    PLANS("");
}
END_TEST

/* Not while somebody reads it, or before another member is primary. */
START_TEST(stale_failover_slot)
{
    struct pg_slot_fact *slot = add_slot("feed", true);
    add_slot("other", true);
    slot->stale = slot->active = true;
    PLANS("");
    slot->active = facts.streaming = false;
    PLANS("");
    facts.streaming = true;
    PLANS("drop feed");
}
END_TEST

START_TEST(standby_leader_has_physical_slots_only)
{
    lead();
    view.pg.in_recovery = facts.in_recovery = true;
    declare("cdc", true);
    declare("here", false)->cluster = SLOT_STANDBY_CLUSTER;
    declare("there", false)->cluster = SLOT_PRIMARY_CLUSTER;
    PLANS(""); /* it is being promoted */
    scene.leader_is_standby = true;
    PLANS("create here");
}
END_TEST

START_TEST(status_has_patronis_form)
{
    auto_status struct status published = { .optime = 1000 };
    auto_text struct text text = text_new(1000);
    lead();
    add_peer("c");
    declare("cdc", true);
    declare("c", false);
    add_slot("cdc", true)->failover = true;
    add_slot("b", false);
    add_slot("c", false);
    add_slot("by_hand", false);
    PLANS("");
    slot_rules_build_status(&scene, &published);
    status_write(&text, &published);
    ck_assert_str_eq(text_str(&text),
                     "{\"optime\":1000,\"slots\":{\"a\":1000,\"b\":100,\"c\":100,\"cdc\":100},"
                     "\"retain_slots\":[\"a\",\"b\"],\"pgvigil_slot_sync\":true,"
                     "\"pgvigil_unusable_slots\":[]}");
}
END_TEST

START_TEST(every_declared_slot_is_planned_and_published)
{
    auto_status struct status published = { .optime = 1000 };
    char name[LIMIT_NAME];
    lead();
    for (int i = 0; i < LIMIT_PERMANENT_SLOTS; i++) {
        snprintf(name, sizeof(name), "by_hand_%04d", i);
        add_slot(name, false);
        snprintf(name, sizeof(name), "declared_%04d", i);
        declare(name, i % 2 == 0);
    }
    plan();
    ck_assert_uint_eq(tasks.n, LIMIT_PERMANENT_SLOTS);
    for (size_t i = 0; i < specs.n; i++)
        add_slot(specs.item[i].name, specs.item[i].logical)->failover = true;
    PLANS("");
    slot_rules_build_status(&scene, &published);
    ck_assert_uint_eq(published.n_slots, LIMIT_PERMANENT_SLOTS + 1); /* and the leader's own */
}
END_TEST

START_TEST(a_standby_lacks_only_what_the_primary_can_use)
{
    declare("cdc", true);
    declare("wal", false);
    status_add_slot(&status, "wal", 100);
    ck_assert_str_eq(slot_copies_compare(&scene).lacks, "");
    status.reports_unusable = true;
    ck_assert_str_eq(slot_copies_compare(&scene).lacks, "cdc");
    struct pg_slot_fact *copy = add_slot("cdc", true);
    ck_assert_str_eq(slot_copies_compare(&scene).lacks, "");
    ck_assert_str_eq(slot_copies_compare(&scene).saves, "");
    copy->lost = true;
    ck_assert_str_eq(slot_copies_compare(&scene).lacks, "cdc");
    status_mark_unusable(&status, "cdc");
    ck_assert_str_eq(slot_copies_compare(&scene).lacks, "");
    copy->lost = false;
    ck_assert_str_eq(slot_copies_compare(&scene).saves, "cdc");
}
END_TEST

START_TEST(the_chart_declares_an_undeclared_slot)
{
    auto_text struct text message = text_new(LIMIT_LOG_LINE);
    add_slot("cdc", true)->failover = true;
    ck_assert_uint_eq(slot_advise_declaration(&scene, true, &message), 0);
    lead();
    ck_assert_uint_eq(slot_advise_declaration(&scene, true, &message), 1);
    ck_assert_ptr_nonnull(strstr(text_str(&message), "--set-json 'settings.slots.cdc={\"type\""));
    scene.use_slots = false;
    ck_assert_uint_eq(slot_advise_declaration(&scene, true, &message), 1);
    ck_assert_ptr_nonnull(strstr(text_str(&message), "turn on postgresql.use_slots"));
}
END_TEST

START_TEST(copies_are_compared_for_logical_slots_of_this_cluster)
{
    status.reports_unusable = true;
    declare("cdc", true)->cluster = SLOT_STANDBY_CLUSTER;
    ck_assert_str_eq(slot_copies_compare(&scene).lacks, "");
    declare("new", true);
    status_mark_unusable(&status, "new");
    ck_assert_str_eq(slot_copies_compare(&scene).lacks, "");
    status_add_slot(&status, "new", SLOT_ANNOUNCED);
    ck_assert_str_eq(slot_copies_compare(&scene).lacks, "new");
    lead();
    ck_assert_str_eq(slot_copies_compare(&scene).lacks, "");
}
END_TEST

START_TEST(only_a_users_usable_failover_slots_are_undeclared)
{
    static const char *const names[] = { "pg_16384_sync_16390_7",
                                         (SLOT_RESERVED_PREFIX "x"),
                                         "lost",
                                         "entry",
                                         "managed",
                                         "ignored",
                                         "pg_-",
                                         "pg_x",
                                         "pg_1",
                                         "user" };
    const struct pg_slot_fact *first = NULL;
    auto_json json_t *entries = json_pack("{s:n}", "entry");
    lead();
    scene.entries = entries;
    add_slot("plain", true);
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        add_slot(names[i], true)->failover = true;
    named_find(existing, facts.n_slots, "lost")->lost = true;
    slots_start_managing(managed, "managed");
    json_array_append_new(ignored, json_pack("{s:s}", "name", "ignored"));
    ck_assert_uint_eq(slot_copies_find_undeclared(&scene, &first), 4);
    ck_assert_str_eq(first->name, "pg_-");
    scene.leader_is_standby = view.pg.in_recovery = true;
    ck_assert_uint_eq(slot_copies_find_undeclared(&scene, &first), 0);
}
END_TEST

START_TEST(the_member_that_has_a_lost_slot_is_named)
{
    lead();
    declare("cdc", true);
    status_add_slot(&status, "cdc", 500);
    text_copy(view.dcs.peers[0].member.saves_slot, sizeof(view.dcs.peers[0].member.saves_slot),
              "cdc");
    PLANS("complain cdc");
    ck_assert_str_eq(tasks.item[0].keeper, "b");
}
END_TEST

START_TEST(no_slot_is_tried_during_a_switchover)
{
    lead();
    declare("cdc", true);
    PLANS("try cdc");
    view.dcs.failover = (struct failover_request){ .exists = true, .due = true };
    PLANS("");
}
END_TEST

START_TEST(a_spare_is_dropped_unless_its_logical_slot_is_declared_here)
{
    char spare[LIMIT_NAME];
    lead();
    declare("a_physical", false);
    add_slot("a_physical", false);
    declare("cdc", true)->cluster = SLOT_STANDBY_CLUSTER;
    declare("other", true);
    add_slot("other", true)->failover = true;
    add_slot(slot_spare_name("cdc", spare), true);
    ck_assert_ptr_nonnull(strstr(plan(), "drop " SLOT_RESERVED_PREFIX));
}
END_TEST

START_TEST(the_published_undeclared_slots_have_a_limit)
{
    auto_status struct status built = { 0 };
    char name[LIMIT_NAME];
    lead();
    for (int i = 0; i <= LIMIT_PERMANENT_SLOTS; i++) {
        (void)snprintf(name, sizeof(name), "s%05d", i);
        add_slot(name, true);
    }
    slot_rules_build_status(&scene, &built);
    ck_assert_uint_eq(built.n_undeclared, LIMIT_PERMANENT_SLOTS);
}
END_TEST

START_TEST(a_changed_database_in_the_setting_is_not_taken_for_a_rename)
{
    struct slot_spec old = { .name = "cdc", .declared_database = "new", .former_database = "d" };
    const struct slot_specs before = { 1, 1, &old };
    declare("added", true);
    declare("absent", true);
    declare("physical", true);
    declare("wrong", false);
    text_copy(declare("cdc", true)->database, sizeof(declare("cdc", true)->database), "new");
    add_slot("cdc", true);
    add_slot("physical", false);
    add_slot("wrong", true);
    slots_start_managing(managed, "cdc");
    slot_tracking_redeclare(&specs, &before);
    ck_assert_str_eq(slot_find_declaration(&scene, "cdc")->former_database, "d");
    ck_assert_ptr_null(slot_tracking_follow_renames(&specs, &scene));
}
END_TEST

START_TEST(an_announcement_ends_with_the_slot_or_its_declaration)
{
    const struct slot_records records = { members, managed, &seen, &announced };
    lead();
    declare("waits", true);
    declare("made", true);
    add_slot("made", true);
    status_add_slot(&announced, "waits", SLOT_ANNOUNCED);
    status_add_slot(&announced, "made", SLOT_ANNOUNCED);
    status_add_slot(&announced, "gone", SLOT_ANNOUNCED);
    slot_tracking_update(&records, &scene);
    ck_assert(announced.n_slots == 1 && status_has_slot(&announced, "waits"));
    ck_assert(status_has_slot(&seen, "gone"));
    status.optime = view.pg.position + 1;
    slot_tracking_update(&records, &scene);
    ck_assert(!status_has_slot(&seen, "gone"));
}
END_TEST

START_TEST(only_a_managed_slot_follows_its_renamed_database)
{
    text_copy(declare("cdc", true)->declared_database,
              sizeof(declare("cdc", true)->declared_database), "before");
    add_slot("cdc", true);
    ck_assert_ptr_null(slot_tracking_follow_renames(&specs, &scene));
    slots_start_managing(managed, "cdc");
    ck_assert_str_eq(slot_tracking_follow_renames(&specs, &scene)->database, "d");
}
END_TEST

START_TEST(a_slot_that_still_exists_stays_seen)
{
    const struct slot_records records = { members, managed, &seen, &announced };
    lead();
    add_slot("user", true);
    status.optime = view.pg.position + 1;
    slot_tracking_update(&records, &scene);
    ck_assert(status_has_slot(&seen, "user"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("slot rules");
    TCase *tcase = tcase_create("tasks");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, standby_follows_the_leaders_member_slots);
    tcase_add_test(tcase, retained_member_is_learnt_from_status);
    tcase_add_test(tcase, downstream_has_a_slot_in_any_case);
    tcase_add_test(tcase, leader_advances_for_a_cascading_member);
    tcase_add_test(tcase, only_managed_slots_are_dropped);
    tcase_add_test(tcase, other_slot_of_a_declared_name);
    tcase_add_test(tcase, primary_creates_and_adopts);
    tcase_add_test(tcase, lost_logical_slot_is_not_replaced);
    tcase_add_test(tcase, logical_slot_is_listed_before_it_is_created);
    tcase_add_test(tcase, slot_declared_just_before_a_failover_is_not_replaced);
    tcase_add_loop_test(tcase, last_copy_of_a_lost_slot_is_not_advanced, 0, 2);
    tcase_add_test(tcase, slot_declared_long_after_a_failover_is_not_replaced);
    tcase_add_test(tcase, slot_dropped_on_the_primary_is_forgotten);
    tcase_add_test(tcase, lost_names_give_way_to_existing_slots);
    tcase_add_test(tcase, spare_comes_before_everything_else);
    tcase_add_test(tcase, standby_synchronizes);
    tcase_add_loop_test(tcase, standby_copies, 0, 2);
    tcase_add_loop_test(tcase, only_a_changed_declaration_moves_a_slot, 0, 2);
    tcase_add_test(tcase, stale_failover_slot);
    tcase_add_test(tcase, a_standby_lacks_only_what_the_primary_can_use);
    tcase_add_test(tcase, the_chart_declares_an_undeclared_slot);
    tcase_add_test(tcase, standby_leader_has_physical_slots_only);
    tcase_add_test(tcase, status_has_patronis_form);
    tcase_add_test(tcase, every_declared_slot_is_planned_and_published);
    tcase_add_test(tcase, copies_are_compared_for_logical_slots_of_this_cluster);
    tcase_add_test(tcase, only_a_users_usable_failover_slots_are_undeclared);
    tcase_add_test(tcase, the_member_that_has_a_lost_slot_is_named);
    tcase_add_test(tcase, no_slot_is_tried_during_a_switchover);
    tcase_add_test(tcase, a_spare_is_dropped_unless_its_logical_slot_is_declared_here);
    tcase_add_test(tcase, the_published_undeclared_slots_have_a_limit);
    tcase_add_test(tcase, a_changed_database_in_the_setting_is_not_taken_for_a_rename);
    tcase_add_test(tcase, an_announcement_ends_with_the_slot_or_its_declaration);
    tcase_add_test(tcase, only_a_managed_slot_follows_its_renamed_database);
    tcase_add_test(tcase, a_slot_that_still_exists_stays_seen);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
