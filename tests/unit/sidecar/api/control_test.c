/* State-changing requests: codes, texts and the order of the checks; and who may
 * send them (2.1). */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "../../support/api_stub.h"
#include "sidecar/api/access.h"
#include "tests/unit/support/suite.h"

enum stub_kind { LEADER, STANDBY };

/* What changes in the stub before the request. */
enum twist {
    PLAIN,
    PAUSED,
    UNLOCKED,
    NO_SYNC,
    ASYNC,
    ALONE,
    BUSY,
    SCHEDULED,
    FAILSAFE,
    WITNESS,
    PROMOTING,
    REMOTE_HOST,
    REMOTE_METHOD,
    REMOTE_ARCHIVE
};

static struct api_stub stub;

static void prepare(enum stub_kind kind, enum twist twist)
{
    if (kind == LEADER)
        api_stub_leader(&stub);
    else
        api_stub_standby(&stub);
    struct dcs_view *dcs = &stub.view.dcs;
    stub.view.policy.pause = twist == PAUSED;
    stub.view.policy.failsafe = twist == FAILSAFE;
    dcs->leader_exists = twist != UNLOCKED;
    if (twist == NO_SYNC || twist == ASYNC)
        names_remove(&dcs->sync.standbys, "b");
    if (twist == ASYNC || twist == ALONE)
        dcs->sync = (struct sync_state){ 0 };
    if (twist == ALONE)
        stub.state.dcs.n_members = 2; /* c and a */
    if (twist == ALONE)
        stub.members[0] = stub.members[1];
    if (twist == ALONE)
        stub.state.dcs.n_members = 1;
    stub.state.witness = twist == WITNESS;
    if (twist == PROMOTING) {
        stub.view.lease.owns_key = stub.view.policy.promoting = stub.view.pg.in_recovery = true;
        (void)text_copy(dcs->leader, sizeof(dcs->leader), stub.view.self);
    }
    if (twist >= REMOTE_HOST) {
        stub.state.postgres.role = MEMBER_ROLE_STANDBY_LEADER;
        dcs->same_cluster = true;
        stub.view.policy.remote_streams = twist == REMOTE_HOST;
        stub.view.policy.remote_restores = twist == REMOTE_METHOD;
    }
    if (twist == BUSY)
        stub.state.running = "clone";
    if (twist == SCHEDULED)
        stub.state.scheduled_restart = "{}";
}

/* status 0: an order was given, `text` is its name. */
#define NO_SAFE_CHANGE                                                                             \
    ". No standby is known to have every commit, so no change of leader is safe now. To lose "     \
    "nothing, repair what \"pgvigilctl doctor\" reports, and wait for a synchronous standby. To "  \
    "accept a loss, run \"pgvigilctl stop a\" and then \"pgvigilctl failover\""

