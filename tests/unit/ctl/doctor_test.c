/* doctor's evaluation: a healthy survey, changed in one way at a time. */
#include <check.h>
#include <string.h>

#include "base/clean.h"
#include "ctl/doctor/check.h"
#include "settings/yaml.h"
#include "tests/unit/support/suite.h"

/* Members and endpoints are keyed here so that a change can name them; null removes a key. */
static const char healthy[] =
    "scope: demo\n"
    "now: 1000000000\n"
    "etcd:\n"
    "  leader: a\n"
    "  pause: false\n"
    "  endpoints:\n"
    "    a: {url: ea, cluster: x, has_leader: true}\n"
    "    b: {url: eb, cluster: x, has_leader: true}\n"
    "    w: {url: ew, cluster: x, has_leader: true}\n"
    "certificates:\n"
    "  a: {kind: REST, member: a, where: h, not_before: 980000000, not_after: 1010000000}\n"
    "members:\n"
    "  a:\n"
    "    name: a\n"
    "    etcd_url: ea\n"
    "    installation: {client_tls: {}}\n"
    "    status:\n"
    "      {state: running, role: primary, pgvigil: {lease_left_ms: 8000, etcd_voter: true},\n"
    "       details: {etcd: {reachable: true}, leader: a, archiving: true,\n"
    "         backup: {time: 100000, recoverable_from: 10, next: {time: 78400}},\n"
    "         settings: {synchronous_mode: true, synchronous_node_count: 1,\n"
    "                    maximum_lag_on_failover: 1048576},\n"
    "         replication: [{name: b, streaming: true, sync: true, flush_lag: 0, replay_lag: 9}],\n"
    "         volumes: {data: {size: 100, free: 50}, etcd: {size: 100, free: 50}}}}\n"
    "  b:\n"
    "    name: b\n"
    "    etcd_url: eb\n"
    "    status:\n"
    "      {state: running, role: replica, pgvigil: {etcd_voter: true},\n"
    "       details: {etcd: {reachable: true}, leader: a,\n"
    "         volumes: {data: {size: 100, free: 50}, etcd: {size: 100, free: 50}}}}\n"
    "  w:\n"
    "    name: w\n"
    "    etcd_url: ew\n"
    "    witness: true\n"
    "    status: {details: {etcd: {reachable: true}, volumes: {etcd: {size: 100, free: 50}}}}\n";

#define STATUS(member, yaml) "members: {" member ": {status: {" yaml "}}}"
#define DETAILS(member, yaml) STATUS(member, "details: {" yaml "}")
#define ALARM(code) STATUS("b", "pgvigil: {alarms: [{code: " code ", message: m}]}")
#define LINK(yaml) "replication: [{name: b, streaming: true, " yaml "}]"
#define CERTIFICATE(yaml) "certificates: {a: {" yaml "}}"
#define BOTH_LACK(what)                                                                            \
    "members: {a: {installation: {lacks: [" what "]}}, b: {installation: {lacks: [" what "]}}}"
#define CLIENT_TLS(yaml) "members: {a: {installation: {client_tls: {" yaml "}}}}"
#define SECTIONS(a, b)                                                                             \
    "members: {a: {status: {details: {sections: {" a "}}}}, b: {status: {details: {sections: {" b  \
    "}}}}}"
#define SILENT "{status: null, error: refused}"
#define CUT_OFF "{status: {details: {etcd: {reachable: false}}}}"

