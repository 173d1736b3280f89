/* Recorded views (style A26): a view comes back from JSON as it was, whatever is in it. */
#include "sidecar/replay/view_json.h"

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "sidecar/replay/view_fields.h"
#include "tests/unit/support/suite.h"
#include "json/json.h"

/* A view whose every field differs from zero: filled by hand where a value must make sense (counts,
 * words, texts), by a pattern elsewhere, so that a field added later is not zero either. */
static void fill_member(struct member *member, const char *name)
{
    memset(member, 1, sizeof(*member));
    memset(member->name, 0, sizeof(member->name));
    text_copy(member->name, LIMIT_NAME, name);
    memset(member->conn_url, 0, LIMIT_URL);
    text_copy(member->conn_url, LIMIT_URL, "postgres://h:1/p");
    memset(member->api_url, 0, LIMIT_URL);
    text_copy(member->api_url, LIMIT_URL, "http://h:8008/patroni");
    memset(member->version, 0, LIMIT_NAME);
    text_copy(member->version, LIMIT_NAME, "4.1.4");
    memset(member->lost, 0, LIMIT_REASON);
    memset(member->unsearched, 0, LIMIT_REASON);
    memset(member->site, 0, LIMIT_NAME);
    memset(member->lacks_slot, 0, LIMIT_NAME);
    memset(member->backup, 0, LIMIT_NAME);
    memset(member->saves_slot, 0, LIMIT_NAME);
    memset(member->stall, 0, MEMBER_STALL_MAX);
    memset(member->upgrade.detail, 0, UPGRADE_DETAIL_MAX);
    member->state = MEMBER_STATE_UNKNOWN;
    member->role = MEMBER_ROLE_DEMOTED;
    memset(&member->tags, 0, sizeof(member->tags));
    member->tags.nofailover = member->tags.nosync = true;
    member->tags.clonefrom = member->tags.noloadbalance = true;
    member->tags.failover_priority = -3;
    member->tags.sync_priority = 4;
    member->tags.n = LIMIT_TAGS;
    for (size_t i = 0; i < LIMIT_TAGS; i++)
        member->tags.all[i] = (struct tag){ "dc", "\"east\"" };
}

static void fill_timeline(struct timeline *timeline)
{
    memset(timeline, 0, sizeof(*timeline));
    timeline->tli = 7;
    timeline->n = 2;
    timeline->entries[0] = (struct timeline_entry){ 1, 0x3000028 };
    timeline->entries[1] = (struct timeline_entry){ 5, 0x1600000000 };
}

static void fill_names(struct names *names)
{
    memset(names, 0, sizeof(*names));
    names_add(names, "b");
    names_add(names, "c-1");
}

static void fill_pg(struct pg_view *pg)
{
    memset(pg, 1, sizeof(*pg));
    pg->state = PG_STOPPING;
    pg->dir = DATA_DIR_BROKEN;
    pg->system_id = UINT64_MAX - 5;
    fill_timeline(&pg->timeline);
    fill_timeline(&pg->down.later_history);
    memset(pg->standby.upstream, 0, LIMIT_NAME);
    text_copy(pg->standby.upstream, LIMIT_NAME, "a");
    pg->standby.replay_wait = REPLAY_BLOCKED;
    pg->standby.upstream_check = UPSTREAM_REFUSES;
    text_copy(pg->standby.upstream_fault, LIMIT_REASON, "refused");
    memset(pg->damage, 0, LIMIT_REASON);
    memset(pg->lost, 0, LIMIT_REASON);
    memset(pg->search_obstacle, 0, LIMIT_REASON);
    pg->primary.sync_names = SYNC_NAMES_FOREIGN;
    pg->sync_names_disk = SYNC_NAMES_PLACEHOLDER;
    fill_names(&pg->primary.sync_names_list);
    fill_names(&pg->sync_names_disk_list);
    memset(pg->walsenders, 0, sizeof(pg->walsenders));
    pg->n_walsenders = LIMIT_MEMBERS;
    for (size_t i = 0; i < LIMIT_MEMBERS; i++)
        pg->walsenders[i] = (struct walsender){ "b", true, true, true, true, true, 2, 0xffffffff };
    pg->state_since = MONO_NEVER;
}