static const struct {
    enum stub_kind kind;
    enum twist twist;
    const char *line;
    const char *body;
    int status;
    const char *text;
} rows[] = {
    { LEADER, PLAIN, "POST /switchover", NULL, 411, NULL },
    { LEADER, PLAIN, "POST /switchover", "", 400, NULL },
    { LEADER, PLAIN, "POST /switchover", "[]", 400, NULL },
    { LEADER, PLAIN, "POST /switchover", "{}", 400, NULL },
    { LEADER, PLAIN, "POST /switchover", "{\"leader\":\"\"}", 400,
      "Switchover could be performed only from a specific leader" },
    { LEADER, PLAIN, "POST /switchover", "{\"leader\":\"a\"}", 0, "switchover" },
    { LEADER, PLAIN, "POST /switchover", "{\"leader\":\"a\",\"candidate\":\"b\"}", 0,
      "switchover" },
    { STANDBY, PLAIN, "POST /switchover", "{\"leader\":\"a\",\"member\":\"b\"}", 0, "switchover" },
    { LEADER, PLAIN, "POST /switchover", "{\"leader\":\"x\",\"candidate\":\"b\"}", 412,
      "leader name does not match" },
    { LEADER, UNLOCKED, "POST /switchover", "{\"leader\":\"a\"}", 412,
      "leader name does not match" },
    { LEADER, PLAIN, "POST /switchover", "{\"leader\":\"a\",\"candidate\":\"a\"}", 400,
      "Switchover target and source are the same" },
    { LEADER, PLAIN, "POST /switchover", "{\"leader\":\"a\",\"candidate\":\"c\"}", 412,
      "candidate name does not match with sync_standby. Choose b, which loses no commit" },
    { LEADER, ASYNC, "POST /switchover", "{\"leader\":\"a\",\"candidate\":\"c\"}", 0,
      "switchover" },
    { LEADER, ASYNC, "POST /switchover", "{\"leader\":\"a\",\"candidate\":\"x\"}", 412,
      "candidate does not exists" },
    { LEADER, NO_SYNC, "POST /switchover", "{\"leader\":\"a\"}", 412,
      "switchover is not possible: can not find sync_standby" NO_SAFE_CHANGE },
    { LEADER, NO_SYNC, "POST /failover", "{\"candidate\":\"b\"}", 412,
      "candidate name does not match with sync_standby" NO_SAFE_CHANGE },
    { LEADER, ALONE, "POST /switchover", "{\"leader\":\"a\"}", 412,
      "switchover is not possible: cluster does not have members except leader" },
    { LEADER, PAUSED, "POST /switchover", "{\"leader\":\"a\"}", 400,
      "Switchover is possible only to a specific candidate in a paused state" },
    { LEADER, PAUSED, "POST /switchover", "{\"leader\":\"a\",\"candidate\":\"b\"}", 0,
      "switchover" },
    { LEADER, PAUSED, "POST /switchover",
      "{\"leader\":\"a\",\"scheduled_at\":\"2030-01-01T00:00:00Z\"}", 400,
      "Can't schedule switchover in the paused state" },
    { LEADER, PLAIN, "POST /switchover",
      "{\"leader\":\"a\",\"scheduled_at\":\"2030-01-01T00:00:00Z\"}", 0, "switchover" },
    { LEADER, PLAIN, "POST /switchover",
      "{\"leader\":\"a\",\"scheduled_at\":\"2030-01-01T00:00:00\"}", 400,
      "Timezone information is mandatory for the scheduled switchover" },
    { LEADER, PLAIN, "POST /switchover",
      "{\"leader\":\"a\",\"scheduled_at\":\"2020-01-01T00:00:00Z\"}", 422,
      "Cannot schedule switchover in the past" },
    { LEADER, PLAIN, "POST /switchover", "{\"leader\":\"a\",\"scheduled_at\":\"soon\"}", 422,
      "Unable to parse scheduled timestamp. It should be in an unambiguous format, e.g. ISO 8601" },
    { LEADER, PLAIN, "POST /failover", "{\"leader\":\"a\"}", 400,
      "Failover could be performed only to a specific candidate" },
    { LEADER, PLAIN, "POST /failover",
      "{\"candidate\":\"b\",\"scheduled_at\":\"2030-01-01T00:00:00Z\"}", 400,
      "Failover can't be scheduled" },
    { LEADER, PLAIN, "POST /failover", "{\"candidate\":\"b\"}", 0, "failover" },
    { LEADER, PLAIN, "POST /failover", "{\"candidate\":\"b\",\"leader\":\"a\"}", 0, "switchover" },
    /* Outside /sync only after the leader was lost. */
    { LEADER, PLAIN, "POST /failover", "{\"candidate\":\"c\"}", 412,
      "candidate name does not match with sync_standby. Choose b, which loses no commit" },
    { LEADER, PLAIN, "POST /failover", "{\"candidate\":\"x\"}", 412, "candidate does not exists" },
    { STANDBY, UNLOCKED, "POST /failover", "{\"candidate\":\"c\"}", 0, "failover" },
    { STANDBY, UNLOCKED, "POST /failover", "{\"candidate\":\"x\"}", 412,
      "candidate does not exists" },
    { LEADER, PLAIN, "DELETE /switchover", NULL, 0, "delete scheduled switchover" },

    { LEADER, PLAIN, "POST /restart", NULL, 0, "restart" },
    { LEADER, PLAIN, "POST /restart", "", 0, "restart" },
    { LEADER, PLAIN, "POST /restart", "{}", 0, "restart" },
    { LEADER, PLAIN, "POST /restart", "{", 400, NULL },
    { LEADER, PLAIN, "POST /restart", "{\"role\":\"primary\",\"timeout\":10}", 0, "restart" },
    { LEADER, PLAIN, "POST /restart", "{\"role\":\"replica\"}", 503,
      "restart conditions are not satisfied" },
    { LEADER, PLAIN, "POST /restart", "{\"role\":\"master\"}", 400,
      "PostgreSQL role should be either primary, standby_leader, or replica" },
    { LEADER, PLAIN, "POST /restart", "{\"timeout\":0}", 400,
      "Timeout should be a positive number of seconds" },
    { LEADER, PLAIN, "POST /restart", "{\"timeout\":\"1min\"}", 0, "restart" },
    { LEADER, PLAIN, "POST /restart", "{\"potato\":1}", 400,
      "Unknown filter for the scheduled restart: potato" },
    { LEADER, PLAIN, "POST /restart", "{\"restart_pending\":false}", 503,
      "restart conditions are not satisfied" },
    { LEADER, PLAIN, "POST /restart", "{\"postgres_version\":\"17.4\"}", 503,
      "restart conditions are not satisfied" },
    { LEADER, PLAIN, "POST /restart", "{\"postgres_version\":\"17.5\"}", 0, "restart" },
    { LEADER, PLAIN, "POST /restart", "{\"postgres_version\":\"18\"}", 400,
      "Invalid PostgreSQL version '18'. Please specify a version like 17.4" },
    { LEADER, PLAIN, "POST /restart", "{\"postgres_version\":\"17.4.\"}", 400, NULL },
    { LEADER, PLAIN, "POST /restart", "{\"postgres_version\":\"8.4\"}", 400, NULL },
    { LEADER, PLAIN, "POST /restart", "{\"postgres_version\":\"100.1\"}", 400, NULL },
    { LEADER, PLAIN, "POST /restart", "{\"postgres_version\":\"17.100\"}", 400, NULL },
    { LEADER, PLAIN, "POST /restart", "{\"postgres_version\":\"9.6.100\"}", 400, NULL },
    { LEADER, PLAIN, "POST /restart", "{\"postgres_version\":\"9.6.1\"}", 503,
      "restart conditions are not satisfied" },
    { LEADER, PLAIN, "POST /restart", "{\"timeout\":\"soon\"}", 400,
      "Timeout should be a positive number of seconds" },
    { LEADER, PLAIN, "POST /restart", "{\"timeout\":true}", 400,
      "Timeout should be a positive number of seconds" },
    { LEADER, PLAIN, "POST /restart", "{\"timeout\":3000000000}", 400,
      "Timeout should be a positive number of seconds" },
    { LEADER, BUSY, "POST /restart", "{}", 503, "clone already in progress" },
    { LEADER, PLAIN, "POST /restart", "{\"schedule\":\"2030-01-01T00:00:00Z\"}", 0,
      "schedule restart" },
    { LEADER, PLAIN, "POST /restart",
      "{\"schedule\":\"2030-01-01T00:00:00.00000000000000000000000000000000Z\"}", 0,
      "schedule restart" },
    { LEADER, PAUSED, "POST /restart", "{\"schedule\":\"2030-01-01T00:00:00Z\"}", 500,
      "Can't schedule restart in the paused state" },
    { LEADER, SCHEDULED, "POST /restart", "{\"schedule\":\"2030-01-01T00:00:00Z\"}", 409,
      "Another restart is already scheduled" },
    { LEADER, PLAIN, "POST /restart", "{\"schedule\":\"2030-01-01 00:00\"}", 400,
      "Timezone information is mandatory for the scheduled restart" },
    { LEADER, PLAIN, "DELETE /restart", NULL, 404, "no restarts are scheduled" },
    { LEADER, SCHEDULED, "DELETE /restart", NULL, 0, "delete scheduled restart" },

    { LEADER, PLAIN, "POST /reinitialize", NULL, 503, "I am the leader, can not reinitialize" },
    { STANDBY, UNLOCKED, "POST /reinitialize", NULL, 503,
      "Cluster has no leader, can not reinitialize" },
    { STANDBY, BUSY, "POST /reinitialize", NULL, 503, "clone already in progress" },
    { STANDBY, BUSY, "POST /reinitialize", "{\"force\":true}", 0, "reinitialize" },
    { STANDBY, BUSY, "POST /reinitialize", "{\"force\":\"false\"}", 503,
      "clone already in progress" },
    { STANDBY, PLAIN, "POST /reinitialize", NULL, 0, "reinitialize" },
    { LEADER, REMOTE_HOST, "POST /reinitialize", "{\"from_leader\":true}", 0, "reinitialize" },
    { LEADER, REMOTE_METHOD, "POST /reinitialize", NULL, 0, "reinitialize" },
    { LEADER, REMOTE_METHOD, "POST /reinitialize", "{\"from_leader\":true}", 503, NULL },
    { LEADER, REMOTE_ARCHIVE, "POST /reinitialize", NULL, 503, NULL },

    { LEADER, PLAIN, "POST /reload", NULL, 0, "reload" },
    { LEADER, PLAIN, "PATCH /config", "{\"ttl\":5}", 0, "patch config" },
    { LEADER, PLAIN, "PATCH /config", NULL, 411, NULL },
    { LEADER, PLAIN, "PUT /config", "{\"ttl\":10}", 0, "put config" },
    { LEADER, PLAIN, "PUT /config", "{}", 400, NULL },   /* not an order to forget everything */
    { LEADER, PLAIN, "POST /reload", "x", 0, "reload" }, /* never read */
    { LEADER, FAILSAFE, "POST /failsafe", "{\"name\":\"a\"}", 500, "Running as a leader" },
    { STANDBY, FAILSAFE, "POST /failsafe", "{\"name\":\"a\"}", 0, "failsafe" },
    { STANDBY, WITNESS, "POST /failsafe", "{\"name\":\"a\"}", 502, NULL },
    { STANDBY, PLAIN, "POST /failsafe", "{\"name\":\"a\"}", 502, NULL },
    { STANDBY, PLAIN, "POST /reinitialize", "{\"schedule\":\"2099-01-01T00:00Z\"}", 400, NULL },
    { LEADER, PLAIN, "POST /switchover", "{\"leader\":\"a\",\"schedule\":\"2099\"}", 400, NULL },
    { LEADER, PLAIN, "POST /switchover", "{\"leader\":\"a\",\"schedule\":null}", 0, "switchover" },
    { LEADER, PLAIN, "POST /switchover", "{\"leader\":\"a\",\"candidate\":2}", 400, NULL },
    { LEADER, PLAIN, "POST /pgvigil/accept", "{\"check\":true}", 400, NULL },
    { LEADER, PLAIN, "POST /pgvigil/etcd/recover", "{\"dry_run\":true}", 400, NULL },
    { LEADER, PLAIN, "POST /pgvigil/etcd/recover", "{\"check\":\"true\"}", 400, NULL },
    { LEADER, PLAIN, "POST /pgvigil/accept", NULL, 0, "accept" },
    { LEADER, PLAIN, "POST /pgvigil/etcd/recover", NULL, 0, "recover quorum" },
    { LEADER, PLAIN, "DELETE /pgvigil/members/c", NULL, 0, "remove member" },
    { LEADER, PLAIN, "DELETE /pgvigil/members/", NULL, 501, NULL },
    { LEADER, PLAIN, "DELETE /pgvigil/members/c/d", NULL, 501, NULL },
    { STANDBY, PLAIN, "DELETE /pgvigil/members/c", NULL, 503,
      "only the leader can remove a member; send the request to the leader" },
    { LEADER, PLAIN, "POST /pgvigil/backup", NULL, 0, "backup" },
    { LEADER, PLAIN, "POST /pgvigil/backup", "{\"type\":\"diff\",\"since\":1700000000}", 0,
      "backup" },
    { LEADER, PLAIN, "POST /pgvigil/backup", "{\"type\":\"weekly\"}", 400,
      "type must be full, diff or incr" },
    { LEADER, PLAIN, "POST /pgvigil/backup", "{\"since\":\"today\"}", 400,
      "since must be a time in seconds since 1970" },
    { LEADER, PLAIN, "POST /pgvigil/backup", "{\"typ\":\"full\"}", 400,
      "unknown key; the keys are type and since" },
    { STANDBY, WITNESS, "POST /pgvigil/backup", NULL, 503,
      "this member is a witness; ask the leader" },
    { LEADER, PLAIN, "POST /pgvigil/relocate", "{\"as\":\"copy\"}", 0, "relocate" },
    { LEADER, PLAIN, "POST /pgvigil/relocate", "{\"as\":\"moved\",\"check\":true}", 0, "relocate" },
    { LEADER, PLAIN, "POST /pgvigil/relocate", "{\"as\":\"clone\"}", 400,
      "as must be \"copy\" or \"moved\"" },
    { LEADER, PLAIN, "POST /pgvigil/relocate", "{\"as\":\"copy\",\"check\":\"true\"}", 400,
      "check must be true or false" },
    { LEADER, PLAIN, "POST /pgvigil/relocate", "{\"as\":\"copy\",\"dry_run\":true}", 400,
      "Unsupported key in the request body: dry_run" },
    { STANDBY, PLAIN, "POST /pgvigil/accept-loss", NULL, 409,
      "no promotion of this member is pending" },
    { STANDBY, PROMOTING, "POST /pgvigil/accept-loss", NULL, 0, "accept loss" },
    { STANDBY, PROMOTING, "POST /pgvigil/accept-loss", "{\"check\":true}", 400,
      "Unsupported key in the request body: check" },
    { LEADER, PLAIN, "POST /pgvigil/etcd/recover", "{\"check\":true,\"force\":false}", 0,
      "recover quorum" },
    { LEADER, PLAIN, "POST /pgvigil/potato", NULL, 501, NULL },
    { LEADER, PLAIN, "POST /potato", NULL, 501, NULL },
    { LEADER, PLAIN, "PUT /switchover", "{}", 501, NULL },
};