/* `expected` lists every check that is not ok: "id=status(code,...)". */
static const struct {
    const char *change;
    int exit_status;
    const char *expected;
} cases[] = {
    { "{}", 0, "" },
    { "etcd: null", 0, "" },
    { SECTIONS("backup: true, pooler: false", "backup: true, pooler: false"), 0, "" },
    { SECTIONS("backup: true, pooler: true", ""), 0, "" },
    { SECTIONS("backup: true", "backup: false"), 3, "members=warning(members-differ)" },
    { SECTIONS("pooler: false", "pooler: true"), 3, "members=warning(members-differ)" },
    { "members: {a: {accepts_password: false}, w: {accepts_password: false}}", 0, "" },
    { "members: {a: {accepts_password: true}, w: {accepts_password: false}}", 3,
      "members=warning(members-differ)" },
    { "members: {a: {installation: {unlogged: [t in database d]}}}", 3,
      "installation=warning(unlogged-table)" },
    { DETAILS("a", "settings: {synchronous_mode: false, synchronous_mode_unset: true}"), 3,
      "sync-standby=warning(asynchronous)" },
    { "members: {a: {installation: {trusts: []}}, b: {installation: {trusts: []}}}", 0, "" },
    { "members: {b: {installation: {trusts: [line 1]}}}", 3,
      "installation=warning(superuser-trusted)" },
    { "etcd: {controller: {at: 999999970}}", 0, "" },
    { "etcd: {controller: {at: 999999900}}", 1, "members=critical(controller-silent)" },
    { "etcd: {controller: {at: 1000000000, problems: [{code: c, critical: true, message: m, remedy: r.}]}}",
      1, "members=critical(c)" },
    { STATUS("b", "server_version: 990000"), 3, "members=warning(untested-version)" },
    { "members: {w: " SILENT "}", 3,
      "members=warning(unreachable) disk=unknown(blocked) certificates=unknown(blocked) "
      "alarms=unknown(blocked)" },
    { "members: {a: " SILENT "}", 1,
      "members=warning(unreachable) leader=critical(leader-unreachable) "
      "sync-standby=unknown(blocked) lag=unknown(blocked) disk=unknown(blocked) "
      "archive=unknown(blocked) backup=unknown(blocked) slots=unknown(blocked) installation=unknown(blocked) certificates=unknown(blocked) client-tls=unknown(blocked) "
      "pending-restart=unknown(blocked) alarms=unknown(blocked)" },
    { STATUS("b", "pgvigil: {unchecked: d}"), 3, "members=warning(database-unchecked)" },
    { STATUS("a", "role: standby_leader, replication_state: streaming"), 0,
      "sync-standby=skipped() backup=skipped()" },
    { "members: {a: {status: {role: standby_leader, replication_state: streaming}}, b: {status: {state: stopped}}}",
      3,
      "members=warning(postgres-down) leader=warning(promotion-would-wait) sync-standby=skipped() backup=skipped() slots=unknown(blocked) installation=unknown(blocked) pending-restart=unknown(blocked)" },
    { STATUS("b", "state: stopped, pgvigil: {unchecked: d}"), 3,
      "members=warning(postgres-down) slots=unknown(blocked) installation=unknown(blocked) pending-restart=unknown(blocked)" },
    { STATUS("b", "pgvigil: {warming_error: e}"), 3, "members=warning(warming-failed)" },
    { DETAILS("a", "seconds_since_crash: 0"), 3, "members=warning(postgres-crashed)" },
    { DETAILS("a", "seconds_since_crash: 3600"), 0, "" },
    { DETAILS("a", "archiving: false, timeline_skip: {id: i, from: 1, to: 3, client: c}"), 3,
      "archive=warning(timeline-skipped)" },
    { DETAILS("b", "timeline_skip: {id: i, from: 1, to: 3, slot: s}"), 3,
      "archive=warning(timeline-skipped)" },
    { DETAILS("a", "synchronous_commit: local"), 3,
      "sync-standby=warning(commits-not-synchronous)" },
    { DETAILS("b", "synchronous_commit: local"), 3,
      "sync-standby=warning(commits-not-synchronous)" },
    { DETAILS("a", "synchronous_commit: local, settings: {synchronous_mode: false}"), 0,
      "sync-standby=skipped()" },
    { DETAILS("b", "storage_age_seconds: 2"), 0, "" },
    { DETAILS("b", "storage_age_seconds: 61"), 4,
      "disk=unknown(not-checked) archive=unknown(not-checked) slots=unknown(not-checked)" },
    { "etcd: {pause_unreadable: true}", 4, "pause=unknown(not-checked)" },
    { DETAILS("a", "subscriptions: 1"), 3, "sync-standby=warning(subscription)" },
    { DETAILS("b", "guard_connected: false"), 3, "members=warning(guard-disconnected)" },
    { STATUS("a", "details: {poolers: 0}"), 3, "leader=warning(no-pooler)" },
    { STATUS("a", "details: {poolers: 1, pooler_risks: {}}"), 0, "" },
    { DETAILS("a", "pooler_risks: {auth_query: p}"), 3, "leader=warning(pooler-auth-query)" },
    { ALARM("collation-version"), 3, "members=warning(collation-version)" },
    { STATUS("b", "details: null"), 4,
      "disk=unknown(not-checked) archive=unknown(not-checked) slots=unknown(not-checked)" },

    { "etcd: {error: e, endpoints: {a: {error: e}, b: {has_leader: false}, w: {error: e}}}", 1,
      "quorum=critical(no-quorum,etcd-member-down,etcd-member-down)" },
    { "etcd: {error: e, endpoints: {a: {error: e}, b: {error: e}, w: {error: e}}}", 4,
      "quorum=unknown(not-checked)" },
    { "etcd: {error: e, denied: true}", 4, "quorum=unknown(not-checked)" },
    { "etcd: {endpoints: {w: {has_leader: false}}}", 3, "quorum=warning(etcd-member-down)" },
    { "etcd: {endpoints: {w: {url: other, learner: true}}}", 3, "quorum=warning(etcd-not-voting)" },
    { "etcd: {endpoints: {w: {cluster: z}}}", 1, "quorum=critical(etcd-split)" },
    { "etcd: {endpoints: {w: {alarms: 'alarm:NOSPACE'}}}", 1, "quorum=critical(etcd-alarm)" },
    { STATUS("w", "pgvigil: {etcd: t}"), 1, "quorum=critical(etcd-trouble)" },
    { STATUS("w", "pgvigil: {etcd_voter: false}"), 3, "quorum=warning(etcd-not-voting)" },
    { "members: {b: " CUT_OFF "}", 3, "quorum=warning(etcd-unreachable)" },
    { "etcd: null\nmembers: {a: " CUT_OFF ", b: " CUT_OFF ", w: " CUT_OFF "}", 1,
      "quorum=critical(no-quorum) pause=unknown(blocked)" },
    { "etcd: null\n" DETAILS("a", "etcd: {external: true, tls: true}"), 4,
      "quorum=unknown(not-checked) certificates=unknown(not-checked)" },

    { STATUS("a", "role: replica"), 1,
      "leader=critical(no-primary) sync-standby=unknown(blocked) lag=unknown(blocked) "
      "archive=unknown(blocked) backup=unknown(blocked) installation=unknown(blocked) client-tls=unknown(blocked)" },
    { STATUS("b", "role: primary"), 1,
      "leader=critical(multiple-primaries) sync-standby=unknown(blocked) lag=unknown(blocked) "
      "archive=unknown(blocked) backup=unknown(blocked) installation=unknown(blocked) client-tls=unknown(blocked)" },
    { STATUS("a", "pgvigil: {lease_left_ms: 0}"), 3, "leader=warning(no-lease)" },
    { STATUS("b", "tags: {nofailover: true}"), 3, "leader=warning(no-candidate)" },
    { STATUS("b", "tags: {failover_priority: 0}"), 3, "leader=warning(no-candidate)" },

    { DETAILS("a", "replication: []"), 3,
      "sync-standby=warning(no-sync-standby) lag=warning(not-streaming)" },
    { DETAILS("a", "settings: {synchronous_mode_strict: true}, " LINK("replay_lag: 0")), 1,
      "sync-standby=critical(no-sync-standby)" },
    { DETAILS("a", "settings: {synchronous_node_count: 2}"), 3,
      "sync-standby=warning(too-few-sync-standbys)" },
    { DETAILS("a", "settings: {synchronous_mode: false}"), 0, "sync-standby=skipped()" },
    { DETAILS("a", LINK("sync: true, replay_lag: 16777216")), 0, "" },
    { DETAILS("a", LINK("sync: true, replay_lag: 16777217")), 3, "lag=warning(lagging)" },
    { STATUS("b", "pgvigil: {replay_ms: 5000}"), 0, "" },
    { STATUS("b", "pgvigil: {replay_ms: 5001}"), 3, "lag=warning(slow-failover)" },
    { DETAILS("a", LINK("sync: true")), 4, "lag=unknown(not-checked)" },
    { DETAILS("a", "settings: {synchronous_mode: false}, " LINK(
                       "flush_lag: 1048577, replay_lag: 1048577")),
      3, "sync-standby=skipped() lag=warning(lagging)" },
    { STATUS("b", "xlog: {paused: true}"), 3, "lag=warning(replay-paused)" },

    { DETAILS("w", "volumes: {etcd: {free: 10}}"), 0, "" },
    { DETAILS("w", "volumes: {etcd: {free: 9}}"), 1, "disk=critical(etcd-disk-low)" },
    { DETAILS("b", "volumes: {data: null}"), 4, "disk=unknown(not-checked)" },
    { DETAILS("b", "old_data_directories: 1"), 3, "disk=warning(old-data)" },
    { BOTH_LACK("the file x.so"), 0, "" },
    { CLIENT_TLS("plaintext: []"), 0, "" },
    { CLIENT_TLS("plaintext: [app at 10.0.0.1]"), 3, "client-tls=warning(client-without-tls)" },
    { CLIENT_TLS("setting: true, plaintext: [app at 10.0.0.1]"), 3,
      "client-tls=warning(client-without-tls)" },
    { CLIENT_TLS("setting: false, plaintext: [app at 10.0.0.1]"), 0, "" },
    { CLIENT_TLS("poolers: [{name: p, plaintext: app at 10.0.0.1}]"), 3,
      "client-tls=warning(client-without-tls)" },
    { BOTH_LACK("access to the database app"), 4, "installation=unknown(not-checked)" },
    { DETAILS("a", "archiving: false"), 0, "archive=skipped()" },
    { DETAILS("a", "backup: null"), 0, "backup=skipped()" },
    { DETAILS("a", "backup: {recoverable_from: null}"), 3, "backup=warning(no-backup)" },
    { DETAILS("a", "backup: {time: 100001}"), 3, "backup=warning(backup-overdue)" },
    { ALARM("backup-verify-failed"), 1, "backup=critical(backup-verify-failed)" },
    { DETAILS("b", "slots: [{name: s, retained: 1073741825}]"), 3, "slots=warning(slot-behind)" },

    { ALARM("disk-low"), 1, "disk=critical(disk-low)" },
    { ALARM("archive-failing"), 3, "archive=warning(archive-failing)" },
    { ALARM("slot-failing"), 3, "slots=warning(slot-failing)" },
    { ALARM("slot-retention"), 3, "slots=warning(slot-retention)" },
    { ALARM("sync-stalled"), 1, "sync-standby=critical(sync-stalled)" },
    { ALARM("sync-slow"), 3, "sync-standby=warning(sync-slow)" },
    { ALARM("primary-unreachable"), 1, "leader=critical(primary-unreachable)" },
    { ALARM("start-failed"), 1, "alarms=critical(start-failed)" },
    { ALARM("of-a-later-version"), 3, "alarms=warning(of-a-later-version)" },

    { CERTIFICATE("not_after: 1002592000"), 0, "" },
    { CERTIFICATE("not_after: 1002591999"), 3, "certificates=warning(certificate-expiring)" },
    { CERTIFICATE("not_before: 999960000, not_after: 1000020000"), 0, "" },
    { CERTIFICATE("not_before: 999949000, not_after: 1000009000"), 3,
      "certificates=warning(certificate-expiring)" },
    { CERTIFICATE("not_after: 999999999"), 1, "certificates=critical(certificate-expired)" },
    { CERTIFICATE("not_before: 1000000001"), 1,
      "certificates=critical(certificate-not-yet-valid)" },
    { CERTIFICATE("error: e"), 4, "certificates=unknown(not-checked)" },
    { CERTIFICATE("plaintext: true"), 0, "certificates=skipped()" },

    { STATUS("b", "pending_restart: true"), 3, "pending-restart=warning(restart-required)" },
    { "etcd: {pause: true}", 3, "pause=warning(paused)" },
    { "etcd: null\n" STATUS("b", "pause: true"), 3, "pause=warning(paused)" },
};