static void fill_dcs(struct dcs_view *dcs)
{
    memset(dcs, 1, sizeof(*dcs));
    memset(dcs->leader, 0, LIMIT_NAME);
    text_copy(dcs->leader, LIMIT_NAME, "a");
    memset(&dcs->sync.leader, 0, LIMIT_NAME);
    text_copy(dcs->sync.leader, LIMIT_NAME, "a");
    fill_names(&dcs->sync.standbys);
    fill_names(&dcs->failsafe);
    fill_names(&dcs->dismissed);
    dcs->branches.n = BRANCH_MARKS_MAX;
    fill_timeline(&dcs->history);
    memset(dcs->holder.name, 0, LIMIT_NAME);
    text_copy(dcs->holder.name, LIMIT_NAME, "a");
    memset(dcs->failover.leader, 0, LIMIT_NAME);
    memset(dcs->failover.candidate, 0, LIMIT_NAME);
    text_copy(dcs->failover.leader, LIMIT_NAME, "a");
    text_copy(dcs->failover.candidate, LIMIT_NAME, "b");
    memset(dcs->reserved_by, 0, LIMIT_NAME);
    memset(dcs->self_api_url, 0, LIMIT_URL);
    memset(dcs->with_data, 0, LIMIT_NAME);
    memset(dcs->unreported, 0, LIMIT_NAME);
    text_copy(dcs->with_data, LIMIT_NAME, "b");
    dcs->upgrade =
        (struct upgrade){ UPGRADE_REVERTED, .id = "id", .reason = "why", .sync = dcs->sync };
    dcs->survey_restore = (struct restore_request){ "name", "point", .timeline = 3 };
    memset(dcs->survey_member, 0, LIMIT_NAME);
    dcs->initialize = UINT64_MAX;
    fill_timeline(&dcs->confirmed);
    memset(dcs->peers, 0, sizeof(dcs->peers));
    dcs->n_peers = LIMIT_MEMBERS;
    for (size_t i = 0; i < LIMIT_MEMBERS; i++) {
        struct peer *peer = &dcs->peers[i];
        memset(peer, 1, sizeof(*peer));
        fill_member(&peer->member, "b");
        fill_timeline(&peer->timeline);
        peer->walsender_gone = MONO_NEVER;
    }
}

static void fill_memory(struct memory *memory)
{
    memset(memory, 1, sizeof(*memory));
    memory->replay.stall = REPLAY_STALL_NO_WAL;
    memory->replay_wait.stage = REPLAY_WAIT_PASSED;
    memory->admission = ADMISSION_DELAYED;
    memset(memory->failsafe_ack_to, 0, LIMIT_NAME);
    fill_names(&memory->promotion.later_members);
    memset(memory->rewinder, 0, LIMIT_NAME);
    memset(memory->former_stall, 0, MEMBER_STALL_MAX);
    memset(memory->upgrade.failure, 0, LIMIT_REASON);
    memset(memory->backoffs, 0, sizeof(memory->backoffs));
    memory->n_backoffs = LIMIT_MEMBERS;
    for (size_t i = 0; i < LIMIT_MEMBERS; i++)
        memory->backoffs[i] = (struct sync_backoff){ "b", 3, 0x3000060, MONO_NEVER };
    memcpy(memory->failed, memory->backoffs, sizeof(memory->failed));
    memory->n_failed = LIMIT_MEMBERS;
}

static struct view *full_view(void)
{
    struct view *view = mem_struct(struct view);
    struct member member;
    memset(view, 1, sizeof(*view));
    memset(view->self, 0, LIMIT_NAME);
    text_copy(view->self, LIMIT_NAME, "a");
    memset(view->site, 0, LIMIT_NAME);
    fill_member(&member, "a");
    view->tags = member.tags;
    memset(view->upgrade.detail, 0, UPGRADE_DETAIL_MAX);
    memset(view->upgrade.answer, 0, RESTORE_ANSWER_MAX);
    memset(view->upgrade.files.stop, 0, RESTORE_STOP_MAX);
    fill_timeline(&view->archive.timeline);
    fill_pg(&view->pg);
    fill_dcs(&view->dcs);
    fill_memory(&view->memory);
    memset(view->requests.reinit_canceled, 0, sizeof(view->requests.reinit_canceled));
    memset(view->memory.grant.address, 0, LIMIT_NAME);
    return view;
}

/* Written, read and written again it is the same. */
START_TEST(comes_back)
{
    struct view *view = full_view();
    struct view *copy = mem_struct(struct view);
    struct decision decision = { .action = ACT_WAIT, .rule = "some-rule" };
    text_copy(decision.reason, LIMIT_REASON, "because");
    struct err err = { 0 };
    auto_json json_t *json = view_to_json(view, &decision);
    ck_assert_str_eq(json_string_value(json_object_get(json_object_get(json, "decision"), "rule")),
                     "some-rule");
    ck_assert_msg(view_from_json(json, copy, &err) == ERR_OK, "%s", err.text);
    auto_json json_t *again = view_to_json(copy, &decision);
    ck_assert(json_equal(json, again));
    ck_assert_int_eq(memcmp(&view->lease, &copy->lease, offsetof(struct lease, owns_key)), 0);
    ck_assert(view->pg.system_id == copy->pg.system_id);
    ck_assert(view->dcs.initialize == copy->dcs.initialize);
    ck_assert_int_eq(copy->dcs.peers[3].member.tags.failover_priority, -3);
    ck_assert(timeline_equal(&view->dcs.confirmed, &copy->dcs.confirmed));
    ck_assert(copy->pg.state_since.ms == MONO_NEVER.ms);
    free(view);
    free(copy);
}
END_TEST

