/* The pure parts of pgvigilctl: tables, differences, settings given as KEY=VALUE, and who founds a new
 * quorum (E4). */
#include "ctl/ctl.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clean.h"
#include "ctl/recover.h"
#include "ctl/table.h"
#include "tests/unit/support/rest_stub.h"
#include "tests/unit/support/suite.h"

static struct ctl_table sample(void)
{
    struct ctl_table table = { .n_columns = 3,
                               .columns = { "Cluster", "Member", "TL" },
                               .right = { [2] = true },
                               .title = " Cluster: demo (73) ",
                               .skip = 1 };
    table.rows = json_loads("[[\"demo\",\"a-long-member-name\",3],[\"demo\",\"b\",\"\"]]", 0, NULL);
    return table;
}

/* Patroni compatibility: the title stands in the first rule; without the cluster's column. */
START_TEST(pretty_table)
{
    struct ctl_table table = sample();
    auto_text struct text text = text_new(4096);
    ctl_table_write(&text, &table, CTL_PRETTY, true);
    ck_assert_str_eq(text_str(&text), "+ Cluster: demo (73) +----+\n"
                                      "| Member             | TL |\n"
                                      "+--------------------+----+\n"
                                      "| a-long-member-name |  3 |\n"
                                      "| b                  |    |\n"
                                      "+--------------------+----+\n");
    json_decref(table.rows);
}
END_TEST

/* patronictl's own file has no member in it, and no scope where the cluster is named. */
START_TEST(patronictls_file)
{
    static const struct {
        const char *yaml, *cluster, *prefix; /* prefix NULL: refused */
    } rows[] = {
        { "scope: demo\n", NULL, "/pg/demo/" },
        { "", "other", "/pg/other/" },
        { "", NULL, NULL },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct err err = { .code = ERR_OK };
        char path[] = "/tmp/patronictl-XXXXXX";
        FILE *file = fdopen(mkstemp(path), "w");
        fprintf(file,
                "%snamespace: pg\netcd3: {hosts: ['a:2379', 'b:2379'], username: u, password: p}\n"
                "ctl: {insecure: true, authentication: {username: admin, password: secret}}\n",
                rows[i].yaml);
        fclose(file);
        setenv("PATRONICTL_CONFIG_FILE", path, 1);
        struct ctl ctl = { .args = { .subcommand = "list" } };
        if (rows[i].cluster != NULL)
            ctl.args.names[ctl.args.n_names++] = rows[i].cluster;
        ck_assert_msg((ctl_open(&ctl, &err) == ERR_OK) == (rows[i].prefix != NULL), "%s", err.text);
        if (rows[i].prefix != NULL) {
            ck_assert_str_eq(ctl.prefix, rows[i].prefix);
            ck_assert_str_eq(ctl.username, "admin");
            ck_assert_str_eq(ctl.password, "secret");
            ck_assert_ptr_nonnull(ctl.etcd);
        }
        ctl_close(&ctl);
        unlink(path);
    }
}
END_TEST

/* A verb of the whole cluster that is given another cluster's name is not carried out on this one. */
START_TEST(takes_the_name_of_the_cluster)
{
    char scope[] = "demo";
    struct ctl ctl = { .scope = scope,
                       .args = { .subcommand = "switchover", .names = { "demo" }, .n_names = 1 } };
    ck_assert(ctl_consume_cluster_name(&ctl, false));
    ck_assert_uint_eq(ctl.args.n_names, 0);
    ck_assert(ctl_consume_cluster_name(&ctl, false));
    ctl.args = (struct ctl_args){ .subcommand = "switchover", .names = { "dmeo" }, .n_names = 1 };
    ck_assert(!ctl_consume_cluster_name(&ctl, false));
    ctl.args = (struct ctl_args){ .subcommand = "list", .names = { "demo", "n1" }, .n_names = 2 };
    ck_assert(!ctl_consume_cluster_name(&ctl, false));
    ctl.args =
        (struct ctl_args){ .subcommand = "restart", .names = { "demo", "n1" }, .n_names = 2 };
    ck_assert(ctl_consume_cluster_name(&ctl, true));
    ck_assert_uint_eq(ctl.args.n_names, 1);
    ck_assert_str_eq(ctl.args.names[0], "n1");
    ck_assert(ctl_consume_cluster_name(&ctl, true)); /* n1 itself is the verb's to look at */
    ck_assert_uint_eq(ctl.args.n_names, 1);
    ctl = (struct ctl){ .args = { .subcommand = "list", .names = { "demo" }, .n_names = 1 } };
    ck_assert(ctl_consume_cluster_name(&ctl, false));
}
END_TEST