static const char *order_text(const struct api_control_request *order)
{
    return order->kind == API_SWITCHOVER && order->failover ? "failover"
                                                            : api_control_name(order->kind);
}

START_TEST(table)
{
    prepare(rows[_i].kind, rows[_i].twist);
    struct reply reply = api_stub_ask(&stub, rows[_i].line, rows[_i].body);
    const char *text = rows[_i].status == 0 ? order_text(&reply.control) : reply.body;
    ck_assert_msg(reply.status == rows[_i].status &&
                      (reply.status == 0) == (reply.control.kind != 0),
                  "%s %s: %d %s", rows[_i].line, rows[_i].body, reply.status, text);
    if (rows[_i].text != NULL)
        ck_assert_msg(strcmp(text, rows[_i].text) == 0, "%s %s: %s", rows[_i].line, rows[_i].body,
                      text);
    reply_done(&reply);
}
END_TEST

/* What an order carries. */
START_TEST(a_stranded_member_may_copy_the_remote)
{
    prepare(STANDBY, UNLOCKED);
    stub.view.policy.standby_cluster = _i != 1;
    stub.view.policy.remote_streams = _i != 2;
    stub.view.policy.promoting = _i == 3;
    stub.view.dcs.reachable = _i != 4;
    stub.view.pg.state = _i == 5 ? PG_UP : PG_DOWN;
    stub.view.policy.remote_methods_unknown = _i == 7;
    if (_i != 8)
        stub.view.dcs.sync = (struct sync_state){ 0 };
    stub.view.dcs.same_cluster = _i != 9;
    stub.view.dcs.initialize = _i == 12 ? 0 : 42;
    stub.view.pg.dir = _i == 10 || _i == 12 ? DATA_DIR_EMPTY : DATA_DIR_VALID;
    stub.view.pg.down.rewinding = _i == 11;
    if (_i != 6 && _i < 10)
        alarm_raise(&stub.state.alarms, ALARM_REINIT_REQUIRED, "the data directory is not usable");
    struct reply reply = api_stub_ask(&stub, "POST /reinitialize", NULL);
    ck_assert_int_eq(reply.status, _i == 0 || _i == 10 || _i == 11 ? 0 : 503);
    reply_done(&reply);
}
END_TEST