#if __has_builtin(__builtin_clear_padding)
/* Zeroes the bytes that `type` describes, and fails if any others in it are set. */
static void strike_out(const struct field_type *type, unsigned char *at, size_t size,
                       const char *key)
{
    static const size_t sizes[] = {
        [FIELD_BOOL] = sizeof(bool),    [FIELD_INT] = sizeof(int),
        [FIELD_UNSIGNED] = sizeof(int), [FIELD_I64] = sizeof(int64_t),
        [FIELD_U32] = sizeof(uint32_t), [FIELD_ID] = sizeof(uint64_t),
        [FIELD_LSN] = sizeof(lsn_t),    [FIELD_MONO] = sizeof(struct mono),
        [FIELD_ENUM] = sizeof(int),     [FIELD_NAMES] = sizeof(struct names),
    };
    if (type->kind != FIELD_STRUCT) {
        memset(at, 0, type->kind == FIELD_TEXT ? size : sizes[type->kind]);
        return;
    }
    for (const struct field *field = type->fields; field->key != NULL; field++) {
        memset(at + field->count_offset, 0, field->capacity > 0 ? sizeof(size_t) : 0);
        for (size_t i = 0; i == 0 || i < field->capacity; i++)
            strike_out(field->type, at + field->offset + i * field->size, field->size, field->key);
    }
    for (size_t i = 0; i < size; i++)
        if (at[i] != 0) /* an assertion that passes costs a system call */
            ck_abort_msg("no list has the field at offset %zu of %s", i, key);
}

/* Every byte of the view is padding, a secret, or part of a recorded field. */
START_TEST(nothing_is_forgotten)
{
    struct view *view = mem_struct(struct view);
    memset(view, 0xff, sizeof(*view));
    __builtin_clear_padding(view);
    memset(view->dcs.holder.wal_token, 0, WAL_TOKEN_MAX);
    strike_out(view_type, (unsigned char *)view, sizeof(*view), "the view");
    free(view);
}
END_TEST
#endif

/* An empty view is an empty object. */
START_TEST(empty)
{
    struct view *view = mem_struct(struct view);
    auto_json json_t *json = view_to_json(view, NULL);
    char *text = json_dumps(json, JSON_COMPACT);
    ck_assert_str_eq(text, "{}");
    free(text);
    free(view);
}
END_TEST

/* What is not understood is not judged by half. */
START_TEST(nonsense)
{
    static const char too_long[] =
        "{\"self\":"
        "\"aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa\"}";
    static const char *const texts[] = {
        "[]",
        "{\"potato\":1}",
        "{\"pg\":{\"state\":\"potato\"}}",
        "{\"pg\":{\"position\":12}}",
        "{\"pg\":[]}",
        "{\"now\":\"soon\"}",
        "{\"no_time_jump\":1}",
        "{\"dcs\":{\"peers\":[1]}}",
        "{\"dcs\":{\"sync\":{\"standbys\":[1]}}}",
        too_long,
        "{\"dcs\":{\"initialize\":\"x\"}}",
        "{\"dcs\":{\"peers\":[{},{},{},{},{},{},{},{},{},{},{},{},{},{},{},{},{}]}}",
    };
    struct view *view = mem_struct(struct view);
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        struct err err = { 0 };
        auto_json json_t *json = json_loads(texts[i], 0, NULL);
        ck_assert_ptr_nonnull(json);
        ck_assert_msg(view_from_json(json, view, &err) != ERR_OK, "%s", texts[i]);
        ck_assert_ptr_nonnull(strstr(err.text, "view"));
    }
    free(view);
}
END_TEST

/* The ring keeps the newest, and records changes of the decision only. */
START_TEST(keeps_the_newest)
{
    struct view_ring *ring = view_ring_new();
    struct view *view = mem_struct(struct view);
    struct decision decisions[2] = { { .action = ACT_WAIT, .rule = "one" },
                                     { .action = ACT_FENCE, .rule = "two" } };
    for (int i = 0; i < LIMIT_EVENTS + 10; i++) {
        view->now.ms = i + 1;
        view_ring_add(ring, view, &decisions[i % 2]);
        view_ring_add(ring, view, &decisions[i % 2]);
    }
    struct text text = text_new(LIMIT_HTTP_BODY);
    view_ring_write(ring, &text);
    auto_json json_t *list = json_loads(text_str(&text), 0, NULL);
    ck_assert_int_eq((int)json_array_size(list), LIMIT_EVENTS);
    ck_assert_int_eq(json_integer_value(json_object_get(json_array_get(list, 0), "now")), 11);
    text_clear(&text);
    view_ring_write(NULL, &text);
    ck_assert_str_eq(text_str(&text), "[]");
    text_done(&text);
    free(view);
    view_ring_free(ring);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("view_json");
    TCase *tcase = tcase_create("views");
    tcase_add_test(tcase, comes_back);
#if __has_builtin(__builtin_clear_padding)
    tcase_add_test(tcase, nothing_is_forgotten);
#endif
    tcase_add_test(tcase, empty);
    tcase_add_test(tcase, nonsense);
    tcase_add_test(tcase, keeps_the_newest);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