/* restart --pending asks nobody who needs none, also where --any takes one. */
START_TEST(whom_a_restart_is_for)
{
    static const struct {
        bool pending, any;
        const char *left;
    } rows[] = {
        { false, false, "abc" },
        { false, true, "a" },
        { true, false, "bc" },
        { true, true, "b" },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        auto_json json_t *members =
            json_loads("[{\"name\":\"a\"},{\"name\":\"b\",\"pending_restart\":true},"
                       "{\"name\":\"c\",\"pending_restart\":true}]",
                       0, NULL);
        auto_text struct text left = text_new(10);
        ctl_filter_restart_members(members, rows[i].pending, rows[i].any);
        for (size_t j = 0; j < json_array_size(members); j++)
            text_add(&left, json_string_or_empty(json_array_get(members, j), "name"));
        ck_assert_str_eq(text_str(&left), rows[i].left);
    }
}
END_TEST

/* patronictl: a time without a zone is meant where it is typed, by the clock of that day. */
START_TEST(schedules)
{
    static const char *const rows[][2] = {
        { NULL, "" },
        { "now", "" },
        { "2026-10-01T03:00", "2026-10-01T03:00+02:00" },
        { "2026-12-01 03:00:30", "2026-12-01 03:00:30+01:00" },
        { "2026-10-01T03:00Z", "2026-10-01T03:00Z" },
        { "2026-10-01T03:00-05:30", "2026-10-01T03:00-05:30" },
        { "soon", "soon" },
    };
    setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        auto_free char *at = ctl_parse_scheduled_time(rows[i][0]);
        ck_assert_str_eq(at, rows[i][1]);
    }
    setenv("TZ", "NST3:30", 1);
    auto_free char *west = ctl_parse_scheduled_time("2026-10-01T03:00");
    ck_assert_str_eq(west, "2026-10-01T03:00-03:30");
    unsetenv("TZ");
}
END_TEST

/* patronictl flush: who has nothing scheduled is not asked. */
START_TEST(flushes)
{
    static const struct {
        const char *what, *scheduled, *switchover;
        int status;
        const char *asked; /* the last request */
    } rows[] = {
        { "restart", "{}", "", CTL_OK, "DELETE /restart " },
        { "restart", NULL, "", CTL_OK, "GET " },
        { "switchover", NULL, ",\"scheduled_switchover\":{\"at\":\"x\"}", CTL_OK,
          "DELETE /switchover " },
        { "switchover", NULL, "", CTL_OK, "GET " },
        { "demo", NULL, "", CTL_USAGE, "" },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct rest_stub stub;
        struct ctl ctl = { .loop = loop_new(),
                           .args = { .subcommand = "flush",
                                     .names = { rows[i].what },
                                     .n_names = 1,
                                     .force = true } };
        ctl.http = http_new(ctl.loop, 1000);
        rest_stub_start(&stub, ctl.loop, NULL);
        auto_text struct text body = text_new(1000);
        text_addf(&body,
                  "{\"members\":[{\"name\":\"a\",\"role\":\"leader\",\"api_url\":\"%s\"%s%s}]%s}",
                  stub.url, rows[i].scheduled != NULL ? ",\"scheduled_restart\":" : "",
                  rows[i].scheduled != NULL ? rows[i].scheduled : "", rows[i].switchover);
        stub.body = text_str(&body);
        ctl.args.rest = stub.url;
        ck_assert_int_eq(ctl_cmd_flush(&ctl), rows[i].status);
        ck_assert_msg(text_starts_with(stub.request, rows[i].asked), "%s", stub.request);
        rest_stub_stop(&stub);
        ctl_close(&ctl);
    }
}
END_TEST

