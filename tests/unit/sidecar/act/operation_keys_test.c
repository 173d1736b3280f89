/* The shared records of operations, against a real etcd. */
#include <string.h>

#include "base/clean.h"
#include "cluster/keys.h"
#include "cluster/operation_json.h"
#include "sidecar/act/operation_keys.h"
#include "tests/unit/support/dcs_node.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"
#include "tests/unit/support/view_stub.h"
#include "json/json.h"

static struct loop *loop;
static struct etcd_cluster servers;
static struct dcs_node node;
static struct view view;
static struct machine machine;
static struct operation_keys *keys;

static void setup(void)
{
    loop = dcs_nodes_start(&servers, 1, &node, NULL);
    machine_init(&machine, &view, (struct mono){ VIEW_NOW_MS }, 0);
    view_of_leader(&view);
    machine.journal.wall.ms = VIEW_NOW_MS;
    keys = operation_keys_new(loop, node.etcd, node.cluster, &machine);
}

static void teardown(void)
{
    operation_keys_free(keys);
    dcs_nodes_stop(&servers, &node, NULL);
}

static bool stored_has(const char *id, const char *words)
{
    auto_text struct text name = text_newf(LIMIT_PATH, KEY_OPERATIONS "%s", id);
    const char *value = cluster_value(node.cluster, name.data);
    return value != NULL && strstr(value, words) != NULL;
}

static void store(const char *id, struct operation record)
{
    if (record.id[0] == '\0')
        text_copy(record.id, sizeof(record.id), id);
    auto_json json_t *json = operation_to_json(&record);
    auto_text struct text value = json_to_text(json, LIMIT_FILE);
    auto_text struct text key =
        text_newf(LIMIT_PATH, "%s" KEY_OPERATIONS "%s", cluster_prefix(node.cluster), id);
    dcs_node_put(&node, key.data, value.data);
    WAIT_UNTIL(loop, stored_has(id, value.data));
}

/* Entries are written in order, so a new last one shows that the others have had their turn. */
static void flush(void)
{
    const char *id = journal_begin(&machine.journal, OPERATION_RESTART, "a", 0)->record.id;
    WAIT_UNTIL(loop, (operation_keys_write(keys), stored_has(id, "")));
}

static void count(void *arg, const struct machine_event *event)
{
    *(int *)arg += event->kind == MACHINE_OPERATION_STORED;
}

START_TEST(the_acting_member_writes_progress_and_the_first_outcome_stays)
{
    struct journal *journal = &machine.journal;
    struct journal_entry *entry = journal_begin(journal, OPERATION_SWITCHOVER, "b", 5);
    flush();
    journal_set_phase(journal, entry, "stopping", "");
    flush();
    ck_assert(!stored_has("switchover-5", "stopping"));
    entry->acting = true;
    flush();
    ck_assert(stored_has("switchover-5", "stopping"));
    journal_end(journal, entry, OPERATION_SUCCEEDED, "done");
    flush();
    journal_end(journal, entry, OPERATION_FAILED, "late");
    flush();
    ck_assert(stored_has("switchover-5", "succeeded"));
}
END_TEST

START_TEST(only_the_oldest_finished_record_is_removed)
{
    store("pending", (struct operation){ .target = "b" });
    for (int i = 0; i <= OPERATIONS_KEPT; i++) {
        auto_text struct text id = text_newf(LIMIT_NAME, "%d", i);
        store(id.data, (struct operation){ .outcome = OPERATION_FAILED,
                                           .updated_at = { i == 7 ? 1000 : 2000 } });
    }
    journal_add(&machine.journal, &(struct operation){ "older", .outcome = OPERATION_FAILED });
    flush();
    WAIT_UNTIL(loop, !stored_has("7", ""));
    ck_assert(stored_has("pending", "") && stored_has("0", "") && !stored_has("older", ""));
}
END_TEST

START_TEST(readable_records_are_passed_on_once)
{
    int events = 0;
    store("good", (struct operation){ .target = "b" });
    store("misnamed", (struct operation){ .id = "other" });
    store("invalid", (struct operation){ .id = "?" });
    operation_keys_read(keys, count, &events);
    operation_keys_read(keys, count, &events);
    ck_assert_int_eq(events, 1);
}
END_TEST

START_TEST(the_list_is_ordered_and_gives_up_on_an_absent_member)
{
    static const char *const outcomes[] = { "pending", "pending", "lost", "failed", "succeeded" };
    store("x", (struct operation){ .target = "c", .requested_at = { 3000 } });
    store("y", (struct operation){
                   .target = "c", .requested_at = { 4000 }, .expires_at = { VIEW_NOW_MS } });
    store("z", (struct operation){ .outcome = OPERATION_FAILED, .requested_at = { 2000 } });
    flush();
    view.dcs.upgrade = (struct upgrade){ .phase = UPGRADE_DONE, .requested_ms = 1000 };
    auto_json json_t *list = operation_keys_list(keys);
    ck_assert_uint_eq(json_array_size(list), 5);
    for (size_t i = 0; i < 5; i++)
        ck_assert_str_eq(json_string_at(json_array_get(list, i), "outcome"), outcomes[i]);
    ck_assert(stored_has("x", "pending"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("operation_keys");
    TCase *tests = suite_add_slow(suite, "operation_keys", 90);
    tcase_add_checked_fixture(tests, setup, teardown);
    tcase_add_test(tests, the_acting_member_writes_progress_and_the_first_outcome_stays);
    tcase_add_test(tests, only_the_oldest_finished_record_is_removed);
    tcase_add_test(tests, readable_records_are_passed_on_once);
    tcase_add_test(tests, the_list_is_ordered_and_gives_up_on_an_absent_member);
    return suite_run(suite);
}