static json_t *parse(const char *yaml)
{
    json_t *tree;
    struct err err;
    ck_assert_msg(yaml_parse(yaml, strlen(yaml), "test", &tree, &err) == ERR_OK, "%s", err.text);
    return tree;
}

static void apply(json_t *to, json_t *change)
{
    const char *key;
    json_t *value;
    json_object_foreach (change, key, value) {
        if (json_is_null(value))
            json_object_del(to, key);
        else if (json_is_object(value) && json_is_object(json_object_get(to, key)))
            apply(json_object_get(to, key), value);
        else
            json_object_set(to, key, value);
    }
}

static void make_list(json_t *parent, const char *name)
{
    const char *key;
    json_t *value, *list = json_array();
    json_object_foreach (json_object_get(parent, name), key, value)
        json_array_append(list, value);
    json_object_set_new(parent, name, list);
}

static json_t *report_after(const char *yaml)
{
    auto_json json_t *survey = parse(healthy);
    auto_json json_t *change = parse(yaml);
    apply(survey, change);
    make_list(survey, "members");
    make_list(survey, "certificates");
    make_list(json_object_get(survey, "etcd"), "endpoints");
    return doctor_evaluate(survey);
}

START_TEST(findings)
{
    auto_json json_t *report = report_after(cases[_i].change);
    auto_text struct text seen = text_new(LIMIT_FILE);
    size_t i, j;
    json_t *check, *finding;
    json_array_foreach (json_at_path(report, "checks"), i, check) {
        ck_assert_str_ne(json_text_at_path(check, "summary"), "");
        if (strcmp(json_text_at_path(check, "status"), "ok") == 0)
            continue;
        text_addf(&seen, "%s%s=%s(", seen.len > 0 ? " " : "", json_text_at_path(check, "id"),
                  json_text_at_path(check, "status"));
        json_array_foreach (json_at_path(check, "findings"), j, finding) {
            ck_assert_str_ne(json_text_at_path(finding, "remedy"), "");
            text_addf(&seen, "%s%s", j > 0 ? "," : "", json_text_at_path(finding, "code"));
        }
        text_add(&seen, ")");
    }
    ck_assert_str_eq(text_str(&seen), cases[_i].expected);
    ck_assert_int_eq(doctor_exit_status(report), cases[_i].exit_status);
}
END_TEST