struct later_reply {
    struct rest_stub *stub;
    const char *body;
};

static void change_reply(void *arg)
{
    struct later_reply *later = arg;
    later->stub->body = later->body;
}

/* The leader's address is wrong at first, as from a DNS cache. */
START_TEST(only_harmless_requests_wait_for_the_leader)
{
    static const struct {
        int (*command)(struct ctl *);
        const char *later_leader;
        bool arrives;
    } rows[] = {
        { ctl_cmd_switchover, "a", true }, { ctl_cmd_switchover, "c", false },
        { ctl_cmd_failover, "a", false },  { ctl_cmd_reconnect, "a", true },
        { ctl_cmd_reconnect, "c", false },
    };
    static constexpr char members[] =
        "{\"members\":[{\"name\":\"%s\",\"role\":\"leader\",\"api_url\":\"%s\"},"
        "{\"name\":\"b\",\"role\":\"sync_standby\"}]}";
    struct rest_stub cluster, leader, gone;
    struct ctl ctl = { .loop = loop_new(),
                       .args = { .subcommand = "switchover", .candidate = "b", .force = true } };
    ctl.http = http_new(ctl.loop, 1000);
    rest_stub_start(&leader, ctl.loop, "Successfully switched over");
    rest_stub_start(&cluster, ctl.loop, NULL);
    rest_stub_start(&gone, ctl.loop, NULL);
    rest_stub_stop(&gone);
    auto_text struct text before = text_newf(1000, members, "a", gone.url);
    auto_text struct text after = text_newf(1000, members, rows[_i].later_leader, leader.url);
    cluster.body = text_str(&before);
    ctl.args.rest = cluster.url;
    struct later_reply later = { &cluster, text_str(&after) };
    struct source *timer = loop_timer(ctl.loop, change_reply, &later);
    source_arm_in(timer, 1200);
    ck_assert_int_eq(rows[_i].command(&ctl), rows[_i].arrives ? CTL_OK : CTL_FAILED);
    ck_assert_int_eq(text_starts_with(leader.request, "POST /"), rows[_i].arrives);
    source_free(timer);
    rest_stub_stop(&cluster);
    rest_stub_stop(&leader);
    ctl_close(&ctl);
}
END_TEST

START_TEST(a_request_for_a_former_leader_is_not_sent)
{
    struct rest_stub cluster, gone;
    struct ctl ctl = { .loop = loop_new() };
    ctl.http = http_new(ctl.loop, 1000);
    rest_stub_start(&cluster, ctl.loop, "{\"members\":[{\"name\":\"c\",\"role\":\"leader\"}]}");
    rest_stub_start(&gone, ctl.loop, NULL);
    rest_stub_stop(&gone);
    ctl.args.rest = cluster.url;
    auto_json json_t *former = json_pack("{s:s,s:s}", "name", "a", "api_url", gone.url);
    auto_answer struct ctl_answer answer =
        ctl_leader_request(&ctl, "POST", former, "/switchover", former, 1000);
    ck_assert_int_eq(answer.code, ERR_UNREACHABLE);
    ck_assert_ptr_nonnull(strstr(answer.error, "may no longer lead; check \"pgvigilctl list\""));
    rest_stub_stop(&cluster);
    ctl_close(&ctl);
}
END_TEST