START_TEST(orders)
{
    prepare(STANDBY, UNLOCKED);
    struct reply reply =
        api_stub_ask(&stub, "POST /failover", "{\"candidate\":\"c\",\"leader\":null}");
    ck_assert(reply.control.failover);
    ck_assert_str_eq(reply.control.member, "c");
    ck_assert_str_eq(reply.control.leader, "");
    reply_done(&reply);
    prepare(LEADER, PLAIN);
    reply = api_stub_ask(&stub, "POST /switchover",
                         "{\"leader\":\"a\",\"scheduled_at\":\"2030-01-01T00:00:00Z\"}");
    ck_assert_str_eq(reply.control.leader, "a");
    ck_assert_str_eq(reply.control.schedule, "2030-01-01T00:00:00+00:00");
    reply_done(&reply);
    reply = api_stub_ask(&stub, "POST /restart", "{\"timeout\":\"1min\"}");
    ck_assert_int_eq(reply.control.restart.timeout_ms, 60000);
    reply_done(&reply);
    reply = api_stub_ask(&stub, "PATCH /config", "{\"ttl\":5}");
    ck_assert_int_eq(json_integer_value(json_object_get(reply.control.body, "ttl")), 5);
    reply_done(&reply);
    reply = api_stub_ask(&stub, "DELETE /pgvigil/members/old-node", NULL);
    ck_assert_str_eq(reply.control.member, "old-node");
    reply_done(&reply);
}
END_TEST

