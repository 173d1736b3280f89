/* topology's order, the member of dsn and query, and when remove may delete. */
#include <check.h>
#include <string.h>

#include "base/clean.h"
#include "ctl/removal.h"
#include "ctl/usage.h"
#include "tests/unit/support/suite.h"

#define COUNT(array) ((int)(sizeof(array) / sizeof((array)[0])))

static json_t *member(const char *name, const char *role, const char *state, const char *upstream)
{
    return json_pack("{ss ss ss ss s{ss*}}", "name", name, "host", name, "role", role, "state",
                     state, "tags", "replicatefrom", upstream);
}

START_TEST(the_tree_shows_every_member_once)
{
    auto_json json_t *members =
        json_pack("[oooooooo]", member("a", "replica", "", "c"), member("b", "replica", "", "gone"),
                  member("c", "replica", "", "l"), member("d", "replica", "", "a"),
                  member("l", _i == 0 ? "leader" : "standby_leader", "", "a"),
                  member("s", "replica", "", "s"), member("x", "replica", "", "y"),
                  member("y", "replica", "", "x"));
    auto_text struct text labels = text_new(LIMIT_FILE);
    ctl_order_as_tree(members);
    for (size_t i = 0; i < json_array_size(members); i++)
        text_addf(&labels, "%s|", json_string_or_empty(json_array_get(members, i), CTL_TREE_LABEL));
    ck_assert_str_eq(text_str(&labels), "l|+ b|+ c|  + a|    + d|+ s|+ x|  + y|");
}
END_TEST

static const struct {
    const char *role, *member, *picked;
} picks[] = {
    { NULL, NULL, "c" },  { "primary", NULL, "c" }, { "replica", NULL, "b" },
    { "any", NULL, "b" }, { NULL, "a", "a" },       { NULL, "z", "" },
};

START_TEST(a_running_member_is_preferred)
{
    auto_json json_t *json = json_pack(
        "{s[ooo]}", "members", member("a", "replica", "stopped", NULL),
        member("b", "sync_standby", "streaming", NULL), member("c", "leader", "running", NULL));
    const struct ctl_args args = { .role = picks[_i].role, .member = picks[_i].member };
    const json_t *picked = ctl_pick_one_member(&args, &(struct ctl_cluster){ .cluster = json });
    ck_assert_str_eq(json_string_or_empty(picked, "name"), picks[_i].picked);
}
END_TEST

#define HELD "{\"lease\":1,\"released\":false,\"name\":\"a\"}"
#define LIFTED "{\"lease\":1,\"released\":false,\"name\":\"a\",\"lifted\":true}"
#define RELEASED "{\"lease\":1,\"released\":true,\"name\":\"a\"}"

static const struct {
    const char *holder, *key, *value;
    int64_t lease, quiet_ms;
    const char *dead;
    enum removal_verdict verdict;
} removals[] = {
    { RELEASED, "failsafe", "{\"a\":\"u\"}", 0, 0, NULL, REMOVAL_SAFE },
    { RELEASED, "members/b", "{}", 7, 99000, "a", REMOVAL_WAIT_KEYS },
    { NULL, "0/leader", "a", 7, 99000, NULL, REMOVAL_WAIT_KEYS },
    { NULL, "config", "{}", 0, 0, NULL, REMOVAL_SAFE },
    { NULL, "config", "{\"pause\":true}", 0, 0, NULL, REMOVAL_UNFENCED },
    { NULL, "config", "{\"pause\":\"on\"}", 0, 0, NULL, REMOVAL_UNFENCED },
    { NULL, "config", "{\"pause\":\"off\"}", 0, 0, NULL, REMOVAL_SAFE },
    { NULL, "config", "{\"pause\":tr", 0, 0, NULL, REMOVAL_UNFENCED },
    { NULL, "config", "{\"pause\":true}", 0, 0, "any", REMOVAL_SAFE },
    { HELD, "config", "{\"ttl\":\"5s\"}", 0, 4999, NULL, REMOVAL_WAIT_LEASE },
    { HELD, "config", "{\"ttl\":5}", 0, 5000, NULL, REMOVAL_SAFE },
    { HELD, "pgvigil/renewed", "{\"ttl\":60}", 0, 59000, NULL, REMOVAL_WAIT_LEASE },
    { "garbage", "sync", "{}", 0, 29000, NULL, REMOVAL_WAIT_LEASE },
    { HELD, "failsafe", "{\"a\":\"u\"}", 0, 99000, NULL, REMOVAL_UNFENCED },
    { NULL, "failsafe", "{\"a\":\"u\"}", 0, 99000, NULL, REMOVAL_UNFENCED },
    { RELEASED, "config", "{\"pause\":true}", 0, 99000, NULL, REMOVAL_UNFENCED },
    { LIFTED, "config", "{}", 0, 99000, "b", REMOVAL_UNFENCED },
    { LIFTED, "config", "{}", 0, 99000, "a", REMOVAL_SAFE },
};

START_TEST(keys_are_removed_only_when_no_primary_can_run)
{
    const char *holder = removals[_i].holder != NULL ? removals[_i].holder : "";
    const struct etcd_kv kvs[] = {
        { removals[_i].key, removals[_i].value, strlen(removals[_i].value),
          .lease = removals[_i].lease },
        { "pgvigil/release", holder, strlen(holder) },
    };
    const struct ctl_args args = { .dead = { removals[_i].dead },
                                   .n_dead = removals[_i].dead != NULL };
    struct removal removal = removal_summarize_keys(kvs, holder[0] != '\0' ? 2 : 1, 0);
    ck_assert_int_eq(removal_decide(&removal, removals[_i].quiet_ms, &args), removals[_i].verdict);
    removal_done(&removal);
}
END_TEST

START_TEST(remove_needs_a_whole_cluster_name)
{
    static const char *const names[] = { "demo", NULL, "", "demo/pgvigil" };
    const struct ctl_args args = { .subcommand = "remove",
                                   .names = { names[_i] },
                                   .n_names = names[_i] != NULL };
    ck_assert_int_eq(ctl_usage_error(&args) == NULL, _i == 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("ctl/members");
    TCase *tcase = tcase_create("members");
    tcase_add_loop_test(tcase, the_tree_shows_every_member_once, 0, 2);
    tcase_add_loop_test(tcase, a_running_member_is_preferred, 0, COUNT(picks));
    tcase_add_loop_test(tcase, keys_are_removed_only_when_no_primary_can_run, 0, COUNT(removals));
    tcase_add_loop_test(tcase, remove_needs_a_whole_cluster_name, 0, 4);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