/* A title that is too long is cut; cells of several lines are ruled off; tags are YAML. */
START_TEST(pretty_cells)
{
    struct ctl_table table = sample();
    json_decref(table.rows);
    table.title = " Cluster: a name that is much too long ";
    table.rows =
        json_loads("[[\"d\",{\"clonefrom\":true,\"dc\":\"x\"},1],[\"d\",\"\\u00e4\",2]]", 0, NULL);
    auto_text struct text text = text_new(4096);
    ctl_table_write(&text, &table, CTL_PRETTY, true);
    ck_assert_str_eq(text_str(&text), "+ Cluster: a name that +\n"
                                      "| Member          | TL |\n"
                                      "+-----------------+----+\n"
                                      "| clonefrom: true |  1 |\n"
                                      "| dc: x           |    |\n"
                                      "+-----------------+----+\n"
                                      "| \u00e4               |  2 |\n"
                                      "+-----------------+----+\n");
    json_decref(table.rows);
}
END_TEST

START_TEST(machine_tables)
{
    struct ctl_table table = sample();
    auto_text struct text text = text_new(4096);
    ctl_table_write(&text, &table, CTL_TSV, true);
    ck_assert_str_eq(text_str(&text),
                     "Cluster\tMember\tTL\ndemo\ta-long-member-name\t3\ndemo\tb\t\n");
    text_clear(&text);
    ctl_table_write(&text, &table, CTL_JSON, true);
    ck_assert_str_eq(text_str(&text),
                     "[{\"Cluster\": \"demo\", \"Member\": \"a-long-member-name\", \"TL\": 3}, "
                     "{\"Cluster\": \"demo\", \"Member\": \"b\"}]\n");
    json_decref(table.rows);
}
END_TEST

/* Patroni compatibility: a row has no time and leader where nobody noted them. */
START_TEST(history)
{
    auto_json json_t *rows =
        json_loads("[[1,100,\"no recovery target\"],[2,200,\"x\",\"2026-01-31\",\"b\"]]", 0, NULL);
    auto_text struct text text = text_new(4096);
    ctl_history_write(&text, rows, CTL_TSV);
    ck_assert_str_eq(text_str(&text), "TL\tLSN\tReason\tTimestamp\tNew Leader\n"
                                      "1\t100\tno recovery target\t\t\n"
                                      "2\t200\tx\t2026-01-31\tb\n");
    text_clear(&text);
    ctl_history_write(&text, NULL, CTL_PRETTY);
    ck_assert_str_eq(text_str(&text), "+----+-----+--------+-----------+------------+\n"
                                      "| TL | LSN | Reason | Timestamp | New Leader |\n"
                                      "+----+-----+--------+-----------+------------+\n"
                                      "+----+-----+--------+-----------+------------+\n");
}
END_TEST

START_TEST(differences)
{
    auto_text struct text text = text_new(4096);
    ctl_diff(&text, "a\nb\nc\nd\ne\nf\ng\nh\ni\n", "a\nb\nc\nd\nE\nf\ng\nh\ni\nj\n");
    ck_assert_str_eq(text_str(&text), "--- \n+++ \n@@\n b\n c\n d\n-e\n+E\n f\n g\n h\n i\n+j\n");
    text_clear(&text);
    ctl_diff(&text, "", "x\n");
    ck_assert_str_eq(text_str(&text), "--- \n+++ \n@@\n+x\n");
    text_clear(&text);
    ctl_diff(&text, "same\n", "same\n");
    ck_assert_str_eq(text_str(&text), "--- \n+++ \n");
}
END_TEST