/* Patroni compatibility: addresses are compared as numbers. */
START_TEST(addresses)
{
    ck_assert(access_matches("10.0.0.1", "10.0.0.1"));
    ck_assert(access_matches("10.0.0.0/8", "10.255.0.1"));
    ck_assert(!access_matches("10.0.0.0/8", "11.0.0.1"));
    ck_assert(access_matches("10.0.0.4/30", "10.0.0.7"));
    ck_assert(!access_matches("10.0.0.4/30", "10.0.0.8"));
    ck_assert(access_matches("0.0.0.0/0", "1.2.3.4"));
    ck_assert(access_matches("10.0.0.1", "::ffff:10.0.0.1"));
    ck_assert(access_matches("fd00::/8", "fd12::1"));
    ck_assert(!access_matches("fd00::/8", "fe80::1"));
    ck_assert(access_matches("::1", "0:0:0:0:0:0:0:1"));
    ck_assert(!access_matches("10.0.0.0/33", "10.0.0.1"));
    ck_assert(!access_matches("10.0.0.0/x", "10.0.0.1"));
    ck_assert(!access_matches("somewhere", "10.0.0.1"));
    ck_assert(!access_matches("10.0.0.1", ""));
}
END_TEST

static int access_status(const struct api_settings *settings, struct origin origin, bool peers)
{
    struct reply reply;
    if (access_granted(settings, &stub.state, &origin, peers, &reply))
        return 200;
    int status = reply.status;
    reply_done(&reply);
    return status;
}