static const char *const blind[] = {
    "etcd: null\nmembers: {a: " SILENT ", b: " SILENT ", w: " SILENT "}",
    "etcd: null\nmembers: null",
};

START_TEST(nothing_is_ok_without_answers)
{
    auto_json json_t *report = report_after(blind[_i]);
    size_t i;
    json_t *check;
    json_array_foreach (json_at_path(report, "checks"), i, check)
        ck_assert_str_eq(json_text_at_path(check, "status"), i == 0 ? "critical" : "unknown");
    ck_assert_uint_eq(i, 15);
}
END_TEST

START_TEST(every_format_keeps_control_characters_out)
{
    auto_json json_t *report =
        report_after(STATUS("b", "pgvigil: {alarms: [{code: c, message: \"x\\e[2J\\t\\ny\"}]}"));
    auto_text struct text text = text_new(LIMIT_FILE);
    doctor_write(&text, report, (enum ctl_format)_i);
    ck_assert_ptr_nonnull(strstr(text_str(&text), "x [2J  y"));
    ck_assert_ptr_nonnull(strstr(text_str(&text), "runbook.md#c"));
}
END_TEST

START_TEST(advice_does_not_fail)
{
    auto_json json_t *report = report_after(STATUS("b", "details: {use_pg_rewind: false}"));
    auto_text struct text text = text_new(LIMIT_FILE);
    doctor_write(&text, report, (enum ctl_format)_i);
    ck_assert_ptr_nonnull(strstr(text_str(&text), "postgresql.use_pg_rewind=true"));
    ck_assert_int_eq(doctor_exit_status(report), 0);
}
END_TEST