/* patronictl edit-config -s and -p. */
START_TEST(settings)
{
    static const struct {
        const char *pair;
        const char *below;
        const char *result; /* NULL: refused */
    } rows[] = {
        { "ttl=20", "", "{\"ttl\":20,\"postgresql\":{\"use_slots\":true}}" },
        { "ttl=null", "", "{\"postgresql\":{\"use_slots\":true}}" },
        { "synchronous_mode=on", "",
          "{\"ttl\":10,\"postgresql\":{\"use_slots\":true},\"synchronous_mode\":true}" },
        { "postgresql.use_pg_rewind=false", "",
          "{\"ttl\":10,\"postgresql\":{\"use_slots\":true,\"use_pg_rewind\":false}}" },
        { "max_connections=200", "postgresql.parameters.",
          "{\"ttl\":10,\"postgresql\":{\"use_slots\":true,\"parameters\":{\"max_connections\":"
          "200}}}" },
        { "auto_explain.log_analyze=on", "postgresql.parameters.",
          "{\"ttl\":10,\"postgresql\":{\"use_slots\":true,\"parameters\":{\"auto_explain.log_"
          "analyze\":true}}}" },
        { "x.y.z=text", "",
          "{\"ttl\":10,\"postgresql\":{\"use_slots\":true},\"x\":{\"y\":{\"z\":\"text\"}}}" },
        { "a=b=c", "", "{\"ttl\":10,\"postgresql\":{\"use_slots\":true},\"a\":\"b=c\"}" },
        { "ttl", "", NULL },
        { "=5", "", NULL },
        { "ttl=[1", "", NULL },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct err err;
        auto_json json_t *tree =
            json_loads("{\"ttl\":10,\"postgresql\":{\"use_slots\":true}}", 0, NULL);
        enum err_code code = ctl_apply_assignment(tree, rows[i].pair, rows[i].below, &err);
        ck_assert_msg((code == ERR_OK) == (rows[i].result != NULL), "%s", rows[i].pair);
        if (code != ERR_OK)
            continue;
        char *text = json_dumps(tree, JSON_COMPACT);
        ck_assert_str_eq(text, rows[i].result);
        free(text);
    }
}
END_TEST

/* What is gone is null; what is the same is not mentioned. */
START_TEST(merge_patch)
{
    auto_json json_t *before =
        json_loads("{\"a\":1,\"b\":2,\"o\":{\"x\":1,\"y\":2},\"t\":{}}", 0, NULL);
    auto_json json_t *after =
        json_loads("{\"b\":3,\"o\":{\"y\":2,\"z\":[1]},\"t\":5,\"n\":null}", 0, NULL);
    auto_json json_t *patch = ctl_merge_patch(before, after);
    char *text = json_dumps(patch, JSON_COMPACT | JSON_SORT_KEYS);
    ck_assert_str_eq(text, "{\"a\":null,\"b\":3,\"n\":null,\"o\":{\"x\":null,\"z\":[1]},\"t\":5}");
    free(text);
}
END_TEST

/* An empty pipe takes no setting away. */
START_TEST(all_settings)
{
    static const char *const rows[][2] = {
        { "", NULL },   { " \n\t\n", NULL },       { "ttl: [", NULL },
        { "{}", "{}" }, { "a: 1\n", "{\"a\":1}" },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct err err;
        auto_json json_t *tree = NULL;
        auto_text struct text yaml = text_new(100);
        text_add(&yaml, rows[i][0]);
        enum err_code code = ctl_parse_full_settings("-", &yaml, &tree, &err);
        ck_assert_int_eq(code, rows[i][1] != NULL ? ERR_OK : ERR_INVALID);
        auto_free char *text = tree != NULL ? json_dumps(tree, JSON_COMPACT) : NULL;
        ck_assert_pstr_eq(text, rows[i][1]);
    }
}
END_TEST

START_TEST(urls)
{
    static const char *const rows[][2] = {
        { "http://10.0.0.1:8008/patroni", "http://10.0.0.1:8008/x" },
        { "https://[fd00::1]:8008/patroni", "https://[fd00::1]:8008/x" },
        { "http://h:8008", "http://h:8008/x" },
        { "h:8008", "http://h:8008/x" },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        auto_free char *url = ctl_url_with_path(rows[i][0], "/x");
        ck_assert_str_eq(url, rows[i][1]);
    }
}
END_TEST

