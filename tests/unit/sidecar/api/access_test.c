#include "sidecar/api/access.h"

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "cluster/rest.h"
#include "tests/unit/support/suite.h"
#include "json/json.h"

static const struct {
    const char *authorization;
    int64_t now_ms;
    bool granted;
} logins[] = {
    { "Basic dTpuZXc=", 999, true },                                     /* u:new */
    { "Basic dTpuZXc=", 1000, true },  { "Basic dTpvbGQ=", 999, true },  /* u:old */
    { "Basic dTpvbGQ=", 1000, false }, { "Basic eDpvbGQ=", 999, false }, /* x:old */
};

START_TEST(the_previous_password_expires)
{
    static const struct api_state state;
    const struct api_settings settings = {
        .username = "u", .password = "new", .previous_password = "old", .previous_until = { 1000 }
    };
    const struct origin origin = { .address = "127.0.0.1",
                                   .authorization = logins[_i].authorization,
                                   .now = { logins[_i].now_ms } };
    struct reply reply = { 0 };
    ck_assert_int_eq(access_granted(&settings, &state, &origin, true, &reply), logins[_i].granted);
    free(reply.body);
}
END_TEST

/* Returns whether access is granted. A refusal must be a 403 that has these words. */
static bool is_granted(const struct api_settings *settings, const struct api_state *state,
                       const struct origin *origin, bool open_to_peers, const char *words)
{
    struct reply reply = { 0 };
    if (access_granted(settings, state, origin, open_to_peers, &reply))
        return true;
    ck_assert_int_eq(reply.status, 403);
    ck_assert_ptr_nonnull(strstr(reply.body, words));
    reply_done(&reply);
    return false;
}

static const struct {
    const char *address;
    bool loopback, member;
} clients[] = {
    { "127.0.0.1", true, false },
    { "127.0.1.1", true, false },
    { "::1", true, false },
    { "::ffff:127.0.0.1", true, false },
    { "10.0.0.1", false, true },
    { "::ffff:10.0.0.1", false, true },
    { "fd00::2", false, true },
    { "10.0.0.10", false, false },
    { "::ffff:10.0.0.3", false, false },
    { "", false, false },
};

START_TEST(without_a_password_only_loopback_and_members_are_admitted)
{
    static const struct api_state state;
    static const struct api_settings settings;
    auto_json json_t *members = json_pack("[s,s,s]", "10.0.0.1", "b.example", "unresolved.example");
    auto_json json_t *hosts = json_pack("{s:[s]}", "b.example", "fd00::2");
    const struct origin origin = { .address = clients[_i].address,
                                   .members = members,
                                   .hosts = hosts };
    for (int open_to_peers = 0; open_to_peers < 2; open_to_peers++)
        ck_assert_int_eq(
            is_granted(&settings, &state, &origin, open_to_peers, "restapi.authentication"),
            clients[_i].loopback || clients[_i].member);
}
END_TEST

START_TEST(required_https_spares_only_loopback)
{
    static const struct api_state state = { .https_only = true };
    const struct api_settings settings = { .username = "u", .password = "new" };
    struct origin origin = { .address = clients[_i].address, .authorization = "Basic dTpuZXc=" };
    ck_assert_int_eq(is_granted(&settings, &state, &origin, true, "https://"),
                     clients[_i].loopback);
    origin.encrypted = true;
    ck_assert(is_granted(&settings, &state, &origin, true, ""));
}
END_TEST

START_TEST(clients_know_the_protected_reads)
{
    static const char *const paths[] = {
        REST_PATRONI, REST_CLUSTER,    REST_HISTORY, REST_CONFIG,   REST_METRICS,
        REST_BACKUP,  REST_OPERATIONS, REST_ETCD,    REST_OVERVIEW, REST_INSTALLATION,
        REST_VIEWS,   REST_POOLER,     REST_UI,      "/primary",
    };
    for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
        const struct route route = route_find(&(struct request){ METHOD_GET, paths[i] });
        bool protected = route_needs_access_check(&route) || route.handler == api_config;
        ck_assert_msg(rest_get_needs_login(paths[i]) == protected, "%s", paths[i]);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("access");
    TCase *tcase = tcase_create("access");
    tcase_add_loop_test(tcase, the_previous_password_expires, 0,
                        sizeof(logins) / sizeof(logins[0]));
    const int n_clients = sizeof(clients) / sizeof(clients[0]);
    tcase_add_loop_test(tcase, without_a_password_only_loopback_and_members_are_admitted, 0,
                        n_clients);
    tcase_add_loop_test(tcase, required_https_spares_only_loopback, 0, n_clients);
    tcase_add_test(tcase, clients_know_the_protected_reads);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