#define FAILSAFE(mode) "{status: {details: {settings: {failsafe_mode: " mode "}}}}"
static const char *const failsafe_reports[] = {
    "members: {a: " FAILSAFE("false") ", b: " FAILSAFE("false") ", w: " FAILSAFE("false") "}",
    "members: {a: " FAILSAFE("false") ", w: " FAILSAFE("false") "}", /* b runs an earlier release */
    "members: {a: " FAILSAFE("true") ", b: " FAILSAFE("true") ", w: " FAILSAFE("true") "}",
};

START_TEST(failsafe_mode_is_advised_once_every_member_is_upgraded)
{
    auto_json json_t *report = report_after(failsafe_reports[_i]);
    auto_text struct text text = text_new(LIMIT_FILE);
    doctor_write(&text, report, CTL_PRETTY);
    ck_assert_int_eq(strstr(text_str(&text), "-s failsafe_mode=true") != NULL, _i == 0);
    ck_assert_int_eq(doctor_exit_status(report), 0);
}
END_TEST

START_TEST(a_requirement_of_tls_without_effect_is_named)
{
    auto_json json_t *report = report_after(_i ? CLIENT_TLS("setting: true, own_rules: true")
                                               : CLIENT_TLS("setting: true, own_rules: false"));
    auto_text struct text text = text_new(LIMIT_FILE);
    doctor_write(&text, report, CTL_PRETTY);
    ck_assert_int_eq(strstr(text_str(&text), "use hostssl") != NULL, _i);
}
END_TEST

static const char *const other_causes[] = {
    "etcd: {stopped: {b: true}}\n" DETAILS("a", "replication: []"),
    STATUS("a",
           "details: {replication: []}, pgvigil: {alarms: [{code: postgres-stalled, message: m}]}"),
};