/* E4: etcd data before none, then the newer state of etcd, then Postgres; never somebody who does not
 * answer or has nothing. */
START_TEST(founder)
{
    struct recover_survey survey = { .n = 3 };
    struct recover_member *a = &survey.members[0], *b = &survey.members[1], *w = &survey.members[2];
    a->name = "a";
    b->name = "b";
    w->name = "w";
    ck_assert_ptr_null(recover_best_member(&survey));
    a->rest = b->rest = w->rest = true;
    ck_assert_ptr_null(recover_best_member(&survey));
    b->pgdata = true;
    ck_assert_ptr_eq(recover_best_member(&survey), b);
    a->pgdata = true;
    a->timeline = 2;
    b->timeline = 1;
    ck_assert_ptr_eq(recover_best_member(&survey), a);
    w->data = true;
    ck_assert_ptr_eq(recover_best_member(&survey), w);
    b->data = true;
    b->raft_index = 10;
    w->raft_index = 9;
    ck_assert_ptr_eq(recover_best_member(&survey), b);
    b->rest = false;
    ck_assert_ptr_eq(recover_best_member(&survey), w);
    ck_assert_ptr_null(recover_find_member_in_quorum(&survey));
    w->etcd = true;
    w->leader = 7;
    ck_assert_ptr_eq(recover_find_member_in_quorum(&survey), w);
    ck_assert_ptr_null(recover_find_member_in_second_quorum(&survey));
    b->etcd = true;
    b->leader = 8;
    ck_assert_ptr_eq(recover_find_member_in_second_quorum(&survey), w);
    ck_assert_ptr_eq(recover_find_member(&survey, "b"), b);
    ck_assert_ptr_null(recover_find_member(&survey, "x"));
}
END_TEST

/* E4: who gives up its own quorum for another has not joined that one while it still votes in its own. */
START_TEST(joined_the_others)
{
    static const struct {
        const char *formation;
        bool founded, joined;
    } rows[] = {
        { "{\"voter\": false, \"member\": \"a2\"}", false, false },
        { "{\"voter\": true, \"member\": \"a1\"}", true, false },
        { "{\"voter\": true, \"member\": \"0\"}", true, false },
        { "{\"voter\": true, \"member\": \"a2\"}", true, true },
        { "{\"says\": \"starting\"}", false, false },
    };
    const struct recover_member former = { .member = 0xa1 };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        auto_json json_t *formation = json_loads(rows[i].formation, 0, NULL);
        ck_assert_int_eq(recover_is_voter(formation, NULL), rows[i].founded);
        ck_assert_int_eq(recover_is_voter(formation, &former), rows[i].joined);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("ctl");
    TCase *tcase = tcase_create("pure");
    tcase_add_test(tcase, takes_the_name_of_the_cluster);
    tcase_add_test(tcase, whom_a_restart_is_for);
    tcase_add_test(tcase, schedules);
    tcase_add_test(tcase, patronictls_file);
    tcase_add_test(tcase, flushes);
    tcase_add_loop_test(tcase, only_harmless_requests_wait_for_the_leader, 0, 5);
    tcase_add_test(tcase, a_request_for_a_former_leader_is_not_sent);
    tcase_add_test(tcase, pretty_table);
    tcase_add_test(tcase, pretty_cells);
    tcase_add_test(tcase, machine_tables);
    tcase_add_test(tcase, history);
    tcase_add_test(tcase, differences);
    tcase_add_test(tcase, settings);
    tcase_add_test(tcase, merge_patch);
    tcase_add_test(tcase, all_settings);
    tcase_add_test(tcase, urls);
    tcase_add_test(tcase, founder);
    tcase_add_test(tcase, joined_the_others);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