/* Members' addresses count where the allow-list includes them, but not for /failsafe. */
START_TEST(members_are_allowed)
{
    const char *const list[] = { "192.168.0.0/16" };
    struct api_settings settings = { .n_allowlist = 1,
                                     .allowlist = list,
                                     .allowlist_include_members = true };
    api_stub_leader(&stub);
    ck_assert_int_eq(access_status(&settings, (struct origin){ .address = "10.0.0.2" }, true), 200);
    ck_assert_int_eq(access_status(&settings, (struct origin){ .address = "fd00::3" }, true), 200);
    ck_assert_int_eq(access_status(&settings, (struct origin){ .address = "10.0.0.2" }, false),
                     403);
    ck_assert_int_eq(access_status(&settings, (struct origin){ .address = "10.0.0.5" }, true), 403);
    ck_assert_int_eq(access_status(&settings, (struct origin){ .address = "192.168.1.1" }, false),
                     200);
    settings.n_allowlist = 0; /* nothing protects /failsafe then */
    ck_assert_int_eq(access_status(&settings, (struct origin){ .address = "10.0.0.5" }, true), 403);
    ck_assert_int_eq(access_status(&settings, (struct origin){ .address = "10.0.0.5" }, false),
                     403);
}
END_TEST

/* A host name counts by the addresses that were found for it: of the list, and of a member's api_url. */
START_TEST(names_are_allowed)
{
    const char *const list[] = { "jump.example" };
    struct api_settings settings = { .n_allowlist = 1, .allowlist = list };
    json_t *hosts = json_pack("{s:[s,s],s:[s]}", "jump.example", "192.168.1.1", "fd00::7",
                              "b.example", "10.0.0.2");
    api_stub_leader(&stub);
    stub.members[2].json = "{\"api_url\":\"http://b.example:8008/patroni\"}";
    struct origin origin = { .address = "192.168.1.1" };
    ck_assert_int_eq(access_status(&settings, origin, true), 403);
    origin.hosts = hosts;
    ck_assert_int_eq(access_status(&settings, origin, true), 200);
    origin.address = "fd00::7";
    ck_assert_int_eq(access_status(&settings, origin, true), 200);
    origin.address = "10.0.0.2";
    ck_assert_int_eq(access_status(&settings, origin, true), 403);
    settings.allowlist_include_members = true;
    ck_assert_int_eq(access_status(&settings, origin, true), 200);
    ck_assert_int_eq(access_status(&settings, origin, false), 403);
    json_decref(hosts);
    ck_assert(!access_is_address("jump.example"));
    ck_assert(access_is_address("fd00::/8"));
}
END_TEST