START_TEST(no_clone_is_suggested_for_a_standby_that_is_not_at_fault)
{
    auto_json json_t *report = report_after(other_causes[_i]);
    auto_text struct text text = text_new(LIMIT_FILE);
    doctor_write(&text, report, CTL_YAML);
    ck_assert_ptr_nonnull(strstr(text_str(&text), "not-streaming"));
    ck_assert_ptr_null(strstr(text_str(&text), "reinit"));
}
END_TEST

#define RESTART "run \\\"pgvigilctl restart b\\\""
#define REASON(text) "reason: \"" text "\""
#define STALLED "alarms: [{code: replay-stalled, message: m}]"
#define NO_LINK "a: {status: {details: {replication: []}}}"

static const struct {
    const char *change, *code, *remedy;
} waits[] = {
    { STATUS("b", "xlog: {paused: true}, pgvigil: {" REASON(RESTART) "}"), "replay-paused",
      "pgvigilctl restart b" },
    { STATUS("b", "xlog: {paused: true}, pgvigil: {" REASON(RESTART) ", " STALLED "}"),
      "replay-paused", "pgvigilctl restart b" },
    { STATUS("b", "xlog: {paused: true}, pgvigil: {alarms: [{code: operation-failed}]}"),
      "replay-paused", "alarm operation-failed" },
    { STATUS("b", "xlog: {paused: true}, pgvigil: {reason: why}"), "replay-paused", "why" },
    { "members: {" NO_LINK ", b: {status: {pgvigil: {reason: why}}}}", "not-streaming", "why" },
    { "members: {" NO_LINK ", b: {status: {pgvigil: {" STALLED "}}}}", "not-streaming",
      "alarm replay-stalled" },
    { STATUS("b", "state: stopped, pgvigil: {" REASON(RESTART) "}"), "postgres-down",
      "pgvigilctl restart b" },
    { STATUS("b", "state: stopped, pgvigil: {" REASON(RESTART) ", alarms: [{code: start-failed}]}"),
      "postgres-down", "alarm start-failed" },
    { STATUS("a", "role: standby_leader, pgvigil: {reason: why}"), "remote-not-streaming", "why" },
    { STATUS("a", "state: stopped, pgvigil: {reason: why}"), "no-primary", "a reports: why" },
};

START_TEST(a_member_that_waits_gives_its_own_remedy)
{
    static const char *const guesses[] = { "pg_wal_replay_resume", "pgvigilctl reinit",
                                           "pgvigilctl failover" };
    auto_json json_t *report = report_after(waits[_i].change);
    const char *remedy = "";
    size_t i, j;
    json_t *check, *finding;
    json_array_foreach (json_at_path(report, "checks"), i, check)
        json_array_foreach (json_at_path(check, "findings"), j, finding)
            if (text_equal(json_string_at(finding, "code"), waits[_i].code))
                remedy = json_string_or_empty(finding, "remedy");
    ck_assert_msg(strstr(remedy, waits[_i].remedy) != NULL, "the remedy is: %s", remedy);
    auto_text struct text text = text_new(LIMIT_FILE);
    doctor_write(&text, report, CTL_PRETTY);
    for (i = 0; i < sizeof(guesses) / sizeof(guesses[0]); i++)
        ck_assert_ptr_null(strstr(text_str(&text), guesses[i]));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("doctor");
    TCase *tcase = tcase_create("evaluate");
    tcase_add_loop_test(tcase, findings, 0, (int)(sizeof(cases) / sizeof(cases[0])));
    tcase_add_loop_test(tcase, nothing_is_ok_without_answers, 0, 2);
    tcase_add_loop_test(tcase, every_format_keeps_control_characters_out, 0, CTL_YAML + 1);
    tcase_add_loop_test(tcase, advice_does_not_fail, 0, CTL_YAML + 1);
    tcase_add_loop_test(tcase, failsafe_mode_is_advised_once_every_member_is_upgraded, 0, 3);
    tcase_add_loop_test(tcase, a_requirement_of_tls_without_effect_is_named, 0, 2);
    tcase_add_loop_test(tcase, no_clone_is_suggested_for_a_standby_that_is_not_at_fault, 0, 2);
    tcase_add_loop_test(tcase, a_member_that_waits_gives_its_own_remedy, 0,
                        (int)(sizeof(waits) / sizeof(waits[0])));
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