/* Patroni compatibility: the order is allow-list, certificate, login; broken headers are
 * refused. */
START_TEST(logins)
{
    struct api_settings settings = { .username = "u", .password = "p" };
    api_stub_leader(&stub);
    struct origin origin = { .address = "10.0.0.5" };
    ck_assert_int_eq(access_status(&settings, origin, true), 401);
    static const char *const bad[] = { "",           "Basic",          "Basic ",     "Basic dTpw=",
                                       "Basic ====", "Basic dTpxcQ==", "Basic dXA=", "Bearer dTpw",
                                       "Basic !!!!" };
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        origin.authorization = bad[i];
        ck_assert_msg(access_status(&settings, origin, true) == 401, "%s", bad[i]);
    }
    origin.authorization = "basic dTpw";
    ck_assert_int_eq(access_status(&settings, origin, true), 200);
    settings.verify_client = API_VERIFY_OPTIONAL;
    ck_assert_int_eq(access_status(&settings, origin, true), 200);
    settings.certfile = "server.pem";
    ck_assert_int_eq(access_status(&settings, origin, true), 403);
    origin.client_certificate = true;
    ck_assert_int_eq(access_status(&settings, origin, true), 200);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("api/control");
    TCase *tcase = tcase_create("orders");
    tcase_add_loop_test(tcase, table, 0, (int)(sizeof(rows) / sizeof(rows[0])));
    tcase_add_test(tcase, orders);
    tcase_add_loop_test(tcase, a_stranded_member_may_copy_the_remote, 0, 13);
    tcase_add_test(tcase, addresses);
    tcase_add_test(tcase, members_are_allowed);
    tcase_add_test(tcase, names_are_allowed);
    tcase_add_test(tcase, logins);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
